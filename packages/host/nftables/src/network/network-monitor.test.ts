import { deferred } from "@ringwall/basics";
import { expect, it, onTestFinished, vi } from "vitest";
import { listCached } from "./listing-cache.ts";
import { watchNetwork } from "./network-monitor.ts";

it("polls its watchers and reuses no listing while no monitor can run", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const ip = ["/nonexistent/launcher", "ip"];
  const failure = deferred<string>();
  const changed = vi.fn();
  const watcher = { changed, delayMs: 0, pollMs: 100, failed: failure.resolve };
  const unwatch = watchNetwork(ip, { parts: ["link"], ...watcher });
  expect(await failure.promise).toContain("ENOENT");
  vi.advanceTimersByTime(500);
  expect(changed).toHaveBeenCalledTimes(5);

  const run = vi.fn(() => Promise.resolve(""));
  for (const _ of [1, 2]) await listCached({ command: ip, args: [], parts: ["link"], run });
  expect(run).toHaveBeenCalledTimes(2);

  unwatch();
  expect(vi.getTimerCount()).toBe(0);
});
