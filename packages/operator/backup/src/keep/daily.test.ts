import { OperatorError } from "@ringwall/basics";
import { afterEach, expect, it, vi } from "vitest";
import { repeatDaily } from "./daily.ts";

const HOUR_MS = 3_600_000;

afterEach(() => void vi.useRealTimers());

/** Runs for three days on a fake clock. Returns the hours of the successes, and the reported failures. */
async function runDays(fails: (nowMs: number) => boolean): Promise<[number[], string[]]> {
  vi.setSystemTime(0);
  const abort = new AbortController();
  const [hours, failures]: [number[], string[]] = [[], []];
  const work = async () => {
    if (fails(Date.now())) throw new OperatorError("refused", "no data");
    hours.push(Math.floor(Date.now() / HOUR_MS));
  };
  await repeatDaily(work, {
    signal: abort.signal,
    onFailure: ({ message }) => failures.push(message),
    async pause(ms) {
      vi.setSystemTime(Date.now() + ms);
      if (Date.now() >= 72 * HOUR_MS) abort.abort();
    },
  });
  return [hours, failures];
}

it("runs at once, and then every 24 hours", async () => {
  expect(await runDays(() => false)).toEqual([[0, 24, 48], []]);
});

it("tries again within the hour, and reports a lasting failure once", async () => {
  expect(await runDays((nowMs) => nowMs < 30 * HOUR_MS)).toEqual([[30, 54], ["no data"]]);
});
