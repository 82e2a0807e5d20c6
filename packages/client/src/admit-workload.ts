import { OperatorError } from "@ringwall/basics";
import { partitionOf } from "@ringwall/streams";
import { NodeRole } from "@ringwall/wire";
import { type Operator, unwrapResponse } from "./operator.ts";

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
}

/** Registers or updates a workload, and returns the registry revision. Throws OperatorError. */
export async function admitWorkload(operator: Operator, admission: Admission): Promise<bigint> {
  const { id, labels = {}, replace, namespace = "", key, host = "", node = false } = admission;
  const keys = key === undefined ? [] : [key];
  const request = { id, labels, namespace, keys, host, node, keepLabels: replace !== true };
  const answer = await operator.call("workload.admit", request, { partition: partitionOf(id) });
  const { revision } = unwrapResponse("workload.admit", answer);
  if (host !== "" || node) await requireStored(operator, admission, revision);
  return revision;
}

/** A registrar of an earlier release ignores `host` and `node`, and still reports success. */
async function requireStored(
  operator: Operator,
  { id, host, node }: Admission,
  atLeastRevision: bigint,
): Promise<void> {
  const answer = await operator.call("workload.list", { filter: { ids: [id] }, atLeastRevision });
  const [stored] = unwrapResponse("workload.list", answer).workloads;
  if (node === true ? stored?.nodeRole === NodeRole.NODE : stored?.host === host) return;
  throw new OperatorError(
    "refused",
    `${id} was admitted, but not as a ${node ? "node" : "guest"}`,
    {
      hint: "upgrade every registrar, then admit it again",
    },
  );
}
