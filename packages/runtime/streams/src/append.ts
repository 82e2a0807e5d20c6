import { type AppendEffect, ask, type Task } from "@ringwall/actor";

/** A record to append to a stream. */
export interface Write extends Omit<AppendEffect, "kind" | "tag" | "expect" | "write"> {
  readonly headers: Readonly<Record<string, string>>;
  /**
   * Makes the append a compare-and-set: it succeeds only if `sequence` is still the last sequence
   * of the subject, or of all subjects that match `filter`.
   */
  readonly fence?: {
    readonly sequence: number;
    readonly filter?: string;
    /** Id of the write. Must never be reused. */
    readonly write: string;
  };
}

/**
 * Appends a record and returns its sequence. Throws EffectFailed, with the code `fence-lost` if
 * another writer appended first.
 */
export function* append({ fence, ...write }: Write): Task<number> {
  const expected = fence === undefined ? {} : fenced(fence);
  const answer = yield* ask((tag) => ({ kind: "append", tag, ...write, ...expected }));
  if (answer.kind !== "appended") throw new TypeError(`append was answered by ${answer.kind}`);
  return answer.sequence;
}

function fenced({ write, ...expect }: NonNullable<Write["fence"]>) {
  return { expect, write };
}
