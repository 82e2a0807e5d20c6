import { partitionOf } from "@ringwall/wire/node";
import { type Operator, unwrapResponse } from "../operator.ts";

/** A workload to register manually. An omitted field keeps its stored value. */
export interface Admission {
  readonly id: string;
  readonly labels?: Readonly<Record<string, string>>;
  /** If true, `labels` replace the stored ones. Default: they are added. */
  readonly replace?: boolean;
  readonly namespace?: string;
  /** The public key of its agent. */
  readonly key?: string;
  /** Makes it a guest that this workload's agent enforces. */
  readonly host?: string;
  /** Makes it a Kubernetes node, whose agent enforces the pods scheduled on it. */
  readonly node?: boolean;
  /** The services that it may serve: `<namespace>/<service>` or `<namespace>/*`. "any" removes the list. */
  readonly services?: readonly string[] | "any" | undefined;
  /** The reason for going past a check, for the audit log. */
  readonly override?: string;
}

/** Registers or updates a workload, and returns the registry revision. Throws OperatorError. */
export async function admitWorkload(operator: Operator, admission: Admission): Promise<bigint> {
  const { id, labels = {}, replace, namespace = "", key, host = "", node = false } = admission;
  const keys = key === undefined ? [] : [key];
  const { services, override = "" } = admission;
  const list =
    services === "any"
      ? { clearAllowedServices: true }
      : services && { allowedServices: { patterns: [...services] } };
  const request = {
    id,
    labels,
    namespace,
    keys,
    host,
    node,
    override,
    keepLabels: replace !== true,
    ...list,
  };
  const answer = await operator.call("workload.admit", request, { partition: partitionOf(id) });
  return unwrapResponse("workload.admit", answer).revision;
}

/** The outcome of `retireWorkload`. */
export interface Retirement {
  /** The registry revision, or 0 if there was no such workload. */
  readonly revision: bigint;
  /** The names of the Inventories that were deleted, or lost what no repo declares. */
  readonly removed: readonly string[];
  /** The names of those that still name the id, because a repo declares them. */
  readonly declared: readonly string[];
}

/** Removes a workload, after the labels and the mode that it was given by its id. Throws OperatorError. */
export async function retireWorkload(
  operator: Operator,
  id: string,
  override = "",
): Promise<Retirement> {
  const request = { id, override, retires: true };
  const answer = await operator.call("workload.deregister", request, {
    partition: partitionOf(id),
  });
  const { revision, documents } = unwrapResponse("workload.deregister", answer);
  return { revision, removed: documents?.removed ?? [], declared: documents?.declared ?? [] };
}

/** Removes only a workload's record, and returns the registry revision, or 0 if there was none. Throws OperatorError. */
export async function deregisterWorkload(
  operator: Operator,
  id: string,
  override = "",
): Promise<bigint> {
  const options = { partition: partitionOf(id) };
  const answer = await operator.call("workload.deregister", { id, override }, options);
  return unwrapResponse("workload.deregister", answer).revision;
}
