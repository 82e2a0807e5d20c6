import { create, fromBinary } from "@bufbuild/protobuf";
import { unwrap } from "@ringwall/basics";
import { unframe } from "@ringwall/files";
import { bodyDigest, canonical } from "@ringwall/rendered";
import {
  DownSchema,
  EnforcementMode,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { decodePolicyFile, encodePolicyFile } from "./policy-file.ts";

const match = (ruleId: string, peer: string) => ({
  ruleId,
  protocol: Protocol.TCP,
  ports: [{ start: 80, end: 80 }],
  peerCidrs: [peer],
});
const { INBOUND, OUTBOUND } = RuleDirection;
const FULL = canonical(
  create(WorkloadPolicySchema, {
    version: 7n,
    mode: EnforcementMode.ENFORCED,
    inboundRules: [match("web/tcp", "10.0.0.0/8")],
    orderedRules: [
      {
        match: match("ops/tcp", "10.9.1.0/24"),
        direction: INBOUND,
        tier: RuleTier.ADMIN,
        order: 0,
        action: RuleAction.PASS,
      },
      {
        match: match("lab/tcp", "10.9.0.0/16"),
        direction: INBOUND,
        tier: RuleTier.ADMIN,
        order: 1,
        action: RuleAction.DENY,
      },
      {
        match: match("db/tcp", "10.0.0.3/32"),
        direction: OUTBOUND,
        tier: RuleTier.ORDINARY,
        order: 0,
        action: RuleAction.ALLOW,
      },
    ],
  }),
);

describe("a stored policy with ordered rules", () => {
  const record = {
    workload: "web-1",
    epoch: 3n,
    digest: bodyDigest(FULL),
    inputs: undefined,
    policy: FULL,
  };

  it("is read back whole", () => {
    expect(decodePolicyFile(encodePolicyFile(record))).toEqual({ ok: true, record });
  });

  it("is the file's own message, with no other copy", () => {
    const message = fromBinary(DownSchema, unwrap(unframe("RWPOLIC1", encodePolicyFile(record))));
    expect([message.body.value, message.$unknown]).toEqual([FULL, undefined]);
  });
});
