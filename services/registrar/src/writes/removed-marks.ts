import { isLaterCommit } from "@ringwall/streams";
import type { CommitPlace, PartitionOwner, WorkloadRecord } from "@ringwall/wire";
import type { EnforcedMark } from "../reports/report.ts";
import { inferKinds, mayBePod, type RemovedKind, removedKind } from "./removed-kinds.ts";

/** Maximum marks per partition. Every removal rewrites them all, and few pods ever return. */
const HOSTS_MAX = 512;
const PODS_MAX = 16;

/**
 * `enforced_removed` has a section for each kind, which ends with one of these entries. No workload
 * id has capitals. Releases before 0.4.0 drop unknown fields, but keep these entries in place, and
 * add their own ids after them.
 */
const SECTION_ENDS: ReadonlyMap<string, RemovedKind> = new Map([
  ["END-PODS", "pod"],
  ["END-NUMBERED-PODS", "numbered-pod"],
  ["END-HOSTS", "host"],
]);

type StoredMarks = Pick<PartitionOwner, "enforcedRemoved" | "enforcedRemovedAt">;

interface Mark {
  readonly kind: RemovedKind;
  /** The commit at which the workload was last enforced. */
  readonly at: CommitPlace | undefined;
}

/** The enforced marks of one partition's removed workloads. Pods never displace other workloads. */
export class RemovedMarks {
  readonly #hasPods: (namespace: string) => boolean;
  /** By id. The marks of each kind are ordered from oldest to newest. */
  #marks = new Map<string, Mark>();

  /** `hasPods` tells whether any pod of a Kubernetes namespace is registered. */
  constructor(hasPods: (namespace: string) => boolean) {
    this.#hasPods = hasPods;
  }

  get(id: string): EnforcedMark | undefined {
    const mark = this.#marks.get(id);
    return mark && { enforced: true, ...(mark.at && { enforcedAt: mark.at }) };
  }

  /** Makes a workload's mark the newest. Returns true if the mark is new or has changed. */
  add(record: WorkloadRecord): boolean {
    const known = this.#marks.get(record.id);
    const mark = combine(known, { kind: removedKind(record), at: record.enforcedAt });
    this.#marks.delete(record.id);
    this.#marks.set(record.id, mark);
    return known?.kind !== mark.kind || known.at !== mark.at;
  }

  delete(id: string): void {
    this.#marks.delete(id);
  }

  /** Merges in stored marks. */
  merge(stored: StoredMarks): void {
    // A pod that only this instance knows was probably dropped since, so it counts as the oldest.
    const merged = new Map([...this.#marks].filter(([, { kind }]) => kind !== "host"));
    const commits = new Map(Object.entries(stored.enforcedRemovedAt));
    for (const [id, kind] of this.#readSections(stored.enforcedRemoved)) {
      merged.delete(id);
      merged.set(id, combine(this.#marks.get(id), { kind, at: commits.get(id) }));
    }
    for (const [id, mark] of this.#marks) if (!merged.has(id)) merged.set(id, mark);
    this.#marks = merged;
  }

  /** Drops the oldest marks over the limits, and those of numbered pods only after other pods'. */
  trim(): void {
    // The newest pod always stays, because its removal waits until its mark is stored.
    const [newest] = [...this.#marks].findLast(([, { kind }]) => kind !== "host") ?? [];
    const pods = [...this.#ids("pod"), ...this.#ids("numbered-pod")].filter((id) => id !== newest);
    const excess = [...pods.slice(0, -(PODS_MAX - 1)), ...this.#ids("host").slice(0, -HOSTS_MAX)];
    for (const id of excess) this.#marks.delete(id);
  }

  /** Returns the fields of the OWNER key. */
  encode(): StoredMarks {
    return {
      enforcedRemoved: [...SECTION_ENDS].flatMap(([end, kind]) => {
        const ids = this.#ids(kind);
        const needsEnd = kind === "host" ? ids.some(mayBePod) : ids.length > 0;
        return needsEnd ? [...ids, end] : ids;
      }),
      enforcedRemovedAt: Object.fromEntries(
        [...this.#marks].flatMap(([id, { at }]) => (at ? [[id, at]] : [])),
      ),
    };
  }

  #ids(kind: RemovedKind): string[] {
    return [...this.#marks].filter(([, mark]) => mark.kind === kind).map(([id]) => id);
  }

  *#readSections(entries: readonly string[]): Iterable<[id: string, kind: RemovedKind]> {
    const ids: string[] = [];
    for (const entry of entries) {
      const kind = SECTION_ENDS.get(entry);
      if (kind === undefined) ids.push(entry);
      else for (const id of ids.splice(0)) yield [id, kind];
    }
    yield* inferKinds(ids, this.#hasPods);
  }
}

/** The later commit wins. A host's mark stays one, even if a pod has used its id since. */
function combine(known: Mark | undefined, next: Mark): Mark {
  if (known === undefined) return next;
  return {
    kind: known.kind === "host" ? "host" : next.kind,
    at: isLaterCommit(next.at, known.at) ? next.at : known.at,
  };
}
