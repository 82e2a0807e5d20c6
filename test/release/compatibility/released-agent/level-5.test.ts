// An agent that is downgraded must still read a policy whose routes reset connections.
import { rm } from "node:fs/promises";
import { create } from "@bufbuild/protobuf";
import { bodyDigest, bodyRules, canonical, schemaLevelOf } from "@ringwall/rendered";
import {
  OrderedRuleSchema,
  OutboundRouteSchema,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
} from "@ringwall/wire";
import { afterAll, expect, it } from "vitest";
import {
  decodePolicyFile,
  encodePolicyFile,
} from "../../../../packages/host/agent/src/store/policy-file.ts";
import { enforced } from "../../../support/kernel/policies.ts";
import { loadReleased, unpackRelease } from "./unpack-release.ts";

const root = await unpackRelease("526b281");
afterAll(() => rm(root, { recursive: true, force: true }));
const release = loadReleased(root, "agent/src/store/policy-file.ts");

const DENY = create(OrderedRuleSchema, {
  match: { ruleId: "deny/tcp", protocol: Protocol.TCP, peerCidrs: ["10.9.0.0/16"] },
  direction: RuleDirection.INBOUND,
  action: RuleAction.DENY,
  tier: RuleTier.ORDINARY,
});

it.each([
  ["allow rules", []],
  ["ordered rules", [DENY]],
])("release 0.2.0 reads the %s and routes of a stored policy that resets", (_, orderedRules) => {
  const route = create(OutboundRouteSchema, { outbound: "shop/db", resetConnections: true });
  const allowed = enforced([{ to: "tcp 80", from: ["10.0.0.0/8"] }]);
  const policy = canonical({ ...allowed, orderedRules, outboundRoutes: [route] });
  expect(schemaLevelOf(policy)).toBe(5);
  const digest = bodyDigest(policy);
  const record = { workload: "db", epoch: 1n, digest, inputs: undefined, policy };
  const file = encodePolicyFile(record);
  expect(decodePolicyFile(file)).toEqual({ ok: true, record });
  const old = release.decodePolicyFile(file).record.policy;
  expect(bodyRules(old)).toEqual(bodyRules(policy));
  expect(old).toMatchObject({ version: 0n, outboundRoutes: [{ outbound: "shop/db" }] });
});
