import { groupBy } from "@ringwall/basics";
import type { WorkloadRecord } from "@ringwall/wire";
import { isPod } from "../guests/guest-rules.ts";

/**
 * How likely a removed workload is to return under its id.
 * - `host`: a host, a node or a guest such as a VM.
 * - `numbered-pod`: a pod such as `db-0`, whose name a StatefulSet or an operator uses again. A
 *   container guest counts as one, so that a host that invents names cannot displace hosts' flags.
 * - `pod`: any other pod.
 */
export type RemovedKind = "pod" | "numbered-pod" | "host";

/** Matches the result of `podWorkloadId`, up to the first word of the pod's name. */
const POD_ID = /^([a-z0-9][a-z0-9-]*)_(?=[a-z0-9])[a-z]*/;
const TRUNCATED = /^.{47}_[0-9a-f]{16}$/;
const NUMBERED = /-\d{1,4}$/;

/** The alphabet of generated names, from pkg/util/rand/rand.go in k8s.io/apimachinery. */
const RANDOM = "[bcdfghjklmnpqrstvwxz2456789]";
const GENERATED = new RegExp(`-${RANDOM}{5}$`);
/** A Deployment's pods also have the hash of their template, and a CronJob's their minute. */
const GENERATED_TWICE = new RegExp(`-(?:${RANDOM}{8,10}|\\d{8})-${RANDOM}{5}$`);

/** This many similar ids in one partition stand for about 1,000 removed workloads. */
const MIN_SERIES = 16;

export function removedKind(record: WorkloadRecord): RemovedKind {
  if (record.container !== undefined) return "numbered-pod";
  return isPod(record) ? podKind(podName(record)) : "host";
}

/** True for a pod whose name ends in the random suffix of `metadata.generateName`. */
export function hasGeneratedName(record: WorkloadRecord): boolean {
  return isPod(record) && GENERATED.test(podName(record));
}

/** True if a pod could have this id. */
export function mayBePod(id: string): boolean {
  return POD_ID.test(id);
}

/**
 * Infers the kinds of one partition's ids that were stored without them. A host can be named
 * `shop_db-1` too, so an id is a pod's only if no person would choose it, or if its namespace has
 * pods and it has a random suffix or belongs to a long series.
 */
export function inferKinds(
  ids: readonly string[],
  hasPods: (namespace: string) => boolean,
): [id: string, kind: RemovedKind][] {
  const series = groupBy(ids, (id) => POD_ID.exec(id)?.[0] ?? "");
  return ids.map((id) => {
    const [stem = "", namespace] = POD_ID.exec(id) ?? [];
    if (namespace === undefined) return [id, "host"];
    if (GENERATED_TWICE.test(id) || TRUNCATED.test(id)) return [id, "pod"];
    const isLikely = GENERATED.test(id) || (series.get(stem)?.length ?? 0) >= MIN_SERIES;
    return [id, isLikely && hasPods(namespace) ? podKind(id) : "host"];
  });
}

function podKind(name: string): RemovedKind {
  return NUMBERED.test(name) ? "numbered-pod" : "pod";
}

/** A long id is truncated, so only the attribute has the end of the name. */
function podName({ id, attributes }: WorkloadRecord): string {
  return attributes.pod ?? id;
}
