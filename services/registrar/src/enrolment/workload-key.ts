import { create } from "@bufbuild/protobuf";
import {
  type EnrolWorkloadRequest,
  NodeRole,
  Presence,
  type WorkloadRecord,
  WorkloadRecordSchema,
  WorkloadSource,
} from "@ringwall/wire";
import { hasAdmittedGuests, isPod, type WriteContext } from "../guests/guest-rules.ts";
import {
  enforcedFlag,
  leaseOf,
  type Refusal,
  refused,
  restrictToNamespace,
  sortedMap,
  type WriteDecision,
} from "../reports/report.ts";
import { validateWorkloadId } from "../reports/report-check.ts";
import { withNewerList } from "../reports/service-list.ts";

/**
 * Number of replaced keys to remember. A host that uses one was cloned from the original's disk.
 */
export const RETIRED_KEPT = 4;

/** Number of revoked keys to remember. One revocation ends up to two keys and the retired ones. */
export const REVOKED_KEPT = 2 * (2 + RETIRED_KEPT);

/**
 * Returns the workload's record after enrolling a key. A workload that is taken over keeps its mode and
 * history. A disposable host that is no longer heard is expired instead, without the key.
 */
export function enrolKey(
  request: EnrolWorkloadRequest,
  existing: WorkloadRecord | undefined,
  context: WriteContext,
): WriteDecision {
  const { id, key, namespace, labels, subnets, allowedServices, exact, renews, vouched } = request;
  const faults = validateWorkloadId(id);
  if (faults.length > 0) return refused("invalid", faults.join("; "));
  if (existing !== undefined && isLeaving(existing)) return stillLeaving(id);
  if (existing?.keys.includes(key) === true) {
    const record = exact ? withNewerList(existing, allowedServices) : existing;
    return { kind: "record", record, problems: [] };
  }
  if (renews !== "") return renewKey(existing, key, renews);
  if (existing?.disposable && leaseOf(existing) === Presence.STALE && !request.returns)
    return { kind: "record", record: { ...existing, presence: Presence.EXPIRED }, problems: [] };
  const refusal = existing
    ? refuseTakeOver(request, existing)
    : refuseInheritedGuests(request, context);
  if (refusal !== undefined) return refusal;
  const unvouched = exact ? (existing?.nodeRole ?? NodeRole.UNSPECIFIED) : NodeRole.NONE;
  const nodeRole = vouched ? NodeRole.NODE : unvouched;
  const { disposable } = request;
  const own = { keys: [key], subnets, nodeRole, disposable, timeUnixMs: BigInt(context.wallMs) };
  if (existing === undefined) {
    const record = create(WorkloadRecordSchema, {
      id,
      namespace,
      ...own,
      allowedServices,
      labels: sortedMap(labels),
      source: WorkloadSource.AGENT,
      presence: Presence.LIVE,
      leased: true,
      ...enforcedFlag(undefined, context),
    });
    return { kind: "record", record, problems: [] };
  }
  const isAdapters = isPod(existing);
  const says = Object.keys(labels).length > 0 && !isAdapters;
  const home = namespace === "" || isAdapters ? existing.namespace : namespace;
  const record = {
    ...withNewerList(existing, allowedServices),
    ...own,
    // What a former node's agent said about itself does not hold for this one.
    ...(vouched && existing.source === WorkloadSource.AGENT ? { attributes: {} } : {}),
    ...(says ? { labels: sortedMap(labels) } : {}),
    ...restrictToNamespace(home, existing, context.scopes),
    presence: Presence.LIVE,
    leased: true,
  };
  return { kind: "record", record, problems: [] };
}

/**
 * Taking over an id requires a token for exactly that id, or a node verified by Kubernetes whose record
 * is in the token's namespace. If the workload has a key, the token must have been made to replace it.
 */
function refuseTakeOver(
  { id, namespace, exact, vouched, replaces, returns }: EnrolWorkloadRequest,
  existing: WorkloadRecord,
): Refusal | undefined {
  if (existing.host !== "") {
    const why = `it is a guest of ${existing.host}, whose agent enforces it`;
    return refused("id-taken", `no agent can join as workload ${id}: ${why}`);
  }
  if (returns) return refused("id-taken", `another host has joined as ${id} meanwhile`);
  const hasKey = existing.keys.length > 0;
  const how = `ringwall token create --id ${id}${hasKey ? " --replace" : ""}`;
  // A cluster's administrator can name nodes freely, so a node could impersonate a host outside the
  // cluster. Limit it to the token's namespace.
  const isForeign = vouched && (existing.namespace !== namespace || isPod(existing));
  if (!exact || isForeign || (hasKey && !vouched && !replaces)) {
    const state = hasKey ? "is in use by another host" : "already exists";
    const isPassing = existing.disposable !== undefined && hasKey;
    const when = isPassing ? "repeat the join once that host has stopped, or" : "to take it over,";
    return refused("id-taken", `workload ${id} ${state}; ${when} join with a token from ${how}`);
  }
  if (vouched && isRevoked(existing))
    return refused("key-revoked", `workload ${id} was revoked; to rejoin, use a token from ${how}`);
  return undefined;
}

/** A new host must not inherit the guests of a deregistered host with the same id. */
function refuseInheritedGuests(
  { id, exact, vouched, returns }: EnrolWorkloadRequest,
  { hosts }: WriteContext,
): Refusal | undefined {
  if (returns || (exact && !vouched) || !hasAdmittedGuests(id, hosts)) return undefined;
  // Those are removed within moments of their host.
  if (hosts.dependents(id).every(({ container }) => container)) return stillLeaving(id);
  const how = `ringwall token create --id ${id}`;
  return refused("id-taken", `${id} is the host of other workloads; join with a token from ${how}`);
}

/** The answer to a host that must repeat its request, because its id is not free yet. */
export function stillLeaving(id: string): Refusal {
  const message = `the former ${id} is not removed yet, which a quarantine or an outage delays`;
  return refused("unavailable", message);
}

/**
 * Renews a key. Both keys stay valid until the host uses the new one, because the response may be
 * lost or the host may stop.
 */
function renewKey(
  existing: WorkloadRecord | undefined,
  key: string,
  former: string,
): WriteDecision {
  if (existing?.keys.includes(former) === true) {
    return { kind: "record", record: { ...existing, keys: [former, key] }, problems: [] };
  }
  const how =
    "join it under another id, or with a token from `ringwall token create --id ID --replace`";
  return existing?.retiredKeys.includes(former) === true
    ? refused("key-retired", `another host has replaced this key, so this host is a clone; ${how}`)
    : refused("key-revoked", `this key is no longer authorized for the workload; ${how}`);
}

/** Returns the record after its agent has used `key`. Any keys that `key` replaced are retired. */
export function retireReplacedKeys(key: string, record: WorkloadRecord): WorkloadRecord {
  const at = record.keys.indexOf(key);
  return at <= 0
    ? record
    : {
        ...record,
        keys: record.keys.slice(at),
        retiredKeys: [...record.retiredKeys, ...record.keys.slice(0, at)].slice(-RETIRED_KEPT),
      };
}

/**
 * True if the workload's agent was revoked. A host from store format 1 has no key either until it
 * joins, but it stays a peer until its lease expires.
 */
export function isRevoked({ leased, keys, presence }: WorkloadRecord): boolean {
  return leased && keys.length === 0 && presence === Presence.EXPIRED;
}

/** True for a disposable host that has expired. Nothing makes it live again: it is removed, and may then return. */
export function isLeaving({ disposable, keys, presence }: WorkloadRecord): boolean {
  return disposable !== undefined && keys.length > 0 && presence === Presence.EXPIRED;
}

/**
 * Returns the record with its agent revoked: it has no keys, and is expired so that it is not a
 * peer. `journalled` are keys of earlier revocations, which the record may have lost in a restore.
 */
export function revokeKeys(
  record: WorkloadRecord,
  journalled: readonly string[] = [],
): WorkloadRecord {
  const { keys, retiredKeys } = record;
  const revoked = { ...record, keys: [], presence: Presence.EXPIRED, leased: true };
  // Repeating a revocation must not reorder the keys, which would write another record.
  const ended = keys.length === 0 ? [] : [...retiredKeys, ...keys];
  return withRevokedKeys(revoked, journalled, ended);
}

/** Returns the record with more revoked keys. The oldest ones are dropped first. */
export function withRevokedKeys(
  record: WorkloadRecord,
  older: readonly string[],
  newer: readonly string[] = [],
): WorkloadRecord {
  const all = [...older, ...record.revokedKeys, ...newer];
  const unique = all.filter((key, index) => all.lastIndexOf(key) === index);
  const next = { ...record, revokedKeys: unique.slice(-REVOKED_KEPT) };
  if (next.revokedKeys.some((key) => !record.revokedKeys.includes(key))) delete next.isLoginRevoked;
  return next;
}

/** Notes that NATS refuses these keys. That has no effect unless they cover all revoked ones. */
export function withRefusedKeys(
  record: WorkloadRecord,
  refused: readonly string[],
): WorkloadRecord {
  const { revokedKeys } = record;
  const isCovered = revokedKeys.length > 0 && revokedKeys.every((key) => refused.includes(key));
  return isCovered ? { ...record, isLoginRevoked: true } : record;
}

/** Returns the record without the revoked keys that an operator has admitted again. */
export function withoutReadmittedKeys(record: WorkloadRecord): WorkloadRecord {
  const { keys, revokedKeys } = record;
  if (!revokedKeys.some((key) => keys.includes(key))) return record;
  return { ...record, revokedKeys: revokedKeys.filter((key) => !keys.includes(key)) };
}
