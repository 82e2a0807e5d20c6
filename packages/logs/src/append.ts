import { type AppendEffect, ask, type Task } from "@ringwall/actor";

/** What to append. */
export interface Write extends Omit<AppendEffect, "kind" | "tag" | "expect" | "write"> {
  readonly headers: Readonly<Record<string, string>>;
  /** Last sequence of the subject, or of all that `filter` finds: then the write is fenced by it. */
  readonly fence?: {
    readonly sequence: number;
    readonly filter?: string;
    /** Id of the write, unique for ever. */
    readonly write: string;
  };
}

/** Appends and returns the sequence; throws EffectFailed, `fence-lost` when someone else wrote. */
export function* append({ fence, ...write }: Write): Task<number> {
  const expected = fence === undefined ? {} : fenced(fence);
  const answer = yield* ask((tag) => ({ kind: "append", tag, ...write, ...expected }));
  if (answer.kind !== "appended") throw new TypeError(`append was answered by ${answer.kind}`);
  return answer.sequence;
}

function fenced({ write, ...expect }: NonNullable<Write["fence"]>) {
  return { expect, write };
}
