import { afterEach, beforeEach, expect, it, vi } from "vitest";
import type { Bus } from "./connect.ts";
import { startFailover } from "./failover.ts";

const PATIENCE_MS = 20_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Starts a resting client of a cluster, which is served until `servedMs` stops advancing. */
function start(patienceMs = PATIENCE_MS) {
  const update = Promise.withResolvers<void>();
  const info = { cluster: "cluster", connect_urls: ["a", "b"] };
  const state = { servedMs: performance.now(), ticks: 0, patienceMs };
  const reconnect = vi.fn();
  const nc = {
    info,
    closed: () => Promise.withResolvers<void>().promise,
    async *status() {
      await update.promise;
      yield { type: "update" };
    },
  };
  const forMs = () => performance.now() - state.servedMs;
  // The failover reads only these parts of a bus, and a real one cannot run in virtual time.
  const bus = { nc, connected: true, reconnect, onReconnect: vi.fn() } as unknown as Bus;
  startFailover(bus, {
    log: { warn: () => undefined },
    outage: () => {
      state.ticks += 1;
      return { reason: "silence", forMs: forMs(), patienceMs: state.patienceMs };
    },
    restMs: () => state.patienceMs - forMs(),
  });
  return { info, update, state, reconnect };
}

it("a client rests while it is served, and leaves as soon as its patience is used up", () => {
  const { state, reconnect } = start();
  for (let pulse = 0; pulse < 6; pulse += 1) {
    vi.advanceTimersByTime(10_000);
    state.servedMs = performance.now();
  }
  expect(state.ticks).toBeLessThanOrEqual(7);
  vi.advanceTimersByTime(PATIENCE_MS - 1);
  expect(reconnect).not.toHaveBeenCalled();
  // The jitter, and one tick.
  vi.advanceTimersByTime(PATIENCE_MS * 0.3 + 1001);
  expect(reconnect).toHaveBeenCalledOnce();
});

it("a resting client leaves a server that is cut off", async () => {
  const { info, update, reconnect } = start();
  vi.advanceTimersByTime(2000);
  info.connect_urls = ["a"];
  update.resolve();
  await vi.advanceTimersByTimeAsync(5000);
  expect(reconnect).toHaveBeenCalled();
});

it.each([3_600_000, 2 ** 33])("a client with %i ms of patience notices a shorter one", (longMs) => {
  const { state, reconnect } = start(longMs);
  vi.advanceTimersByTime(2000);
  expect(state.ticks).toBeLessThanOrEqual(1);
  state.patienceMs = PATIENCE_MS;
  vi.advanceTimersByTime(2 * PATIENCE_MS);
  expect(reconnect).toHaveBeenCalled();
});
