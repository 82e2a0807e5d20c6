import { compareBytes } from "@ringwall/byte-order";
import { withoutGrantLabel } from "@ringwall/policy";
import type { Labelled, Labels } from "./fleet-index.ts";
import type { FlowTable } from "./flow-table.ts";
import type { StoredDay } from "./stored-day.ts";

/** Every pod has this label. */
const NAMESPACE_LABEL = "kubernetes.io/namespace";

/** Labels that change with each rollout of a workload, or with each run of a job. */
const REVISION_LABELS: ReadonlySet<string> = new Set([
  "pod-template-hash",
  "pod-template-generation",
  "controller-revision-hash",
  "rollouts-pod-template-hash",
  "controller-uid",
  "job-name",
  "batch.kubernetes.io/controller-uid",
  "batch.kubernetes.io/job-name",
  "batch.kubernetes.io/job-completion-index",
  "app.kubernetes.io/version",
  "helm.sh/chart",
]);

/** True for a label whose value changes with each rollout or each run of a job. */
export function isRevisionLabel(key: string): boolean {
  return REVISION_LABELS.has(key);
}

/** Returns the labels that last: not the one that a grant adds, nor those of a pod's revision. */
export function stableLabels(all: Labels): Labels {
  const labels = withoutGrantLabel(all);
  if (!Object.hasOwn(labels, NAMESPACE_LABEL)) return labels;
  return Object.fromEntries(Object.entries(labels).filter(([key]) => !REVISION_LABELS.has(key)));
}

/** What a guest's replicas add to its own flow data. */
export interface ReplicaHistory {
  /** The replicas whose flows count as this guest's. */
  readonly replicas: readonly string[];
  /** Since when the guest or any replica has been recorded, in Unix seconds. */
  readonly sinceS: number;
}

/**
 * Returns the history of each guest among `workloads`. Pods with the same stable labels are
 * replicas, and that includes deleted ones. A replica that is not itself in `workloads` is assigned
 * to one pod of each revision, because pods with equal labels have equal rules.
 */
export function replicaHistories(
  table: FlowTable,
  workloads: readonly string[],
): ReadonlyMap<string, ReplicaHistory> {
  const guests = new Set(workloads.filter((id) => table.days(id).at(-1)?.run !== undefined));
  const histories = new Map<string, ReplicaHistory>();
  if (guests.size === 0) return histories;
  const groups = new Map<string, string[]>();
  for (const id of table.workloads) {
    const newest = table.days(id).at(-1);
    if (newest?.run === undefined) continue;
    const key = groupKeyOf(newest) ?? id;
    const members = groups.get(key) ?? [];
    members.push(id);
    groups.set(key, members);
  }
  for (const members of groups.values()) {
    const asked = members.filter((id) => guests.has(id)).sort(compareBytes);
    if (asked.length === 0) continue;
    const others = members.filter((id) => !guests.has(id));
    const sinceS = members
      .flatMap((id) => table.days(id))
      .reduce((first, { run }) => Math.min(first, Number(run?.sinceUnixS ?? first)), Infinity);
    const revisions = new Set<string>();
    for (const id of asked) {
      const revision = labelsKey(table.days(id).at(-1)?.labels ?? {});
      histories.set(id, { replicas: revisions.has(revision) ? [] : others, sinceS });
      revisions.add(revision);
    }
  }
  return histories;
}

/** Returns the guests that have flow data since `sinceS` but are no longer registered. */
export function deletedGuests(
  table: FlowTable,
  isRegistered: (workload: string) => boolean,
  sinceS: number,
): readonly Labelled[] {
  return [...table.workloads].flatMap((id) => {
    const newest = table.days(id).at(-1);
    const isWanted = newest?.run !== undefined && newest.lastRunningS >= sinceS;
    if (!isWanted || isRegistered(id)) return [];
    return [{ id, labels: newest.labels, addresses: [], isDeleted: true }];
  });
}

/** Returns one deleted guest from each group of replicas that has no registered member. */
export function deletedGroups(
  table: FlowTable,
  registered: ReadonlySet<string>,
  sinceS: number,
): readonly Labelled[] {
  const keyOf = (id: string) => {
    const newest = table.days(id).at(-1);
    return (newest && groupKeyOf(newest)) ?? id;
  };
  const deleted = deletedGuests(table, (id) => registered.has(id), sinceS);
  const groups = new Map(deleted.map((guest) => [keyOf(guest.id), guest]));
  if (groups.size > 0) for (const id of registered) groups.delete(keyOf(id));
  return [...groups.values()];
}

const groupKeys = new WeakMap<StoredDay, string>();

/** Returns a key that a pod shares with its replicas. Undefined for other guests. */
function groupKeyOf(day: StoredDay): string | undefined {
  if (!Object.hasOwn(day.labels, NAMESPACE_LABEL)) return undefined;
  const key = groupKeys.get(day) ?? labelsKey(stableLabels(day.labels));
  groupKeys.set(day, key);
  return key;
}

function labelsKey(labels: Labels): string {
  return JSON.stringify(Object.entries(labels).sort(([a], [b]) => compareBytes(a, b)));
}
