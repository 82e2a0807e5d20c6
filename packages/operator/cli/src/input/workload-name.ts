import { podWorkloadId } from "@ringwall/kubernetes";

/** A namespace has no dots or colons, so no address prefix has this form. */
const POD_NAME = /^([a-z0-9-]+)\/([a-z0-9.-]+)$/;

/** Converts a pod's `namespace/name` to its workload id. Returns any other text unchanged. */
export function readWorkloadName(text: string): string {
  const [, namespace, name] = POD_NAME.exec(text) ?? [];
  return namespace === undefined || name === undefined ? text : podWorkloadId(namespace, name);
}

/** Like `readWorkloadName`, for an argument that takes several workloads. */
export function readWorkloadNames(text: string, earlier: readonly string[] = []): string[] {
  return [...earlier, readWorkloadName(text)];
}
