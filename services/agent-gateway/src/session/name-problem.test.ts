import { AgentState, enforcesLatestPolicy, StatusReason } from "@ringwall/wire";
import { expect, it } from "vitest";
import { type GuestScene, HOST, syncedGuests } from "../testing/guest-scene.ts";
import { A, B } from "../testing/scenes.ts";

const { DEGRADED, SYNCED } = AgentState;

function report(scene: GuestScene, workloads: string[], host = HOST, cause = "no queue"): void {
  scene.up({ case: "heartbeat", value: { nameProblem: { cause, workloads } } }, host);
  scene.settle(host);
}

it("only the workloads whose names are not learned are DEGRADED, until the agent recovers", () => {
  const scene = syncedGuests(A, ["named", "plain"]);
  report(scene, ["named"]);
  expect(scene.bench.status("named")).toMatchObject({
    state: DEGRADED,
    reason: StatusReason.NAMES_NOT_LEARNED,
    detail: "names not learned: no queue",
    notEnforced: false,
  });
  expect(scene.bench.state("plain")).toBe(SYNCED);
  scene.beat(10);
  expect(scene.bench.status("named")).toMatchObject({ state: SYNCED, detail: "" });
});

it("a workload whose names are not learned takes updates and holds up no rollout", () => {
  const scene = syncedGuests(A, ["named"]);
  report(scene, ["named"]);
  scene.render(B, ["named"]);
  expect(enforcesLatestPolicy(scene.bench.status("named"))).toBe(false);
  scene.settle();
  expect(scene.bench.state("named")).toBe(DEGRADED);
  expect(enforcesLatestPolicy(scene.bench.status("named"))).toBe(true);
  expect(scene.bench.convergence().missing.map(({ workload }) => workload)).not.toContain("named");
});

it("a name problem is ignored if it comes from another host or is too long", () => {
  const scene = syncedGuests(A, ["named"]);
  scene.register("other");
  scene.hello({}, "other");
  report(scene, ["named"], "other");
  expect(scene.bench.state("named")).toBe(SYNCED);
  report(scene, ["named"], HOST, "x".repeat(1025));
  expect(scene.bench.state("named")).toBe(SYNCED);
});
