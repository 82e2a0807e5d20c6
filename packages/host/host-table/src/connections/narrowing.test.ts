import { create } from "@bufbuild/protobuf";
import { canonical, policyAt } from "@ringwall/rendered";
import {
  EnforcementMode,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import { narrows } from "./narrowing.ts";

const [A, B] = ["10.0.0.1/32", "10.0.0.2/32"];
const { ALLOW, DENY, PASS } = RuleAction;

const match = (ruleId, peerCidrs, ...ports) => ({
  ruleId,
  peerCidrs,
  protocol: Protocol.TCP,
  ports: ports.map((port) => ({ start: port, end: port })),
});
const allowing = (...inboundRules) => ({ inboundRules });
const ordered = (action, peers, more = {}) => ({
  orderedRules: [
    {
      match: match("o/tcp", peers, 80),
      action,
      direction: RuleDirection.OUTBOUND,
      tier: RuleTier.ADMIN,
      ...more,
    },
  ],
});
const policy = (fields) =>
  canonical(create(WorkloadPolicySchema, { mode: EnforcementMode.ENFORCED, ...fields }));

const BOTH = allowing(match("r/tcp", [A, B], 80));
const ONE = allowing(match("r/tcp", [A], 80));
const EXPIRED = allowing(match("r/tcp", [A], 80), match("~expired:r/tcp", [B], 0));

it.each([
  ["a new allow rule", {}, BOTH],
  ["a new peer", ONE, BOTH],
  ["a new port", ONE, allowing(match("r/tcp", [A], 80, 81))],
  ["all ports", ONE, allowing(match("r/tcp", [A]))],
  [
    "a new domain",
    ordered(ALLOW, [], { domains: ["a.test"] }),
    ordered(ALLOW, [], { domains: ["a.test", "b.test"] }),
  ],
  ["a deleted deny rule", ordered(DENY, [A]), {}],
  ["a peer that a deny rule loses", ordered(DENY, [A, B]), ordered(DENY, [A])],
  ["an expired peer that stays in its marker", ONE, EXPIRED],
  ["simulation", BOTH, { ...BOTH, mode: EnforcementMode.SIMULATION }],
])("%s only widens, and its reversal narrows", (_, from, to) => {
  expect(narrows(policy(from), policy(to))).toBe(false);
  expect(narrows(policy(to), policy(from))).toBe(true);
});

it.each([
  ["a pass rule's peers", ordered(PASS, [A]), ordered(PASS, [A, B])],
  ["a rule's position", ordered(ALLOW, [A]), ordered(ALLOW, [A], { order: 9 })],
  ["a rule's port", ONE, allowing(match("r/tcp", [A], 81))],
])("a change of %s narrows either way", (_, from, to) => {
  expect([narrows(policy(from), policy(to)), narrows(policy(to), policy(from))]).toEqual([
    true,
    true,
  ]);
});

it("takes neither a peer's expiry nor its return for a narrowing", () => {
  expect(narrows(policy(BOTH), policy(EXPIRED))).toBe(false);
  expect(narrows(policy(EXPIRED), policy(BOTH))).toBe(false);
});

it("takes a rule's end for a narrowing, but neither a new deadline nor an ended rule's removal", () => {
  const until = (expiresUnixS) => policy(ordered(ALLOW, [A], { expiresUnixS }));
  const ended = policyAt(until(100), { earliestMs: 100_000, latestMs: 100_000 });
  expect(narrows(until(100), ended)).toBe(true);
  expect(narrows(until(200), until(100))).toBe(false);
  expect(narrows(ended, policy({}))).toBe(false);
});
