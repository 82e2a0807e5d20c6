import { firstIndex } from "@ringwall/streams";
import { type ListDifference, listDifference } from "./list-difference.ts";
import { madeOnce } from "./made-once.ts";

/** Initial number of elements in a run (chunk). A run is split when it reaches twice this size. */
const RUN = 256;

type Run = readonly string[];

const textOf = madeOnce((run: Run) => run.join(", "));

/**
 * The elements of an nftables set, as an immutable list with structural sharing. Elements are
 * stored in chunks called runs. Adding one element copies one run and shares the rest, so updating,
 * diffing and serializing cost only the length of that run.
 */
export class Members implements Iterable<string> {
  readonly length: number;
  /** No run is empty. */
  readonly #runs: readonly Run[];

  private constructor(runs: readonly Run[]) {
    this.#runs = runs;
    this.length = runs.reduce((sum, { length }) => sum + length, 0);
  }

  /** Creates a list from distinct strings, keeping their order. */
  static of(texts: readonly string[]): Members {
    const runs: Run[] = [];
    for (let at = 0; at < texts.length; at += RUN) runs.push(texts.slice(at, at + RUN));
    return new Members(runs);
  }

  *[Symbol.iterator](): Iterator<string> {
    for (const run of this.#runs) yield* run;
  }

  /**
   * Returns a copy without `gone` (absent ones are ignored) and with `come`. The elements must be
   * sorted as strings.
   */
  changed(gone: readonly string[], come: readonly string[]): Members {
    if (gone.length + come.length === 0) return this;
    const runs = [...this.#runs];
    const edit = (text: string, change: (run: Run, at: number) => Run) => {
      const index = Math.max(0, firstIndex(runs, ([first = ""]) => first > text) - 1);
      const before = runs[index] ?? [];
      const at = firstIndex(before, (each) => each >= text);
      const run = change(before, at);
      const parts = run.length < 2 * RUN ? [run] : [run.slice(0, RUN), run.slice(RUN)];
      runs.splice(index, 1, ...parts.filter(({ length }) => length > 0));
    };
    for (const text of come) edit(text, (run, at) => run.toSpliced(at, 0, text));
    for (const text of gone) edit(text, (run, at) => run.toSpliced(at, run[at] === text ? 1 : 0));
    return new Members(runs);
  }

  /** Returns the elements removed and added since `before`. */
  since(before: Members): ListDifference {
    const [old, fresh] = [before.#runs, this.#runs];
    const most = Math.min(old.length, fresh.length);
    let head = 0;
    while (head < most && old[head] === fresh[head]) head += 1;
    let tail = 0;
    while (tail < most - head && old.at(-1 - tail) === fresh.at(-1 - tail)) tail += 1;
    const between = (runs: readonly Run[]) => runs.slice(head, runs.length - tail);
    const own = (runs: readonly Run[], others: ReadonlySet<Run>) =>
      ([] as string[]).concat(...between(runs).filter((run) => !others.has(run)));
    return listDifference(own(old, new Set(between(fresh))), own(fresh, new Set(between(old))));
  }

  /** Joins the first `limit` elements with commas. */
  text(limit = Number.POSITIVE_INFINITY): string {
    if (this.length <= limit) return this.#runs.map(textOf).join(", ");
    const first: string[] = [];
    for (const text of this) {
      if (first.length === limit) break;
      first.push(text);
    }
    return first.join(", ");
  }
}
