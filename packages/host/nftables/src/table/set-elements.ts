import { firstIndex } from "@ringwall/basics";
import { memoize } from "@ringwall/wire";
import { type ListDifference, listDifference } from "./list-difference.ts";

/** Initial number of elements in a run (chunk). A run is split when it reaches twice this size. */
const CHUNK_SIZE = 256;

type Chunk = readonly string[];

const formatChunk = memoize((run: Chunk) => run.join(", "));

/**
 * The elements of an nftables set, as an immutable list with structural sharing. Elements are
 * stored in chunks called runs. Adding one element copies one run and shares the rest, so updating,
 * diffing and serializing cost only the length of that run.
 */
export class SetElements implements Iterable<string> {
  readonly length: number;
  /** No run is empty. */
  readonly #chunks: readonly Chunk[];

  private constructor(runs: readonly Chunk[]) {
    this.#chunks = runs;
    this.length = runs.reduce((sum, { length }) => sum + length, 0);
  }

  /** Creates a list from distinct strings, keeping their order. */
  static of(texts: readonly string[]): SetElements {
    const runs: Chunk[] = [];
    for (let at = 0; at < texts.length; at += CHUNK_SIZE)
      runs.push(texts.slice(at, at + CHUNK_SIZE));
    return new SetElements(runs);
  }

  *[Symbol.iterator](): Iterator<string> {
    for (const run of this.#chunks) yield* run;
  }

  /**
   * Returns a copy without `gone` (absent ones are ignored) and with `come`. The elements must be
   * sorted as strings.
   */
  withChanges(gone: readonly string[], come: readonly string[]): SetElements {
    if (gone.length + come.length === 0) return this;
    const runs = [...this.#chunks];
    const edit = (text: string, change: (run: Chunk, at: number) => Chunk) => {
      const index = Math.max(0, firstIndex(runs, ([first = ""]) => first > text) - 1);
      const before = runs[index] ?? [];
      const at = firstIndex(before, (each) => each >= text);
      const run = change(before, at);
      const parts =
        run.length < 2 * CHUNK_SIZE ? [run] : [run.slice(0, CHUNK_SIZE), run.slice(CHUNK_SIZE)];
      runs.splice(index, 1, ...parts.filter(({ length }) => length > 0));
    };
    for (const text of come) edit(text, (run, at) => run.toSpliced(at, 0, text));
    for (const text of gone) edit(text, (run, at) => run.toSpliced(at, run[at] === text ? 1 : 0));
    return new SetElements(runs);
  }

  /** Returns the elements removed and added since `before`. */
  diffSince(before: SetElements): ListDifference {
    const [old, fresh] = [before.#chunks, this.#chunks];
    const most = Math.min(old.length, fresh.length);
    let head = 0;
    while (head < most && old[head] === fresh[head]) head += 1;
    let tail = 0;
    while (tail < most - head && old.at(-1 - tail) === fresh.at(-1 - tail)) tail += 1;
    const between = (runs: readonly Chunk[]) => runs.slice(head, runs.length - tail);
    const own = (runs: readonly Chunk[], others: ReadonlySet<Chunk>) =>
      ([] as string[]).concat(...between(runs).filter((run) => !others.has(run)));
    return listDifference(own(old, new Set(between(fresh))), own(fresh, new Set(between(old))));
  }

  /** Joins the first `limit` elements with commas. */
  format(limit = Number.POSITIVE_INFINITY): string {
    if (this.length <= limit) return this.#chunks.map(formatChunk).join(", ");
    const first: string[] = [];
    for (const text of this) {
      if (first.length === limit) break;
      first.push(text);
    }
    return first.join(", ");
  }
}
