import { isLaterCommit } from "@ringwall/streams";
import {
  type CommitPlace,
  type PartitionOwner,
  RemovedKind,
  type WorkloadRecord,
} from "@ringwall/wire";
import type { EnforcedFlag } from "../reports/report.ts";
import { readOldFlags } from "./old-flags.ts";
import { removedKind } from "./removed-kinds.ts";

/** Maximum flags per partition. Every removal rewrites them all, and few pods ever return. */
const HOSTS_MAX = 512;
const PODS_MAX = 16;

const { HOST, NUMBERED_POD, POD } = RemovedKind;

type StoredFlags = Pick<
  PartitionOwner,
  "enforcedRemoved" | "enforcedRemovedAt" | "enforcedRemovedKinds"
>;

interface Flag {
  readonly kind: RemovedKind;
  /** The commit at which the workload was last enforced. */
  readonly at: CommitPlace | undefined;
}

/** The enforced flags of one partition's removed workloads. Pods never displace other workloads. */
export class RemovedFlags {
  readonly #hasPods: (namespace: string) => boolean;
  /** By id. The flags of each kind are ordered from oldest to newest. */
  #flags = new Map<string, Flag>();

  /** `hasPods` tells whether any pod of a Kubernetes namespace is registered. */
  constructor(hasPods: (namespace: string) => boolean) {
    this.#hasPods = hasPods;
  }

  get(id: string): EnforcedFlag | undefined {
    const flag = this.#flags.get(id);
    return flag && { enforced: true, ...(flag.at && { enforcedAt: flag.at }) };
  }

  /** Makes a workload's flag the newest. Returns true if the flag is new or has changed. */
  add(record: WorkloadRecord): boolean {
    const known = this.#flags.get(record.id);
    const flag = combine(known, { kind: removedKind(record), at: record.enforcedAt });
    this.#flags.delete(record.id);
    this.#flags.set(record.id, flag);
    return known?.kind !== flag.kind || known.at !== flag.at;
  }

  delete(id: string): void {
    this.#flags.delete(id);
  }

  /** Merges in stored flags. */
  merge(stored: StoredFlags): void {
    // A pod that only this instance knows was probably dropped since, so it counts as the oldest.
    const merged = new Map([...this.#flags].filter(([, { kind }]) => kind !== HOST));
    const commits = new Map(Object.entries(stored.enforcedRemovedAt));
    for (const [id, kind] of this.#decode(stored)) {
      merged.delete(id);
      merged.set(id, combine(this.#flags.get(id), { kind, at: commits.get(id) }));
    }
    for (const [id, flag] of this.#flags) if (!merged.has(id)) merged.set(id, flag);
    this.#flags = merged;
  }

  /** Drops the oldest flags over the limits, and those of numbered pods only after other pods'. */
  trim(): void {
    // The newest pod always stays, because its removal waits until its flag is stored.
    const [newest] = [...this.#flags].findLast(([, { kind }]) => kind !== HOST) ?? [];
    const pods = [...this.#ids(POD), ...this.#ids(NUMBERED_POD)].filter((id) => id !== newest);
    const excess = [...pods.slice(0, -(PODS_MAX - 1)), ...this.#ids(HOST).slice(0, -HOSTS_MAX)];
    for (const id of excess) this.#flags.delete(id);
  }

  /** Returns the fields of the OWNER key. */
  encode(): StoredFlags {
    return {
      enforcedRemoved: [...this.#flags.keys()],
      enforcedRemovedKinds: Array.from(this.#flags.values(), ({ kind }) => kind),
      enforcedRemovedAt: Object.fromEntries(
        [...this.#flags].flatMap(([id, { at }]) => (at ? [[id, at]] : [])),
      ),
    };
  }

  #ids(kind: RemovedKind): string[] {
    return [...this.#flags].filter(([, flag]) => flag.kind === kind).map(([id]) => id);
  }

  #decode(stored: StoredFlags): Iterable<[id: string, kind: RemovedKind]> {
    const { enforcedRemoved: ids, enforcedRemovedKinds: kinds } = stored;
    if (kinds.length === 0) return readOldFlags(ids, this.#hasPods);
    return ids.map((id, at) => [id, kinds[at] || HOST]);
  }
}

/** The later commit wins. A host's flag stays one, even if a pod has used its id since. */
function combine(known: Flag | undefined, next: Flag): Flag {
  if (known === undefined) return next;
  return {
    kind: known.kind === HOST ? HOST : next.kind,
    at: isLaterCommit(next.at, known.at) ? next.at : known.at,
  };
}
