import { create } from "@bufbuild/protobuf";
import { canonical } from "@ringwall/rendered";
import {
  AckStatus,
  EnforcementMode,
  ProblemKind,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import { body, wholePush } from "../guests/testing/pushes.ts";
import { GuestBench } from "../runtime/testing/guest-bench.ts";
import { opened } from "./testing/session-bench.ts";

const RULE = {
  match: { ruleId: "r/tcp", protocol: Protocol.TCP },
  direction: RuleDirection.OUTBOUND,
  action: RuleAction.ALLOW,
  tier: RuleTier.ORDINARY,
  domains: ["api.example.com"],
};
const NAMED = canonical(
  create(WorkloadPolicySchema, {
    version: 1n,
    mode: EnforcementMode.ENFORCED,
    orderedRules: [RULE],
  }),
);
const PLAIN = body(80, ["10.0.0.1/32"]);

it("a host reports an earlier name problem once its policy has domains", () => {
  const bench = opened();
  bench.step({ kind: "name-problem", cause: "x".repeat(5000) });
  bench.step({ kind: "timer", id: "heartbeat" });
  expect(bench.ups.at(-1)?.body.value).toMatchObject({ nameProblem: { workloads: [] } });
  bench.snapshot(NAMED);
  bench.applied();
  bench.step({ kind: "timer", id: "heartbeat" });
  expect(bench.ups.at(-1)?.body.value).toMatchObject({
    nameProblem: { cause: "x".repeat(1020), workloads: ["web-1"] },
  });
});

it("a host's name problem is in the acknowledgement and in the next Hello", () => {
  const problems = [{ kind: ProblemKind.NAMES_NOT_LEARNED, cause: "no resolver" }];
  const bench = opened();
  bench.step({ kind: "name-problem", cause: "no resolver" });
  bench.snapshot(NAMED);
  bench.applied();
  const ack = bench.ups.findLast(({ body }) => body.case === "ack");
  expect(ack.body.value).toMatchObject({ status: AckStatus.APPLIED, problems });
  bench.step({ kind: "reconnected" });
  bench.step({ kind: "timer", id: "hello" });
  expect(bench.hello().problems).toMatchObject(problems);
});

it("heartbeats follow the guests with domains, a new session and the recovery at once", async () => {
  const node = await GuestBench.with({ a: NAMED, b: PLAIN });
  let from = node.ups.length;
  const reported = async () => {
    await node.advance(0);
    const beats = node.ups
      .slice(from)
      .flatMap(({ body }) => (body.case === "heartbeat" ? body.value : []));
    from = node.ups.length;
    return beats.map(({ nameProblem }) => nameProblem?.workloads);
  };
  node.agent?.reportNameProblem("no queue");
  expect(await reported()).toEqual([["a"]]);
  expect(await reported()).toEqual([]);
  await node.push(wholePush(2n, { a: PLAIN, c: NAMED }));
  expect(await reported()).toEqual([["c"]]);
  await node.claims();
  expect(await reported()).toEqual([["c"]]);
  node.agent?.reportNameProblem(undefined);
  expect(await reported()).toEqual([undefined]);
});

const BRIDGES = { kind: ProblemKind.BRIDGES_NOT_CUT, cause: "no bridge family" };

it("a problem is in the acknowledgement, the next Hello and heartbeats, until it ends", () => {
  const bench = opened();
  const set = (cause?: string) =>
    bench.step({ kind: "problems", causes: new Map([[BRIDGES.kind, cause]]) });
  const heartbeat = () => {
    bench.step({ kind: "timer", id: "heartbeat" });
    return bench.ups.at(-1)?.body;
  };
  bench.snapshot(NAMED);
  set(BRIDGES.cause);
  bench.applied();
  expect(bench.ack()).toMatchObject({ status: AckStatus.APPLIED, problems: [BRIDGES] });
  bench.step({ kind: "reconnected" });
  bench.step({ kind: "timer", id: "hello" });
  expect(bench.hello().problems).toMatchObject([BRIDGES]);
  bench.open(101n);
  expect(heartbeat()).toMatchObject({ case: "heartbeat", value: { problems: [BRIDGES] } });
  set(undefined);
  expect(heartbeat()).toMatchObject({ case: "heartbeat", value: { problems: [] } });
});

it("the start and the end of a problem are each reported at once, and only once", () => {
  const bench = opened();
  const report = (cause?: string) => {
    const from = bench.ups.length;
    bench.step({ kind: "problems", causes: new Map([[BRIDGES.kind, cause]]) });
    return bench.ups.slice(from).map(({ body }) => body);
  };
  const heartbeat = (...problems: object[]) => [{ case: "heartbeat", value: { problems } }];
  expect(report(BRIDGES.cause)).toMatchObject(heartbeat(BRIDGES));
  expect(report(BRIDGES.cause)).toEqual([]);
  expect(report(undefined)).toMatchObject(heartbeat());
});
