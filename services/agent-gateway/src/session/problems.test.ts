import { create, toBinary } from "@bufbuild/protobuf";
import {
  AckStatus,
  AgentState,
  enforcesLatestPolicy,
  ProblemKind,
  StatusReason,
  WorkloadRecordSchema,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import { Bench } from "../testing/bench.ts";
import { type GuestScene, HOST, syncedGuests } from "../testing/guest-scene.ts";
import { advance, registered } from "../testing/records.ts";
import { A, B, withHead } from "../testing/scenes.ts";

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

/** Returns a gateway whose agent has acknowledged its policy together with a problem. */
function acknowledgedWith(kind: number) {
  const bench = withHead();
  const session = bench.hello();
  const { epoch, headVersion: version, digest, seq } = bench.push();
  const problems = [{ kind, cause: "why" }];
  const ack = { epoch, version, digest, seq, status: AckStatus.APPLIED, problems };
  bench.up("web-1", session, { case: "ack", value: ack });
  return { bench, session, problems, claim: { epoch, version, digest } };
}

it.each([
  [ProblemKind.RULES_NOT_VERIFIED, "rules not verified: why", false],
  [ProblemKind.BRIDGES_NOT_CUT, "bridges not cut: why", false],
  [ProblemKind.CONNECTIONS_NOT_ENDED, "connections not ended: why", true],
  [ProblemKind.ADDRESSES_NOT_REPORTED, "addresses not reported: why", true],
  [ProblemKind.NAMES_NOT_LEARNED, "names not learned: why", true],
  [ProblemKind.EXEMPTIONS_NOT_UPDATED, "exemptions not updated: why", true],
  [ProblemKind.NOT_GUARDED, "not guarded: why", true],
  [ProblemKind.CLOCK_WRONG, "clock wrong: why", true],
  [ProblemKind.PODS_OPEN_AT_BOOT, "pods open at boot: why", true],
  [99, "why", false],
])("a host with problem %i shows `%s`, and converged is %s", (kind, detail, converged) => {
  const { bench, session, claim } = acknowledgedWith(kind);
  expect(bench.status("web-1")).toMatchObject({ state: DEGRADED, detail, ackedVersion: 1n });
  expect(enforcesLatestPolicy(bench.status("web-1"))).toBe(converged);
  expect(bench.convergence().acked).toBe(Number(converged));
  bench.up("web-1", session, { case: "heartbeat", value: claim });
  expect(bench.status("web-1")).toMatchObject({ state: SYNCED, problems: [] });
  expect(bench.convergence().acked).toBe(1);
});

it("a host whose rules are not verified is DEGRADED while the gateway sends them again", () => {
  const { bench, session, problems, claim } = acknowledgedWith(ProblemKind.RULES_NOT_VERIFIED);
  const value = { ...claim, digest: new Uint8Array(), problems };
  bench.up("web-1", session, { case: "heartbeat", value });
  expect(bench.status("web-1")).toMatchObject({
    state: DEGRADED,
    detail: "rules not verified: why",
  });
});

it("a version that an agent has stored but not installed counts for no rollout, on any gateway", () => {
  const { bench, session, claim } = acknowledgedWith(ProblemKind.ADDRESSES_NOT_REPORTED);
  bench.up("web-1", session, { case: "heartbeat", value: { ...claim, digest: new Uint8Array() } });
  expect(bench.convergence().acked).toBe(0);
  const other = Bench.ready("web-1", "gw2");
  other.feed(advance("rw", "web-1", undefined, { version: 1, policy: A }));
  bench.wait(2500);
  for (const page of bench.all("append")) other.record("STATUS", { ...page, headers: {} });
  expect(other.convergence().missing).toMatchObject([{ reason: "behind" }]);
});

it("open bridges hold up a rollout on other gateways, in a new session and once offline", () => {
  const { bench, session, problems, claim } = acknowledgedWith(ProblemKind.BRIDGES_NOT_CUT);
  const other = Bench.ready("web-1", "gw2");
  other.feed(advance("rw", "web-1", undefined, { version: 1, policy: A }));
  bench.wait(2500);
  for (const page of bench.all("append")) other.record("STATUS", { ...page, headers: {} });
  expect(other.convergence().missing).toMatchObject([{ reason: "degraded" }]);
  const hello = { ...claim, appliedVersion: 1n, nonce: 43n, lastSession: session, problems };
  bench.hello("web-1", hello, session);
  expect(bench.convergence().missing).toMatchObject([{ reason: "degraded" }]);
  bench.wait(60_000);
  expect(bench.convergence().missing).toMatchObject([{ reason: "offline" }]);
  expect(bench.status("web-1").problems).toEqual([ProblemKind.BRIDGES_NOT_CUT]);
});

it("a node without a boot gate is DEGRADED, unless its label says that it requires the NRI plugin", () => {
  const { bench, session, problems, claim } = acknowledgedWith(ProblemKind.PODS_OPEN_AT_BOOT);
  const stateWith = (label: string, pods: string) => {
    const labels = { "kubernetes.io/node/ringwall.io/nri-required": label };
    const record = create(WorkloadRecordSchema, { id: "web-1", labels, attributes: { pods } });
    bench.feed({ ...registered("rw", "web-1"), payload: toBinary(WorkloadRecordSchema, record) });
    bench.up("web-1", session, { case: "heartbeat", value: { ...claim, problems } });
    return bench.state("web-1");
  };
  expect(stateWith("true", "nri")).toBe(SYNCED);
  expect(stateWith("false", "nri")).toBe(DEGRADED);
  expect(stateWith("true", "registry")).toBe(DEGRADED);
});
