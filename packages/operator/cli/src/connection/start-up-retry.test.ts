import { OperatorError } from "@ringwall/basics";
import { afterEach, expect, it, vi } from "vitest";
import { createStartUpRetry } from "./start-up-retry.ts";

const TIMEOUT = new OperatorError("transport", "no answer");

afterEach(() => void vi.restoreAllMocks());

/** Returns a retry function, and a step that takes `stepMs` and fails with each error in turn. */
function setUp(errors: readonly Error[], stepMs: number, timeoutMs?: number) {
  let nowMs = 0;
  vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  const lines: string[] = [];
  const stop = new AbortController();
  const report = (text: string) => void lines.push(text);
  const retry = createStartUpRetry({ signal: stop.signal, report, timeoutMs });
  const left = [...errors];
  const step = async () => {
    nowMs += stepMs;
    const error = left.shift();
    if (error !== undefined) throw error;
    return "done";
  };
  return { run: () => retry("the registrar", step), lines, left, stop };
}

it("a start-up step is retried for hours, with a report of what it waits for", async () => {
  const { run, lines } = setUp([TIMEOUT, TIMEOUT, TIMEOUT], 3_600_000);
  expect(await run()).toBe("done");
  expect(lines).toEqual(Array(3).fill("waiting for the registrar: no answer"));
});

it("a short wait is not reported", async () => {
  const { run, lines } = setUp([TIMEOUT, TIMEOUT], 100);
  expect(await run()).toBe("done");
  expect(lines).toEqual([]);
});

it.each(["invalid", "refused", "denied"] as const)("the error %s is final", async (code) => {
  const refusal = new OperatorError(code, "no");
  await expect(setUp([TIMEOUT, refusal], 100).run()).rejects.toBe(refusal);
});

it("a time limit ends the retries with the last error", async () => {
  const { run, left } = setUp([TIMEOUT, TIMEOUT, TIMEOUT], 5_000, 8_000);
  await expect(run()).rejects.toBe(TIMEOUT);
  expect(left).toHaveLength(1);
});

it("an interruption ends the retries", async () => {
  const { run, stop } = setUp([TIMEOUT], 100);
  const running = run();
  stop.abort();
  await expect(running).rejects.toMatchObject({ code: "interrupted" });
});
