import { systemClock } from "@ringwall/actor";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { FIRST_RETRY_MS, LONGEST_RETRY_MS, RetryScheduler } from "./retry-scheduler.ts";

const HOUR_MS = 3_600_000;

/** An operation whose retries fail while `fault` is set. */
class Operation {
  pending: string | undefined;
  fault: (() => string) | undefined;
  retries = 0;

  async retry(): Promise<void> {
    this.retries += 1;
    this.pending = this.fault?.();
  }
}

function start(...operations: Operation[]) {
  const scheduler = new RetryScheduler({ clock: systemClock, operations, run: (retry) => retry() });
  const fail = (operation: Operation, fault = () => "no memory") => {
    operation.fault = fault;
    operation.pending = fault();
    scheduler.review();
  };
  return { scheduler, fail };
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it("retries a failure within a second, and stops once it has succeeded", async () => {
  const [reset, other] = [new Operation(), new Operation()];
  start(reset, other).fail(reset);
  reset.fault = undefined;
  await vi.advanceTimersByTimeAsync(999);
  expect([reset.retries, other.retries, vi.getTimerCount()]).toEqual([1, 0, 0]);
});

it("backs off from a lasting failure, whatever its text and however often it is reviewed", async () => {
  const reset = new Operation();
  const { scheduler, fail } = start(reset);
  fail(reset, () => `attempt ${reset.retries} has failed`);
  for (let ms = 0; ms < HOUR_MS; ms += 10_000) {
    await vi.advanceTimersByTimeAsync(10_000);
    scheduler.review();
  }
  expect(reset.retries - HOUR_MS / LONGEST_RETRY_MS).toBeGreaterThan(0);
  expect(reset.retries - HOUR_MS / LONGEST_RETRY_MS).toBeLessThan(20);
});

it("retries a new failure early, beside or after a lasting one", async () => {
  const [reset, lease] = [new Operation(), new Operation()];
  const { fail } = start(reset, lease);
  fail(reset);
  await vi.advanceTimersByTimeAsync(HOUR_MS);
  reset.retries = 0;
  fail(lease);
  await vi.advanceTimersByTimeAsync(FIRST_RETRY_MS);
  expect([reset.retries, lease.retries]).toEqual([0, 1]);
  fail(reset, () => "another socket is silent");
  await vi.advanceTimersByTimeAsync(FIRST_RETRY_MS);
  expect(reset.retries).toBe(1);
});

it("drops a retry whose work an install has done, and all retries when it stops", async () => {
  const [reset, lease] = [new Operation(), new Operation()];
  const { scheduler, fail } = start(reset, lease);
  fail(reset);
  reset.pending = undefined;
  fail(lease);
  expect(vi.getTimerCount()).toBe(1);
  scheduler.stop();
  await vi.advanceTimersByTimeAsync(HOUR_MS);
  expect([reset.retries, lease.retries]).toEqual([0, 0]);
});
