import { expect, it, onTestFinished, vi } from "vitest";
import { listCached } from "./listing-cache.ts";
import { watchNetwork } from "./network-monitor.ts";

it("reports once that the socket cannot be opened, retries, and reuses no listing", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const netns = "/nonexistent/namespace";
  const [changed, failed] = [vi.fn(), vi.fn()];
  const unwatch = watchNetwork(netns, { parts: ["link"], changed, failed, delayMs: 0 });
  vi.advanceTimersByTime(600_000);
  expect(failed).toHaveBeenCalledOnce();
  expect(changed).not.toHaveBeenCalled();
  expect(vi.getTimerCount()).toBe(1);

  const run = vi.fn(() => Promise.resolve(""));
  for (const _ of [1, 2]) await listCached({ netns, key: "", parts: ["link"], run });
  expect(run).toHaveBeenCalledTimes(2);

  unwatch();
  expect(vi.getTimerCount()).toBe(0);
});
