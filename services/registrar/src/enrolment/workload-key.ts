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
 * Returns the workload's record after enrolling a key. Taking over an existing id requires a token
 * for exactly that id, or a node verified by Kubernetes whose record is in the token's namespace.
 * The workload keeps its mode and history.
 */
export function enrolKey(
  request: EnrolWorkloadRequest,
  existing: WorkloadRecord | undefined,
  context: WriteContext,
): WriteDecision {
  const { id, key, namespace, labels, subnets, allowedServices, exact, renews, vouched } = request;
  const faults = validateWorkloadId(id);
  if (faults.length > 0) return refused("invalid", faults.join("; "));
  if (existing?.keys.includes(key) === true) {
    const record = exact ? withNewerList(existing, allowedServices) : existing;
    return { kind: "record", record, problems: [] };
  }
  if (renews !== "") return renewKey(existing, key, renews);
  if (existing !== undefined && existing.host !== "") {
    const why = `it is a guest of ${existing.host}, whose agent enforces it`;
    return refused("id-taken", `no agent can join as workload ${id}: ${why}`);
  }
  // A new host must not inherit the guests of a deregistered host with the same id.
  if (existing === undefined && (!exact || vouched) && hasAdmittedGuests(id, context.hosts)) {
    const how = `ringwall token create --id ${id}`;
    return refused(
      "id-taken",
      `${id} is the host of other workloads; join with a token from ${how}`,
    );
  }
  // A cluster's administrator can name nodes freely, so a node could impersonate a host outside the
  // cluster. Limit it to the token's namespace.
  const isForeign =
    vouched && existing !== undefined && (existing.namespace !== namespace || isPod(existing));
  if (existing !== undefined && (!exact || isForeign)) {
    const how = `ringwall token create --id ${id}`;
    return refused(
      "id-taken",
      `workload ${id} already exists; to take it over, join with a token from ${how}`,
    );
  }
  if (vouched && existing !== undefined && isRevoked(existing)) {
    const how = `ringwall token create --id ${id}`;
    return refused("key-revoked", `workload ${id} was revoked; to rejoin, use a token from ${how}`);
  }
  const unvouched = exact ? (existing?.nodeRole ?? NodeRole.UNSPECIFIED) : NodeRole.NONE;
  const nodeRole = vouched ? NodeRole.NODE : unvouched;
  const own = { keys: [key], subnets, nodeRole, timeUnixMs: BigInt(context.wallMs) };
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
  const how = "run `ringwall agent join` with a new token for this host";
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
