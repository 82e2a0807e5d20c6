import { expect, it, onTestFinished, vi } from "vitest";
import { NodeWatcher } from "./node-watcher.ts";

it("a node's watcher reports changes and joins again, and has no timer otherwise", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const node = { state: "waiting", requests: 0 };
  const [report, rejoin] = [vi.fn(), vi.fn(() => Promise.resolve())];
  const watcher = new NodeWatcher({
    attributes: () => ({ state: node.state }),
    rejoinRequests: () => node.requests,
    report,
    rejoin,
  });
  await vi.runAllTimersAsync();
  watcher.check();
  expect(vi.getTimerCount()).toBe(0);

  node.state = "active";
  watcher.check();
  await vi.runAllTimersAsync();
  expect([report.mock.calls.length, rejoin.mock.calls.length]).toEqual([2, 0]);

  node.requests = 1;
  for (const _ of [1, 2]) {
    watcher.check();
    await vi.runAllTimersAsync();
  }
  expect(rejoin).toHaveBeenCalledOnce();
});
