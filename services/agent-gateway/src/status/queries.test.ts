import { AgentState } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { GatewayPair } from "../testing/gateway-pair.ts";
import { HOST } from "../testing/guest-scene.ts";
import { advance, epoch, inputsAt } from "../testing/records.ts";
import { A, synced } from "../testing/scenes.ts";

const { OFFLINE, SYNCED } = AgentState;

/** Returns a gateway with one synced agent and two hosts that never connected. */
function withTwoOffline() {
  const bench = synced();
  for (const id of ["web-2", "web-3"]) {
    bench.feed(epoch("rw", 1n, { inputs: inputsAt(1) }));
    bench.feed(advance("rw", id, undefined, { version: 1, policy: A }));
  }
  return bench;
}

describe("the status list", () => {
  const bench = withTwoOffline();
  const idsOf = (request: Parameters<typeof bench.list>[0]) =>
    bench.list(request).workloads.map(({ workload }) => workload);

  it("contains only workloads in the requested states", () => {
    expect(idsOf({})).toEqual(["web-1", "web-2", "web-3"]);
    expect(idsOf({ states: [OFFLINE] })).toEqual(["web-2", "web-3"]);
    expect(idsOf({ states: [SYNCED, OFFLINE], after: "web-2" })).toEqual(["web-3"]);
  });

  it("counts all workloads regardless of the filter", () => {
    const { workloads, more, counts } = bench.list({ states: [OFFLINE], limit: 1 });
    expect(workloads).toHaveLength(1);
    expect(more).toBe(true);
    expect(counts).toMatchObject([
      { state: SYNCED, workloads: 1 },
      { state: OFFLINE, workloads: 2 },
    ]);
  });
});

it("every gateway lists the agents that are not enforcing, also those with too many facts", () => {
  const pair = new GatewayPair();
  const listed = (facts: Record<string, string>) => {
    pair.both(({ bench }) => bench.wait(1));
    pair.scenes[0].hello({}, HOST, { facts });
    pair.run(2);
    return pair.scenes.map(({ bench }) =>
      bench.list({ notEnforcing: true }).workloads.map(({ facts }) => facts),
    );
  };
  const file = { backend: "file" };
  expect(listed(file)).toEqual([[file], [file]]);
  expect(listed({ backend: "nftables" })).toEqual([[], []]);
  expect(listed({ ...file, always_accept: "tcp/22,".repeat(1000) })).toEqual([[file], [file]]);
});

describe("the convergence report of a commit", () => {
  it("counts offline agents separately", () => {
    const { agents, acked, offline, converged } = withTwoOffline().convergence();
    expect({ agents, acked, offline, converged }).toEqual({
      agents: 3,
      acked: 1,
      offline: 2,
      converged: false,
    });
  });
});
