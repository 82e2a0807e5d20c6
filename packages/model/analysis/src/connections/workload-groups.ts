import { compareBytes } from "@ringwall/byte-order";

/** The workloads that share one value of a label. */
export interface WorkloadGroup {
  /** The label value. Undefined for workloads without the label, and for the overflow group. */
  readonly value: string | undefined;
  /** True for the overflow group, which merges the groups beyond the limit. */
  readonly isRest: boolean;
  /** Number of merged groups: 1, except for the overflow group. */
  readonly groups: number;
  /** Indexes of the group's workloads. */
  readonly members: readonly number[];
}

/**
 * Groups workloads by the value of a label, in byte order, with unlabelled workloads last. If there
 * are more than `most` groups, one overflow group holds the rest. Those that `findConnected` marks are kept
 * first, and then the largest.
 */
export function groupWorkloads(
  members: readonly number[],
  labelOf: (at: number) => string | undefined,
  most: number,
  findConnected?: (groups: readonly (readonly number[])[]) => readonly boolean[],
): readonly WorkloadGroup[] {
  const groups = Array.from(Map.groupBy(members, labelOf), ([value, each]) => ({
    value,
    members: each,
  }));
  const byName = (a: { value: string | undefined }, b: { value: string | undefined }) =>
    Number(a.value === undefined) - Number(b.value === undefined) ||
    compareBytes(a.value ?? "", b.value ?? "");
  const marks = groups.length > most ? findConnected?.(groups.map((each) => each.members)) : [];
  const connected = new Set(groups.filter((_, at) => marks?.[at]));
  const sorted = groups.toSorted(
    (a, b) =>
      Number(connected.has(b)) - Number(connected.has(a)) ||
      b.members.length - a.members.length ||
      byName(a, b),
  );
  const rest = sorted.splice(groups.length > most ? most - 1 : most);
  const named = sorted
    .sort(byName)
    .map((group): WorkloadGroup => ({ ...group, isRest: false, groups: 1 }));
  if (rest.length === 0) return named;
  const left = rest.flatMap((group) => group.members);
  return [...named, { value: undefined, isRest: true, groups: rest.length, members: left }];
}
