import { create, equals } from "@bufbuild/protobuf";
import {
  Presence,
  type ReportWorkloadRequest,
  type RowProblem,
  RowProblemSchema,
  type WorkloadRecord,
  WorkloadRecordSchema,
  WorkloadSource,
} from "@ringwall/wire";
import { readAddresses } from "./report-addresses.ts";
import { reportFaults } from "./report-check.ts";
import { type ReadServices, readServices } from "./report-rows.ts";
import type { Scopes } from "./scopes.ts";

/** What becomes of a request that wants to write a workload. */
export type Judgement =
  | {
      readonly kind: "record";
      readonly record: WorkloadRecord;
      readonly problems: readonly RowProblem[];
    }
  | Refusal;

/** A request that stores nothing. */
export interface Refusal {
  readonly kind: "refused";
  readonly code: RefusalCode;
  readonly message: string;
  readonly problems: readonly RowProblem[];
}

/** Why a request stores nothing: codes of ApiError. */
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

/** What a report is judged with. */
export interface ReportContext {
  readonly scopes: Scopes;
  readonly wallMs: number;
  /** Set if this id was removed while it was enforced: the mark that it had. */
  readonly removedMark: EnforcedMark | undefined;
}

/** The presence that leases and the source's word of draining make together. */
export function presenceOf(lease: Presence, draining: boolean): Presence {
  return draining && lease !== Presence.EXPIRED ? Presence.DRAINING : lease;
}

/**
 * The record that a report makes of a workload. A bad row, address or outbound is left out and
 * reported; a report that breaks the grammar or a limit is refused whole. Labels and namespace of
 * an agent's report never replace those of an adapter or operator; addresses and services come from
 * the adapter, else from what is declared, else from the agent. The `enforced` mark is kept.
 */
export function judgeReport(
  request: ReportWorkloadRequest,
  existing: WorkloadRecord | undefined,
  context: ReportContext,
): Judgement {
  const faults = reportFaults(request);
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
  const { record, problems } = make(request, existing, { namespace, services, ...context });
  const refusedFirst = [...problems, ...strict].sort((a, b) => +b.refused - +a.refused);
  return { kind: "record", record, problems: refusedFirst };
}

/** True if two records differ in nothing but the time of their write. */
export function sameRecord(a: WorkloadRecord, b: WorkloadRecord): boolean {
  return equals(WorkloadRecordSchema, a, { ...b, timeUnixMs: a.timeUnixMs });
}

/** What a record says of having been enforced. */
export type EnforcedMark = Pick<WorkloadRecord, "enforced" | "enforcedAt">;

/** The mark that a workload keeps when its record is made anew. */
export function enforcedMark(
  existing: WorkloadRecord | undefined,
  { removedMark }: ReportContext,
): EnforcedMark {
  const { enforced, enforcedAt } = existing ?? removedMark ?? { enforced: false };
  return enforcedAt === undefined ? { enforced } : { enforced, enforcedAt };
}

/** Says that nothing is stored. */
export function refused(
  code: RefusalCode,
  message: string,
  problems: readonly RowProblem[] = [],
): Refusal {
  return { kind: "refused", code, message, problems };
}

interface Made {
  readonly record: WorkloadRecord;
  readonly problems: readonly RowProblem[];
}

interface MakeContext extends ReportContext {
  /** The one that the workload has from now on. */
  readonly namespace: string;
  readonly services: ReadServices;
}

/** Who may say what: an adapter everything, a declaration what it declares, an agent the rest. */
function make(
  request: ReportWorkloadRequest,
  existing: WorkloadRecord | undefined,
  context: MakeContext,
): Made {
  const fromAgent = request.source === WorkloadSource.AGENT;
  if (existing !== undefined && fromAgent && isDeclared(existing)) {
    return signOfLife(request, existing, context);
  }
  const declares = request.addresses.length > 0 || request.services.length > 0;
  if (existing?.source === WorkloadSource.AGENT && !fromAgent && !declares) {
    return describeAnew(request, existing, context);
  }
  return takeInventory(request, existing, context);
}

function takeInventory(
  request: ReportWorkloadRequest,
  existing: WorkloadRecord | undefined,
  context: MakeContext,
): Made {
  const fromAgent = request.source === WorkloadSource.AGENT;
  const { namespace, services } = context;
  const addresses = readAddresses(
    request.addresses,
    namespace,
    context.scopes,
    // Where a workload's agent may say that it is; whoever else reports it is not bound.
    fromAgent ? (existing?.subnets ?? []) : [],
  );
  const leased =
    fromAgent || (existing?.leased === true && request.source !== WorkloadSource.KUBERNETES);
  // Written out: `create` looks each field up by name, for every workload that is registered.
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
    attributes: sortedMap(request.attributes),
    timeUnixMs: BigInt(context.wallMs),
    namespace,
    draining: request.draining,
    leased,
    keys: keysAfter(fromAgent ? [] : request.keys, existing),
    subnets: existing?.subnets ?? [],
    retiredKeys: existing?.retiredKeys ?? [],
  };
  // Spread into the literal, it would have every field behind it added one by one.
  Object.assign(record, enforcedMark(existing, context));
  return { record, problems: [...services.problems, ...addresses.problems] };
}

/** An agent's report of a workload that is declared: it lives, and whether it is leaving. */
function signOfLife(
  request: ReportWorkloadRequest,
  existing: WorkloadRecord,
  context: MakeContext,
): Made {
  const record = {
    ...existing,
    presence: presenceOf(Presence.LIVE, request.draining),
    draining: request.draining,
    leased: true,
    timeUnixMs: BigInt(context.wallMs),
  };
  const says = request.addresses.length > 0 || request.services.length > 0;
  return { record, problems: says ? [ownedBy("its declaration", request)] : [] };
}

/** New labels, namespace and attributes; what the workload's agent said of itself stays. */
function describeAnew(
  request: ReportWorkloadRequest,
  existing: WorkloadRecord,
  context: MakeContext,
): Made {
  const record = {
    ...existing,
    labels: sortedMap(request.labels),
    attributes: sortedMap(request.attributes),
    timeUnixMs: BigInt(context.wallMs),
    keys: keysAfter(request.keys, existing),
    ...boundTo(context.namespace, existing, context.scopes),
  };
  return { record, problems: [] };
}

/** What stays of a workload's rows and addresses when its namespace becomes another. */
export function boundTo(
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

/** The keys that speak for a workload once these were named; no word leaves them as they are. */
export function keysAfter(
  named: readonly string[],
  existing: WorkloadRecord | undefined,
): string[] {
  return [...(named.length > 0 ? named : (existing?.keys ?? []))];
}

/** A map whose keys are in byte order, so that equal maps have equal bytes. */
export function sortedMap(map: Readonly<Record<string, string>>): Record<string, string> {
  const keys = Object.keys(map);
  if (keys.every((key, at) => at === 0 || (keys[at - 1] ?? "") < key)) return map;
  return Object.fromEntries(keys.sort().map((key) => [key, map[key] ?? ""]));
}

/** True if an operator or inventory says where a workload is or what it serves. */
function isDeclared(record: WorkloadRecord): boolean {
  const declared =
    record.source === WorkloadSource.INVENTORY || record.source === WorkloadSource.OPERATOR;
  return declared && (record.addresses.length > 0 || record.rows.length > 0);
}

/** What leases said last of a workload. */
function leaseOf(record: WorkloadRecord | undefined): Presence {
  return record?.presence === Presence.STALE || record?.presence === Presence.EXPIRED
    ? record.presence
    : Presence.LIVE;
}

function ownedBy(owner: string, { id }: ReportWorkloadRequest): RowProblem {
  const message = `addresses and services of ${id} are taken from ${owner} only`;
  return create(RowProblemSchema, { code: "source_owned", message });
}
