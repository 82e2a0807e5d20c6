import { OperatorError } from "@ringwall/basics";
import { partitionOf } from "@ringwall/streams";
import { NodeRole, type WorkloadRecord } from "@ringwall/wire";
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
  /** The services that it may serve: `<namespace>/<service>` or `<namespace>/*`. "any" removes the list. */
  readonly services?: readonly string[] | "any" | undefined;
}

/** Registers or updates a workload, and returns the registry revision. Throws OperatorError. */
export async function admitWorkload(operator: Operator, admission: Admission): Promise<bigint> {
  const { id, labels = {}, replace, namespace = "", key, host = "", node = false } = admission;
  const keys = key === undefined ? [] : [key];
  const { services } = admission;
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
    keepLabels: replace !== true,
    ...list,
  };
  const answer = await operator.call("workload.admit", request, { partition: partitionOf(id) });
  const { revision } = unwrapResponse("workload.admit", answer);
  if (host !== "" || node || list !== undefined) await requireStored(operator, admission, revision);
  return revision;
}

/** A registrar of an earlier release ignores `host`, `node` and `services`, and still reports success. */
async function requireStored(
  operator: Operator,
  admission: Admission,
  atLeastRevision: bigint,
): Promise<void> {
  const { id } = admission;
  const answer = await operator.call("workload.list", { filter: { ids: [id] }, atLeastRevision });
  const [stored] = unwrapResponse("workload.list", answer).workloads;
  const missing = findMissing(admission, stored);
  if (missing === undefined) return;
  throw new OperatorError("refused", `${id} was admitted, but not ${missing}`, {
    hint: "upgrade every registrar, then admit it again",
  });
}

function findMissing(
  { host, node, services }: Admission,
  stored: WorkloadRecord | undefined,
): string | undefined {
  if (node === true && stored?.nodeRole !== NodeRole.NODE) return "as a node";
  if (host && stored?.host !== host) return "as a guest";
  if (services === undefined) return undefined;
  const wanted = services === "any" ? undefined : [...new Set(services)].sort().join();
  return stored?.allowedServices?.patterns.join() === wanted ? undefined : "with these services";
}
