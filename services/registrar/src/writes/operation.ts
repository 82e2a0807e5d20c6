import { create } from "@bufbuild/protobuf";
import { isLaterCommit } from "@ringwall/streams";
import {
  type AdmitWorkloadRequest,
  type CommitPlace,
  type EnrolWorkloadRequest,
  type NodeReport,
  NodeRole,
  Presence,
  type PresenceMark,
  type ReportWorkloadRequest,
  type RowProblem,
  type WorkloadRecord,
  WorkloadRecordSchema,
  WorkloadSource,
} from "@ringwall/wire";
import {
  enrolKey,
  isLeaving,
  isRevoked,
  retireReplacedKeys,
  revokeKeys,
  withoutReadmittedKeys,
  withRefusedKeys,
  withRevokedKeys,
} from "../enrolment/workload-key.ts";
import {
  isObsolete,
  refuseContainerEdit,
  refuseContainerRemoval,
} from "../guests/container-rules.ts";
import {
  assignHost,
  evaluateHostedReport,
  followHost,
  guestFault,
  isPod,
  type WriteContext,
} from "../guests/guest-rules.ts";
import {
  evaluateNode,
  isNodeLabel,
  labelNode,
  reconcile,
  refuseNodeRemoval,
} from "../guests/node-rules.ts";
import { unheardSince } from "../leases/silence-tracker.ts";
import {
  enforcedFlag,
  keysAfter,
  presenceOf,
  type Refusal,
  type ReportContext,
  refused,
  restrictToNamespace,
  sortedMap,
  type WriteDecision,
} from "../reports/report.ts";
import {
  validateKeys,
  validateLabels,
  validateNamespace,
  validateWorkloadId,
} from "../reports/report-check.ts";
import { sameRecord } from "../reports/same-record.ts";
import {
  limitServices,
  stampList,
  validateServiceList,
  withDeclaredRows,
  withheldProblems,
  withNewerList,
} from "../reports/service-list.ts";

/** A requested change to one workload. */
export type Operation =
  | { readonly kind: "report"; readonly request: ReportWorkloadRequest }
  | { readonly kind: "admit"; readonly request: AdmitWorkloadRequest }
  | { readonly kind: "enrol"; readonly request: EnrolWorkloadRequest }
  | { readonly kind: "revoke"; readonly journalled?: readonly string[] }
  | { readonly kind: "login-revoked"; readonly keys: readonly string[] }
  | { readonly kind: "deregister"; readonly podOnly?: boolean }
  | { readonly kind: "node"; readonly report: NodeReport }
  | { readonly kind: "node-deleted" }
  | { readonly kind: "reconcile" }
  | { readonly kind: "enforced"; readonly enforced: boolean; readonly at?: CommitPlace }
  | { readonly kind: "presence"; readonly mark: PresenceMark };

/** A workload as its partition's writer sees it. */
export interface Current {
  readonly record: WorkloadRecord | undefined;
  /** Revision of the record; 0 if there is none. */
  readonly sequence: number;
  readonly isUnreadable?: true;
}

/** The result of applying an operation to a workload. */
export type Result =
  | {
      readonly kind: "next";
      /** The next record; undefined removes the workload. */
      readonly record: WorkloadRecord | undefined;
      readonly changed: boolean;
      readonly problems: readonly RowProblem[];
    }
  | Refusal;

/** Computes the result of one operation on a workload, without writing anything. */
export function applyOperation(
  current: Current,
  operation: Operation,
  context: WriteContext,
): Result {
  const declared = current.record && withDeclaredRows(current.record);
  const result = decide({ ...current, record: declared }, operation, context);
  if (result.kind === "refused" || result.record === undefined) return result;
  // These hold for every record, whichever operation wrote it.
  const hasNodeReport =
    operation.kind === "node" ||
    (operation.kind === "enrol" && operation.request.node !== undefined);
  const labelled = hasNodeReport
    ? result.record
    : labelNode(result.record, current.record?.labels ?? {});
  const limited = limitServices(labelled, context.hosts);
  const record = withoutReadmittedKeys(followHost(limited, context.hosts));
  const fault = guestFault(record);
  if (fault !== undefined) return refused("too_large", fault);
  if (record === result.record && declared === current.record) return result;
  const withheld = operation.kind === "report" ? withheldProblems(record) : [];
  const problems = [...withheld, ...result.problems];
  return next(current, { ...record, timeUnixMs: BigInt(context.wallMs) }, problems);
}

function decide(current: Current, operation: Operation, context: WriteContext): Result {
  switch (operation.kind) {
    case "report":
      if (operation.request.isWithdrawn) {
        const { host } = operation.request;
        const refusal = current.record && refuseContainerRemoval(current.record, host);
        return refusal ?? next(current, undefined);
      }
      return toResult(current, applyReport(operation.request, current.record, context));
    case "admit":
      return admit(operation.request, current, context);
    case "enrol": {
      const result = toResult(current, enrol(operation.request, current.record, context));
      return operation.request.dryRun && result.kind === "next"
        ? next(current, current.record)
        : result;
    }
    case "revoke":
      return revoke(current, context, operation.journalled);
    case "login-revoked":
      return amend(current, context, (record) => withRefusedKeys(record, operation.keys));
    case "deregister": {
      const isKept = operation.podOnly && current.record !== undefined && !isPod(current.record);
      return next(current, isKept ? current.record : undefined);
    }
    case "node": {
      const decision = evaluateNode(operation.report, current.record, context.hosts);
      return decision.kind === "refused"
        ? decision
        : amend(current, context, () => decision.record);
    }
    case "node-deleted":
      return (
        (current.record && refuseNodeRemoval(current.record, context.hosts)) ??
        next(current, undefined)
      );
    case "reconcile":
      if (current.record && isObsolete(current.record, context.hosts))
        return next(current, undefined);
      return amend(current, context, (record) => reconcile(record, context.hosts));
    case "enforced":
      return operation.enforced
        ? amend(current, context, (record) => markEnforced(record, operation.at))
        : amend(current, context, (record) => clearEnforced(record, operation.at));
    case "presence":
      return applyMark(current, operation.mark, context);
    default:
      return operation satisfies never;
  }
}

function applyMark(current: Current, mark: PresenceMark, context: ReportContext): Result {
  if (mark.revision !== BigInt(current.sequence)) return next(current, current.record);
  if (mark.remove) return next(current, undefined);
  const { keys, retiredKeys, revokedKeys } = mark;
  return amend(current, context, (record) => {
    if (mark.allowedServices !== undefined) return withNewerList(record, mark.allowedServices);
    if (keys.length > 0) return withRevokedKeys({ ...record, keys, retiredKeys }, revokedKeys);
    if (mark.revoke) return revokeKeys(record, revokedKeys);
    return isLeaving(record) ? record : withPresence(record, mark, context);
  });
}

/** A node joins with its labels, because a policy that is rendered without them could allow more. */
function enrol(
  request: EnrolWorkloadRequest,
  existing: WorkloadRecord | undefined,
  context: WriteContext,
): WriteDecision {
  const decision = enrolKey(request, existing, context);
  if (decision.kind === "refused" || request.node === undefined) return decision;
  return evaluateNode(request.node, decision.record, context.hosts);
}

function revoke(current: Current, context: ReportContext, journalled?: readonly string[]): Result {
  const { id, host = "" } = current.record ?? {};
  if (host === "") return amend(current, context, (record) => revokeKeys(record, journalled));
  const how = `quarantine ${id}, or revoke ${host}`;
  return refused("conflict", `${id} is a guest of ${host} and has no agent to revoke; ${how}`);
}

function applyReport(
  request: ReportWorkloadRequest,
  existing: WorkloadRecord | undefined,
  context: WriteContext,
): WriteDecision {
  // A report that was in flight during a revocation or an expiry must not bring the host back.
  if (request.speaker !== "" && existing && (isRevoked(existing) || isLeaving(existing))) {
    return { kind: "record", record: existing, problems: [] };
  }
  if (existing?.disposable !== undefined && request.source !== WorkloadSource.AGENT)
    return refuseDisposableEdit(existing);
  const verdict = evaluateHostedReport(request, existing, context);
  return verdict.kind === "record" && request.source === WorkloadSource.AGENT
    ? { ...verdict, record: retireReplacedKeys(request.speaker, verdict.record) }
    : verdict;
}

function admit(request: AdmitWorkloadRequest, current: Current, context: WriteContext): Result {
  const existing = current.record;
  const kept = request.keepLabels ? (existing?.labels ?? {}) : {};
  const labels = sortedMap({ ...kept, ...request.labels });
  const faults = [
    ...validateWorkloadId(request.id),
    ...validateNamespace(request.namespace),
    ...validateLabels(labels),
    ...validateKeys(request.keys),
    ...validateServiceList(request.allowedServices),
  ];
  if (faults.length > 0) return refused("invalid", faults.join("; "));
  if (existing?.source === WorkloadSource.KUBERNETES) {
    const why = "its labels come from Kubernetes; change them there";
    return refused("conflict", `workload ${request.id} can't be admitted: ${why}`);
  }
  if (existing?.container !== undefined) return refuseContainerEdit(existing);
  if (existing?.disposable !== undefined) return refuseDisposableEdit(existing);
  const others = Object.entries(kept).filter(([key, value]) => labels[key] !== value);
  if (others.length > 0) {
    const has = others.map(([key, value]) => `${key}=${value}`).join(" ");
    const how = "use `ringwall label` to change a label, or --replace to replace them all";
    return refused("conflict", `workload ${request.id} already exists with ${has}; ${how}`);
  }
  const isNode = request.node || existing?.nodeRole === NodeRole.NODE;
  const reserved = Object.keys(request.labels).find(
    (key) => isNode && isNodeLabel(key) && existing?.labels[key] !== request.labels[key],
  );
  if (reserved !== undefined) {
    return refused(
      "conflict",
      `label ${reserved} of a node comes from Kubernetes; change it there`,
    );
  }
  if (request.node && (request.host || existing?.host)) {
    return refused("conflict", `workload ${request.id} can't be both a node and a guest`);
  }
  const namespace = request.namespace === "" ? (existing?.namespace ?? "") : request.namespace;
  const timeUnixMs = BigInt(context.wallMs);
  const keys = keysAfter(request.keys, existing);
  const record =
    existing === undefined
      ? create(WorkloadRecordSchema, {
          id: request.id,
          source: WorkloadSource.OPERATOR,
          labels,
          presence: Presence.LIVE,
          ...enforcedFlag(undefined, context),
          timeUnixMs,
          namespace,
          keys,
        })
      : {
          ...existing,
          labels,
          keys,
          timeUnixMs,
          ...restrictToNamespace(namespace, existing, context.scopes),
        };
  const nodeRole = request.node ? NodeRole.NODE : record.nodeRole;
  const former = existing?.allowedServices;
  const given =
    request.allowedServices && stampList(request.allowedServices, context.wallMs, former);
  const allowedServices = given ?? (request.clearAllowedServices ? undefined : former);
  const admitted = { ...record, nodeRole, allowedServices };
  return toResult(current, assignHost(admitted, request.host, context.hosts));
}

/** A disposable host that returns is registered from its token again, which would undo the change. */
function refuseDisposableEdit({ id }: WorkloadRecord): Refusal {
  const how = "use `ringwall label`, or replace the host with one from another token";
  return refused("refused", `${id} is disposable, so only its token registers it; ${how}`);
}

function withPresence(
  record: WorkloadRecord,
  { presence, silence }: PresenceMark,
  { wallMs }: ReportContext,
): WorkloadRecord {
  const unheardUnixMs = unheardSince(record, silence, wallMs);
  return {
    ...record,
    presence: presenceOf(presence, record.draining),
    leased: true,
    silence,
    unheardUnixMs,
  };
}

/**
 * Sets the workload's `enforced` flag, which records that its host enforces a policy as of a
 * commit. Does nothing if the evidence is no newer than the existing flag. Evidence that
 * predates a weakening still sets it, together with its commit position, which renderers compare
 * with the weakening commit.
 */
function markEnforced(record: WorkloadRecord, at: CommitPlace | undefined): WorkloadRecord {
  const isKnown = record.enforced && !isLaterCommit(at, record.enforcedAt);
  return isKnown ? record : { ...record, enforced: true, ...(at && { enforcedAt: at }) };
}

/**
 * Clears the enforced flag, but only for a commit later than the flag. A request without a commit
 * position cannot show that a commit weakened the workload, so it is ignored.
 */
function clearEnforced(record: WorkloadRecord, at: CommitPlace | undefined): WorkloadRecord {
  return at !== undefined && isLaterCommit(at, record.enforcedAt)
    ? { ...record, enforced: false, enforcedAt: at }
    : record;
}

function amend(
  current: Current,
  context: ReportContext,
  change: (record: WorkloadRecord) => WorkloadRecord,
): Result {
  return current.record === undefined
    ? next(current, undefined)
    : next(current, { ...change(current.record), timeUnixMs: BigInt(context.wallMs) });
}

function toResult(current: Current, verdict: WriteDecision): Result {
  return verdict.kind === "refused" ? verdict : next(current, verdict.record, verdict.problems);
}

function next(
  current: Current,
  record: WorkloadRecord | undefined,
  problems: readonly RowProblem[] = [],
): Result {
  const before = current.record;
  const same =
    before === undefined || record === undefined ? before === record : sameRecord(before, record);
  return { kind: "next", record: same ? before : record, changed: !same, problems };
}
