import type { ChangesAnswer, CommitRow, EventRow, VersionRow } from "../../shared/changes.ts";

/** More events of one kind between two commits become one row, so that they bury nothing. */
const MAX_UNFOLDED_EVENTS = 3;

type Events = [EventRow, ...EventRow[]];

/** One row of the Changes screen. */
export type TimelineRow = { readonly key: string } & (
  | { readonly kind: "commit"; readonly commit: CommitRow }
  | { readonly kind: "version"; readonly version: VersionRow }
  | { readonly kind: "events"; readonly events: Events }
);

/** Merges events into the commits or versions by time, newest first. Each list keeps its order. */
export function timeline(
  { commits, versions }: Pick<ChangesAnswer, "commits" | "versions">,
  events: readonly EventRow[],
): TimelineRow[] {
  const rows: TimelineRow[] = [];
  let next = 0;
  const addEventsAfter = (unixMs: number): void => {
    const first = next;
    while ((events[next]?.timeUnixMs ?? -1) > unixMs) next += 1;
    for (const group of fold(events.slice(first, next))) {
      const { verb, target, timeUnixMs } = group.at(-1) ?? group[0];
      rows.push({ kind: "events", key: `${verb} ${target} ${timeUnixMs}`, events: group });
    }
  };
  for (const commit of commits) {
    addEventsAfter(commit.timeUnixMs);
    rows.push({ kind: "commit", key: commit.id, commit });
  }
  for (const version of versions) {
    addEventsAfter(version.timeUnixMs);
    rows.push({ kind: "version", key: `${version.version} ${version.timeUnixMs}`, version });
  }
  addEventsAfter(0);
  return rows;
}

/** Groups by verb, because hosts that come and go alternate between joins and removals. */
function fold(events: readonly EventRow[]): Events[] {
  const byVerb = new Map<string, Events>();
  for (const event of events) {
    const group = byVerb.get(event.verb);
    if (group === undefined) byVerb.set(event.verb, [event]);
    else group.push(event);
  }
  return events.flatMap((event): Events[] => {
    const group = byVerb.get(event.verb);
    if (group === undefined || group.length <= MAX_UNFOLDED_EVENTS) return [[event]];
    return group[0] === event ? [group] : [];
  });
}
