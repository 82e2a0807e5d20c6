import { readAt, type Task } from "@ringwall/actor";
import { WIDE_SETS_ID } from "@ringwall/rendered";
import { isBelow, wideSetsOf } from "@ringwall/streams";
import type { KeeperLogs } from "../../context.ts";
import { type PastVersion, pastVersion } from "./past-version.ts";

/** A new version of a workload, or new wide sets beside the version that it had. */
export interface PastChange extends PastVersion {
  /** The digests of the lists of wide sets before and after the change; empty if there were none. */
  readonly fromWideSets: string;
  readonly wideSets: string;
}

/**
 * Returns a workload's last `most` versions that are still in the log, and the changes of the wide sets
 * since the first of them, newest first. Those need not concern the workload. Throws EffectFailed.
 */
export function* readTimeline(
  versions: KeeperLogs["versions"],
  workload: string,
  most: number,
): Task<PastChange[]> {
  const own = yield* readVersions(versions, workload, most);
  const hasWideSets = workload !== WIDE_SETS_ID && own.some(({ inputs }) => inputs?.wideSets);
  const lists = hasWideSets ? yield* readVersions(versions, WIDE_SETS_ID, Infinity) : [];
  const changes: PastChange[] = [];
  // In a former partition, only their inputs order the versions and the lists.
  for (const past of own) {
    const earlier = takeWhile(lists, ({ inputs }) => isBelow(inputs, past.inputs));
    for (const list of earlier) addList(changes, list);
    const [sameRender] = takeWhile(lists, ({ inputs }) => !isBelow(past.inputs, inputs));
    const wideSets = wideSetsOf(past.inputs);
    const known = changes.at(-1)?.wideSets ?? sameRender?.fromDigest ?? earlier.at(-1)?.digest;
    changes.push({ ...past, fromWideSets: known ?? wideSets, wideSets });
  }
  for (const list of lists) addList(changes, list);
  return changes.reverse();
}

function addList(changes: PastChange[], { digest, inputs, timeUnixMs }: PastVersion): void {
  const last = changes.at(-1);
  if (last === undefined || last.digest === "") return;
  const unchanged = { fromVersion: last.version, fromDigest: last.digest };
  const lists = { fromWideSets: last.wideSets, wideSets: digest };
  changes.push({ ...last, ...unchanged, ...lists, inputs, timeUnixMs });
}

/** Returns the versions oldest first. */
function* readVersions(
  versions: KeeperLogs["versions"],
  workload: string,
  most: number,
): Task<PastVersion[]> {
  const { history } = versions;
  const found: PastVersion[] = [];
  for (const sequence of history.newestFirst(workload).slice(0, most)) {
    const record = yield* readAt("VERSIONS", sequence);
    const past = record === undefined ? undefined : pastVersion(record, workload);
    if (past === undefined) break;
    found.push(past);
  }
  return found.reverse();
}

/** Removes and returns the leading items that are wanted. */
function takeWhile<Item>(items: Item[], isWanted: (item: Item) => boolean): Item[] {
  const end = items.findIndex((item) => !isWanted(item));
  return items.splice(0, end < 0 ? items.length : end);
}
