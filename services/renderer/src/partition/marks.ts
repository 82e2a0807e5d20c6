import type { Task } from "@ringwall/actor";
import { askService } from "@ringwall/bus";
import type { Names, PlaceInCommits } from "@ringwall/logs";
import type { Head } from "@ringwall/render";
import type { CommitPlace } from "@ringwall/wire";
import type { RegistryFeed } from "../registry/registry-feed.ts";

/** Workloads named in one request. */
const PER_REQUEST = 2_000;

interface Wanted {
  readonly marks: Set<string>;
  /** With the commit that ended each mark. */
  readonly clears: Map<string, CommitPlace>;
}

/**
 * Marks that the registry does not have yet: `enforced` of a workload whose body is enforced, which
 * must be there before that body goes out, and its end after a commit that weakened the workload. The
 * mark is what keeps a workload enforced whatever else gets lost.
 */
export class Marks {
  readonly #wanted = new Map<number, Wanted>();

  /**
   * Holds a workload's head against what the registry says; either may be gone. True if that changed
   * what is wanted.
   */
  review(partition: number, id: string, head: Head | undefined, registry: RegistryFeed): boolean {
    const { marks, clears } = this.#of(partition);
    const isMissing = head?.mode === "enforced" && registry.get(id)?.enforced === false;
    const end = isMissing ? undefined : registry.endOfMark(id);
    const isSame = marks.has(id) === isMissing && clears.get(id) === end;
    if (isMissing) {
      marks.add(id);
    } else {
      marks.delete(id);
    }
    if (end === undefined) {
      clears.delete(id);
    } else {
      clears.set(id, end);
    }
    return !isSame;
  }

  /** True if any mark of a partition has to be set or cleared. */
  isWanted(partition: number): boolean {
    const { marks, clears } = this.#of(partition);
    return marks.size + clears.size > 0;
  }

  /** Workloads of a partition that have to be marked before anything of it goes out. */
  marks(partition: number): readonly string[] {
    return [...this.#of(partition).marks].slice(0, PER_REQUEST);
  }

  /** Workloads of a partition whose mark has to go, by one commit; undefined if there are none. */
  clears(partition: number): Pick<MarkOrder, "workloads" | "at"> | undefined {
    const clears = [...this.#of(partition).clears];
    const at = clears[0]?.[1];
    const workloads = clears.filter(([, commit]) => commit === at).map(([id]) => id);
    return at === undefined ? undefined : { workloads: workloads.slice(0, PER_REQUEST), at };
  }

  #of(partition: number): Wanted {
    let wanted = this.#wanted.get(partition);
    if (wanted === undefined) {
      wanted = { marks: new Set(), clears: new Map() };
      this.#wanted.set(partition, wanted);
    }
    return wanted;
  }
}

/** Marks to set or clear. */
export interface MarkOrder {
  readonly workloads: readonly string[];
  readonly enforced: boolean;
  /** The commit that says so. */
  readonly at: PlaceInCommits;
  /** Trace of what needs them. */
  readonly trace: string | undefined;
}

/** Has the partition's registrar set or clear marks; an error text, or undefined when stored. */
export function* requestMarks(
  names: Names,
  partition: number,
  { workloads, enforced, at: { generation, configSequence }, trace }: MarkOrder,
): Task<string | undefined> {
  const at = { generation, configSequence };
  const order = { workloads: [...workloads], enforced, at };
  const { error } = yield* askService(names, "workload.enforced", order, { partition, trace });
  return error === undefined ? undefined : `${error.code}: ${error.message}`;
}
