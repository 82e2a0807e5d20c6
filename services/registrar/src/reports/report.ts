import { create } from "@bufbuild/protobuf";
import {
  bridgeAttributes,
  hasContainerSubnets,
  NodeRole,
  nodeNetworkAttributes,
  Presence,
  type ReportWorkloadRequest,
  type RowProblem,
  RowProblemSchema,
  readBridges,
  readContainerSubnets,
  readNodeNetwork,
  type WorkloadRecord,
  WorkloadSource,
  withContainerSubnets,
} from "@ringwall/wire";
import type { ParsedServices } from "./parse-result.ts";
import { readAddresses } from "./report-addresses.ts";
import { validateReport } from "./report-check.ts";
import { applyDrains, readHealth } from "./report-health.ts";
import { readLocality } from "./report-locality.ts";
import { readServices } from "./report-rows.ts";
import { normalizeServices } from "./report-services.ts";
import type { Scopes } from "./scopes.ts";

/** The outcome of a write request: the workload's next record, or a refusal. */
export type WriteDecision =
  | {
      readonly kind: "record";
      readonly record: WorkloadRecord;
      readonly problems: readonly RowProblem[];
    }
  | Refusal;

/** A refused request. Nothing is stored. */
export interface Refusal {
  readonly kind: "refused";
  readonly code: RefusalCode;
  readonly message: string;
  readonly isStoreFull?: true;
  readonly problems: readonly RowProblem[];
}

/** The ApiError codes of a refusal. */
type RefusalCode =
  | "invalid"
  | "not_found"
  | "refused"
  | "too_large"
  | "conflict"
  | "id-taken"
  | "key-retired"
  | "key-revoked"
  | "unavailable";

/** The inputs for evaluating a report, other than the request and the existing record. */
export interface ReportContext {
  readonly scopes: Scopes;
  readonly wallMs: number;
  /** The workload's last enforced flag, if it was removed while enforced. */
  readonly removedFlag: EnforcedFlag | undefined;
}

/** Combines a lease's presence with the source's draining flag. Expiry takes precedence. */
export function presenceOf(lease: Presence, draining: boolean): Presence {
  return draining && lease !== Presence.EXPIRED ? Presence.DRAINING : lease;
}

/**
 * Computes a workload's record from a report. An invalid row, address or outbound is omitted and
 * reported. A report that violates the grammar or a limit is refused entirely. An agent's report
 * never replaces the labels or namespace set by an adapter or operator. Addresses and services come
 * from the adapter, else from a declaration, else from the agent, else from an import. The `enforced` flag is kept.
 */
export function evaluateReport(
  given: ReportWorkloadRequest,
  existing: WorkloadRecord | undefined,
  context: ReportContext,
): WriteDecision {
  const request = normalizeServices(given);
  const faults = validateReport(request);
  if (faults.length > 0) return refused("invalid", faults.join("; "));
  if (existing === undefined && request.existingOnly) {
    const how = "an adapter, an enrolment or `ringwall workload admit` creates it";
    return refused("not_found", `workload ${request.id} is not in the registry; ${how}`);
  }
  const namespace = request.namespace === "" ? (existing?.namespace ?? "") : request.namespace;
  const services = readServices(request, namespace, context.scopes);
  const { strict } = services;
  if (request.strict && strict.length > 0) {
    const codes = [...new Set(strict.map((problem) => problem.code))].join(", ");
    return refused("refused", `${strict.length} problems in annotations: ${codes}`, strict);
  }
  if (existing?.source === WorkloadSource.KUBERNETES && request.source !== existing.source) {
    return { kind: "record", record: existing, problems: [ownedBy("Kubernetes", request)] };
  }
  const { record, problems } = buildRecord(request, existing, { namespace, services, ...context });
  const refusedFirst = [...problems, ...strict].sort((a, b) => +b.refused - +a.refused);
  return { kind: "record", record, problems: refusedFirst };
}

/** The record fields that say whether a workload is enforced, and as of which commit. */
export type EnforcedFlag = Pick<WorkloadRecord, "enforced" | "enforcedAt">;

/** Returns the enforced flag to carry over when a workload's record is rebuilt. */
export function enforcedFlag(
  existing: WorkloadRecord | undefined,
  { removedFlag }: ReportContext,
): EnforcedFlag {
  const { enforced, enforcedAt } = existing ?? removedFlag ?? { enforced: false };
  return enforcedAt === undefined ? { enforced } : { enforced, enforcedAt };
}

export function refused(
  code: RefusalCode,
  message: string,
  problems: readonly RowProblem[] = [],
): Refusal {
  return { kind: "refused", code, message, problems };
}

interface BuiltRecord {
  readonly record: WorkloadRecord;
  readonly problems: readonly RowProblem[];
}

interface BuildContext extends ReportContext {
  /** The workload's namespace after this report. */
  readonly namespace: string;
  readonly services: ParsedServices;
}

/**
 * Builds the record according to source precedence: an adapter sets everything, a declaration the
 * fields it declares, and an agent the rest.
 */
function buildRecord(
  request: ReportWorkloadRequest,
  existing: WorkloadRecord | undefined,
  context: BuildContext,
): BuiltRecord {
  const fromAgent = request.source === WorkloadSource.AGENT;
  if (existing !== undefined && fromAgent && isDeclared(existing)) {
    return applyLiveness(request, existing, context);
  }
  const declares = request.addresses.length > 0 || request.services.length > 0;
  if (existing?.source === WorkloadSource.AGENT && !fromAgent && !declares) {
    return applyMetadata(request, existing, context);
  }
  return applyInventory(request, existing, context);
}

function applyInventory(
  request: ReportWorkloadRequest,
  existing: WorkloadRecord | undefined,
  context: BuildContext,
): BuiltRecord {
  const fromAgent = request.source === WorkloadSource.AGENT;
  const { namespace, services } = context;
  const addresses = readAddresses(
    request.addresses,
    namespace,
    context.scopes,
    // The join token's subnets restrict only the agent's reports, not those of other sources.
    fromAgent ? (existing?.subnets ?? []) : [],
  );
  const leased =
    fromAgent || (existing?.leased === true && request.source !== WorkloadSource.KUBERNETES);
  // A literal is faster than `create`, which looks up each field by name on every registration.
  const record: WorkloadRecord = {
    $typeName: "ringwall.v1.WorkloadRecord",
    id: request.id,
    source: request.source,
    labels: sortedMap(fromAgent ? (existing?.labels ?? {}) : request.labels),
    addresses: addresses.values,
    rows: services.rows,
    outbounds: services.outbounds,
    presence: presenceOf(
      leased && !fromAgent ? leaseOf(existing) : Presence.LIVE,
      request.draining,
    ),
    enforced: false,
    attributes: withAgentSubnets(request.attributes, fromAgent ? request : existing),
    timeUnixMs: BigInt(context.wallMs),
    namespace,
    draining: request.draining,
    leased,
    keys: keysAfter(fromAgent ? [] : request.keys, existing),
    subnets: existing?.subnets ?? [],
    retiredKeys: existing?.retiredKeys ?? [],
    revokedKeys: existing?.revokedKeys ?? [],
    host: existing?.host ?? "",
    instance: existing?.instance ?? "",
    guestNetworks: existing?.guestNetworks ?? [],
    node: existing?.node ?? "",
    hostNetwork: false,
    clusterPorts: [],
    localAddresses: [],
    publishedPorts: [],
    withheldRows: [],
    nodeRole: existing?.nodeRole ?? NodeRole.UNSPECIFIED,
  };
  // Spreading this into the literal would make the engine add every later field one by one.
  Object.assign(record, enforcedFlag(existing, context));
  Object.assign(
    record,
    readHealth(request, services, {
      addresses: addresses.values,
      existing,
      wallMs: context.wallMs,
    }),
  );
  if (fromAgent && existing?.host)
    Object.assign(record, readLocality(request, existing, addresses.values));
  if (existing?.allowedServices !== undefined && request.source !== WorkloadSource.KUBERNETES)
    record.allowedServices = existing.allowedServices;
  if (existing?.isLoginRevoked) record.isLoginRevoked = true;
  if (existing?.disposable !== undefined) record.disposable = existing.disposable;
  if (!fromAgent && request.yieldsAddresses) record.yieldsAddresses = true;
  if (leased && existing?.silence !== undefined) record.silence = existing.silence;
  if (fromAgent && request.confirmId !== undefined) record.confirmId = request.confirmId;
  if (fromAgent ? request.hasOldAgent : existing?.hasOldAgent) record.hasOldAgent = true;
  if (fromAgent ? request.takesNodeRoutes : existing?.takesNodeRoutes)
    record.takesNodeRoutes = true;
  if (fromAgent && request.runsWithoutAddress) record.runsWithoutAddress = true;
  return { record, problems: [...services.problems, ...addresses.problems] };
}

/** Applies an agent's report to a declared workload. Only liveness, draining and the containers' subnets change. */
function applyLiveness(
  request: ReportWorkloadRequest,
  existing: WorkloadRecord,
  context: BuildContext,
): BuiltRecord {
  const record = {
    ...existing,
    attributes: withAgentSubnets(existing.attributes, request),
    rows: applyDrains(existing.rows, request.drainedServices),
    presence: presenceOf(Presence.LIVE, request.draining),
    draining: request.draining,
    confirmId: request.confirmId,
    hasOldAgent: request.hasOldAgent,
    takesNodeRoutes: request.takesNodeRoutes,
    leased: true,
    timeUnixMs: BigInt(context.wallMs),
  };
  const says = request.addresses.length > 0 || request.services.length > 0;
  return { record, problems: says ? [ownedBy("its declaration", request)] : [] };
}

/**
 * Replaces labels, namespace and attributes, and keeps the addresses and services that the agent
 * reported.
 */
function applyMetadata(
  request: ReportWorkloadRequest,
  existing: WorkloadRecord,
  context: BuildContext,
): BuiltRecord {
  const record = {
    ...existing,
    labels: sortedMap(request.labels),
    attributes: withAgentSubnets(
      {
        ...request.attributes,
        ...bridgeAttributes(readBridges(existing.attributes)),
        ...nodeNetworkAttributes(readNodeNetwork(existing.attributes)),
      },
      existing,
    ),
    timeUnixMs: BigInt(context.wallMs),
    keys: keysAfter(request.keys, existing),
    ...restrictToNamespace(context.namespace, existing, context.scopes),
  };
  return { record, problems: [] };
}

/** Only an agent knows its host's container subnets, so a report from another source keeps them. */
function withAgentSubnets(
  attributes: WorkloadRecord["attributes"],
  agent: Pick<WorkloadRecord, "attributes"> | undefined,
): WorkloadRecord["attributes"] {
  const reported = agent?.attributes ?? {};
  const hasAny = hasContainerSubnets(attributes) || hasContainerSubnets(reported);
  return sortedMap(
    hasAny ? withContainerSubnets(attributes, readContainerSubnets(reported)) : attributes,
  );
}

/** Returns the rows and addresses that a workload may keep when it moves to `namespace`. */
export function restrictToNamespace(
  namespace: string,
  existing: WorkloadRecord,
  scopes: Scopes,
): Pick<WorkloadRecord, "namespace" | "rows" | "addresses"> {
  if (namespace === existing.namespace) {
    return { namespace, rows: existing.rows, addresses: existing.addresses };
  }
  return {
    namespace,
    rows: existing.rows.filter((row) => scopes.allowsService(namespace, row.service)),
    addresses: existing.addresses.filter((each) => scopes.allowsAddress(namespace, each)),
  };
}

/** Returns the workload's agent keys after a request. An empty `named` keeps the existing keys. */
export function keysAfter(
  named: readonly string[],
  existing: WorkloadRecord | undefined,
): string[] {
  return [...(named.length > 0 ? named : (existing?.keys ?? []))];
}

/** Returns the map with its keys in byte order, so that equal maps encode identically. */
export function sortedMap(map: Readonly<Record<string, string>>): Record<string, string> {
  const keys = Object.keys(map);
  if (keys.every((key, at) => at === 0 || (keys[at - 1] ?? "") < key)) return map;
  return Object.fromEntries(keys.sort().map((key) => [key, map[key] ?? ""]));
}

/** Returns whether an operator or the inventory declared addresses or services that an agent must not replace. */
function isDeclared(record: WorkloadRecord): boolean {
  const declared =
    record.source === WorkloadSource.INVENTORY || record.source === WorkloadSource.OPERATOR;
  const hasAddresses = record.addresses.length > 0 && !record.yieldsAddresses;
  return declared && (hasAddresses || record.rows.length > 0);
}

/** Returns the lease stage last recorded for a workload, as a presence. */
export function leaseOf(record: WorkloadRecord | undefined): Presence {
  return record?.presence === Presence.STALE || record?.presence === Presence.EXPIRED
    ? record.presence
    : Presence.LIVE;
}

function ownedBy(owner: string, { id }: ReportWorkloadRequest): RowProblem {
  const message = `addresses and services of ${id} are taken from ${owner} only`;
  return create(RowProblemSchema, { code: "source_owned", message });
}
