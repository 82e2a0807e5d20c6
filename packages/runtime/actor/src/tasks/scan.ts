import type { StoredRecord } from "../message.ts";
import type { Context, FollowOptions } from "./context.ts";
import { EffectFailed } from "./effect-failed.ts";
import { type Task, waitForSignal } from "./task.ts";

/** A scan times out if no record arrives for this long. */
const IDLE_TIMEOUT_MS = 30_000;
/** A timeout that is noticed this late does not count: the process was stalled, and read nothing. */
const STALL_MS = 1000;

/**
 * Reads a stream's current contents once, stopping early if `record` returns true. Returns the
 * sequence that was reached. Throws EffectFailed.
 */
export function* scan(
  context: Context,
  what: FollowOptions,
  record: (record: StoredRecord) => unknown,
): Task<number> {
  const signal = context.newSignal();
  const seen: { records: number; end?: number | EffectFailed } = { records: 0 };
  const ended = (end: number | EffectFailed) => {
    seen.end = end;
    context.signal(signal);
  };
  const end = context.follow(what, {
    record: (each) => {
      seen.records += 1;
      if (seen.end === undefined && record(each) === true) ended(each.sequence);
    },
    caughtUp: ended,
    lost: () =>
      ended(
        new EffectFailed("follow", "unavailable", `${what.stream} was recreated or rolled back`),
      ),
    refused: (detail) => ended(new EffectFailed("follow", "denied", detail)),
  });
  try {
    while (seen.end === undefined) {
      const { records } = seen;
      const dueMs = context.moment().monotonicMs + IDLE_TIMEOUT_MS;
      const isIdle = !(yield* waitForSignal(signal, IDLE_TIMEOUT_MS)) && seen.records === records;
      if (isIdle && context.moment().monotonicMs - dueMs < STALL_MS) {
        throw new EffectFailed("follow", "timeout", `${what.stream} sent no records`);
      }
    }
  } finally {
    end();
  }
  if (seen.end instanceof EffectFailed) throw seen.end;
  return seen.end;
}
