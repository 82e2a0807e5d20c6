import { expect, it } from "vitest";
import { SyncProgress, type SyncSample } from "./sync-progress.ts";

const EMPTY = Number.POSITIVE_INFINITY;

/** Takes a sample each second, and returns "+" for each that follows the cluster. */
function follow(seconds: number, sample: (nowMs: number) => Partial<SyncSample>): string {
  const progress = new SyncProgress();
  const idle = { isReading: true, untranslatedSinceMs: EMPTY, unwrittenSinceMs: EMPTY };
  return Array.from({ length: seconds }, (_, at) => at * 1000)
    .map((nowMs) => (progress.update({ ...idle, nowMs, ...sample(nowMs) }) ? "+" : "-"))
    .join("");
}

it("a list counts as written only once it has passed both queues", () => {
  const sample = (nowMs: number) =>
    nowMs < 3000 ? { untranslatedSinceMs: 0 } : nowMs < 6000 ? { unwrittenSinceMs: 2500 } : {};
  expect(follow(8, sample)).toBe("------++");
});

it("a watch that resumes gets a second to deliver what it has missed", () => {
  expect(follow(6, (nowMs) => ({ isReading: nowMs !== 2000 }))).toBe("-+--++");
});

it("queues that are never empty still follow the cluster", () => {
  const sample = (nowMs: number) => ({
    untranslatedSinceMs: nowMs - 50,
    unwrittenSinceMs: nowMs - 300,
  });
  expect(follow(15, sample)).toBe(`--${"+".repeat(13)}`);
});

it("one write that stays unanswered ends the following", () => {
  const sample = (nowMs: number) => (nowMs < 2000 ? {} : { unwrittenSinceMs: 1500 });
  expect(follow(14, sample)).toBe(`-${"+".repeat(11)}--`);
});
