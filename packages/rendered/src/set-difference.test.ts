import { create } from "@bufbuild/protobuf";
import { PolicyDeltaSchema, WorkloadPolicySchema } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { apply } from "./apply.ts";
import { canonical } from "./canonical.ts";
import { knownDifference } from "./set-difference.ts";

const PEERS = Array.from({ length: 3000 }, (_, index) => `10.0.${index >> 8}.${index & 255}/32`);
/** Peers to add or remove, in byte order. Half of them are in PEERS. */
const NAMED = [
  "10.0.0.0/32",
  "10.0.5.0/24",
  "10.0.5.7/32",
  "10.0.9.99/32",
  "9.0.0.1/32",
  "::1/128",
];
const RULES = ["a", "b"].map((ruleId) => ({ ruleId, peerCidrs: PEERS }));
const BASE = canonical(create(WorkloadPolicySchema, { inboundRules: RULES }));

/** Generates changes to these rules, and returns the cached and the actual difference of rule a. */
function outcomes(...ruleIds: string[]) {
  const change = fc.record({
    case: fc.constantFrom("addPeers", "removePeers"),
    value: fc.record({
      ruleId: fc.constantFrom(...ruleIds),
      peerCidrs: fc.shuffledSubarray(NAMED),
    }),
  });
  return fc.array(fc.record({ change }), { maxLength: 5 }).map((changes) => {
    const later = apply(BASE, create(PolicyDeltaSchema, { changes }));
    const [from = [], to = []] = [BASE, later].map((policy) => policy.inboundRules[0]?.peerCidrs);
    const added = NAMED.filter((peer) => to.includes(peer) && !from.includes(peer));
    const removed = NAMED.filter((peer) => from.includes(peer) && !to.includes(peer));
    const actual = added.length + removed.length === 0 ? undefined : { added, removed };
    return { known: knownDifference(from, to), actual };
  });
}

describe("the cached difference of a large set after a delta", () => {
  it("equals the actual difference", async () => {
    const law = fc.property(outcomes("a"), ({ known, actual }) => {
      expect(known).toEqual(actual);
    });
    await fc.assert(law, { numRuns: 500 });
  });

  it("is not confused with changes to another rule that shared the set", async () => {
    const law = fc.property(outcomes("a", "b"), ({ known, actual }) => {
      expect([actual, undefined]).toContainEqual(known);
    });
    await fc.assert(law, { numRuns: 500 });
  });
});
