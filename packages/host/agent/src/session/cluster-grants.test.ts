import { expect, it } from "vitest";
import { type Bench, opened } from "./testing/session-bench.ts";

function pulse(bench: Bench, afterMs: number, value: object): number | undefined {
  bench.monotonicMs += afterMs;
  bench.down({ body: { case: "pulse", value } });
  return bench.session.hostState.clusterLease?.durationMs;
}

it("only a pulse that says so grants or ends the lease for ClusterIPs", () => {
  const bench = opened();
  expect(pulse(bench, 10_000, {})).toBeUndefined();
  expect(pulse(bench, 10_000, { followsCluster: true })).toBe(30_000);
  expect(pulse(bench, 10_000, {})).toBe(30_000);
  expect(pulse(bench, 25_000, { endsClusterLease: true })).toBe(0);
});

it("an agent that was frozen takes no lease from the pulses that have queued up", () => {
  const bench = opened();
  expect(pulse(bench, 60_000, { followsCluster: true })).toBeUndefined();
  expect(pulse(bench, 5, { followsCluster: true })).toBeUndefined();
  expect(pulse(bench, 10_000, { followsCluster: true })).toBe(30_000);
});
