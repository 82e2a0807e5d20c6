import { create } from "@bufbuild/protobuf";
import {
  apply,
  bodyDigest,
  canonical,
  DEADLINES_LEVEL,
  SCHEMA_LEVEL,
  withVersion,
} from "@ringwall/rendered";
import {
  AgentState,
  OrderedRuleSchema,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  StatusReason,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { type Bench, claim } from "../testing/bench.ts";
import { A, B, step, synced, withHead } from "../testing/scenes.ts";

const DENY = create(OrderedRuleSchema, {
  match: { ruleId: "lab/any", protocol: Protocol.ANY, peerCidrs: ["10.9.0.0/16"] },
  direction: RuleDirection.INBOUND,
  action: RuleAction.DENY,
  tier: RuleTier.ADMIN,
});
const GUARDED_A = canonical({ ...A, orderedRules: [DENY] });
const GUARDED_B = canonical({ ...B, orderedRules: [DENY] });

/** An agent of schema level 1 that has version 1, while the head is version 2 with a deny rule. */
function frozen(): Bench {
  const bench = synced();
  bench.effects = [];
  step(bench, 1, 2, [A, GUARDED_A]);
  return bench;
}

/** Applies the last push, which must be a delta from version 1, and returns the result's digest. */
function digestAfterDelta(bench: Bench): string {
  const { body } = bench.push();
  if (body.case !== "delta") throw new Error(`expected a delta, got ${body.case}`);
  return bodyDigest(apply(withVersion(A, 1n), body.value));
}

describe("an agent that is too old for ordered rules", () => {
  it("gets neither them nor later changes, and its status says why", () => {
    const bench = frozen();
    step(bench, 2, 3, [GUARDED_A, GUARDED_B]);
    bench.wait(5000);
    expect(bench.pushes()).toEqual([]);
    expect(bench.status()).toMatchObject({
      state: AgentState.DEGRADED,
      reason: StatusReason.AGENT_TOO_OLD,
      cause: expect.stringMatching(/level 1, the policy needs 2/),
      schemaLevel: 1,
      ackedVersion: 1n,
      headVersion: 3n,
    });
    expect(bench.convergence().missing).toMatchObject([{ reason: "agent too old" }]);
  });

  it("gets no first policy that has them", () => {
    const bench = withHead();
    step(bench, 1, 2, [A, GUARDED_A]);
    bench.hello();
    expect(bench.pushes()).toEqual([]);
    expect(bench.state()).toBe(AgentState.DEGRADED);
  });

  it("catches up when the ordered rules are removed", () => {
    const bench = frozen();
    step(bench, 2, 3, [GUARDED_A, B]);
    expect(digestAfterDelta(bench)).toBe(bodyDigest(B));
    bench.ack(bench.push());
    expect(bench.state()).toBe(AgentState.SYNCED);
  });

  it("catches up when it is upgraded", () => {
    const bench = frozen();
    bench.hello("web-1", { ...claim(A, 1), nonce: 43n, schemaLevel: 2 }, bench.status().session);
    expect(digestAfterDelta(bench)).toBe(bodyDigest(GUARDED_A));
    bench.ack(bench.push());
    expect(bench.status()).toMatchObject({ state: AgentState.SYNCED, schemaLevel: 2 });
  });
});

it.each([
  [SCHEMA_LEVEL, 0],
  [DEADLINES_LEVEL, 1],
])(
  "an agent of level %d gets %d policies with an allow rule that expires",
  (schemaLevel, count) => {
    const rule = { ...DENY, action: RuleAction.ALLOW, expiresUnixS: 1_800_000_000 };
    const bench = withHead();
    step(bench, 1, 2, [A, canonical({ ...A, orderedRules: [rule] })]);
    bench.hello("web-1", { schemaLevel });
    expect(bench.pushes()).toHaveLength(count);
  },
);
