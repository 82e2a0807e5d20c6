import { create, fromBinary } from "@bufbuild/protobuf";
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
import { digestToHex } from "../digest.ts";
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

  it("is a valid policy that allows nothing for a reader of schema level 1", () => {
    const framed = unframe("RWPOLIC1", encodePolicyFile(record));
    const { body, digest } = fromBinary(DownSchema, framed.ok ? framed.value : new Uint8Array());
    const closed = canonical(create(WorkloadPolicySchema, { mode: EnforcementMode.ENFORCED }));
    expect(body.value).toEqual(closed);
    expect(digestToHex(digest)).toBe(bodyDigest(closed));
  });
});

it("stores a node's routes for its pods only once", () => {
  const splits = [{ key: "a", weight: 1, port: "tcp/80", endpoints: ["tcp/10.4.0.1:80@80"] }];
  const outboundRoutes = [{ outbound: "node:pay/api", route: "pay/service:api", splits }];
  const policy = canonical(create(WorkloadPolicySchema, { version: 1n, outboundRoutes }));
  const record = { workload: "node", epoch: 1n, policy, digest: bodyDigest(policy) };
  const file = encodePolicyFile(record);
  expect(
    Buffer.from(file)
      .toString("latin1")
      .match(/10\.4\.0\.1/g),
  ).toHaveLength(1);
  expect(decodePolicyFile(file)).toMatchObject({ ok: true, record });
});
