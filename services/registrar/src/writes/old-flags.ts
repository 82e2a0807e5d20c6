/**
 * Reads `enforced_removed` in an OWNER key without `enforced_removed_kinds`. From 0.4.0 to 0.8.0, the
 * list had a section for each kind. Ids after the last section, and all ids before 0.4.0, have no kind.
 */
import { RemovedKind } from "@ringwall/wire";
import { GENERATED, podKind, RANDOM } from "./removed-kinds.ts";

/** The entries that end a section. No workload id has capitals. */
const SECTION_ENDS: ReadonlyMap<string, RemovedKind> = new Map([
  ["END-PODS", RemovedKind.POD],
  ["END-NUMBERED-PODS", RemovedKind.NUMBERED_POD],
  ["END-HOSTS", RemovedKind.HOST],
]);

/** Matches the result of `podWorkloadId`, up to the first word of the pod's name. */
const POD_ID = /^([a-z0-9][a-z0-9-]*)_(?=[a-z0-9])[a-z]*/;
const TRUNCATED = /^.{47}_[0-9a-f]{16}$/;
/** A Deployment's pods also have the hash of their template, and a CronJob's their minute. */
const GENERATED_TWICE = new RegExp(`-(?:${RANDOM}{8,10}|\\d{8})-${RANDOM}{5}$`);

/** This many similar ids in one partition stand for about 1,000 removed workloads. */
const MIN_SERIES = 16;

/** `hasPods` tells whether any pod of a Kubernetes namespace is registered. */
export function* readOldFlags(
  entries: readonly string[],
  hasPods: (namespace: string) => boolean,
): Iterable<[id: string, kind: RemovedKind]> {
  const ids: string[] = [];
  for (const entry of entries) {
    const kind = SECTION_ENDS.get(entry);
    if (kind === undefined) ids.push(entry);
    else for (const id of ids.splice(0)) yield [id, kind];
  }
  yield* inferKinds(ids, hasPods);
}

/**
 * A host can be named `shop_db-1` too, so an id is a pod's only if no person would choose it, or if
 * its namespace has pods and it has a random suffix or belongs to a long series.
 */
function inferKinds(
  ids: readonly string[],
  hasPods: (namespace: string) => boolean,
): [id: string, kind: RemovedKind][] {
  const series = Map.groupBy(ids, (id) => POD_ID.exec(id)?.[0] ?? "");
  return ids.map((id) => {
    const [stem = "", namespace] = POD_ID.exec(id) ?? [];
    if (namespace === undefined) return [id, RemovedKind.HOST];
    if (GENERATED_TWICE.test(id) || TRUNCATED.test(id)) return [id, RemovedKind.POD];
    const isLikely = GENERATED.test(id) || (series.get(stem)?.length ?? 0) >= MIN_SERIES;
    return [id, isLikely && hasPods(namespace) ? podKind(id) : RemovedKind.HOST];
  });
}
