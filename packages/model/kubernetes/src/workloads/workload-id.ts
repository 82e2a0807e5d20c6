import { createHash } from "node:crypto";

/** Maximum length of a workload id. */
const ID_MAX = 64;

/** Number of hex digits of the hash that ends a truncated id. */
const DIGEST_DIGITS = 16;

/**
 * Returns a pod's workload id: `<namespace>_<name>`, with each dot in the name replaced by two
 * underscores. Kubernetes names cannot contain underscores, so the encoding is unambiguous. An id
 * over 64 characters is truncated and ends in a hash of the full id.
 */
export function podWorkloadId(namespace: string, name: string): string {
  return shortened(fullPodId(namespace, name));
}

/** True if the pod's id is truncated. A pod with a shorter name can spell out the same id. */
export function hasTruncatedId(namespace: string, name: string): boolean {
  return fullPodId(namespace, name).length > ID_MAX;
}

function fullPodId(namespace: string, name: string): string {
  return `${namespace}_${name.replaceAll(".", "__")}`;
}

/**
 * Returns a node's workload id: its name, with each dot replaced by two underscores. Unless
 * truncated, it cannot collide with the id of another node or of a pod.
 */
export function nodeWorkloadId(node: string): string {
  return shortened(node.replaceAll(".", "__"));
}

function shortened(id: string): string {
  if (id.length <= ID_MAX) return id;
  const digest = createHash("sha256").update(id).digest("hex").slice(0, DIGEST_DIGITS);
  return `${id.slice(0, ID_MAX - DIGEST_DIGITS - 1)}_${digest}`;
}
