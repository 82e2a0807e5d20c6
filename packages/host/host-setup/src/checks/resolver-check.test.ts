import { create } from "@bufbuild/protobuf";
import { parseAlwaysAccept } from "@ringwall/agent";
import { canonical, projectMarkerIds } from "@ringwall/rendered";
import { EnforcementMode, Protocol, WorkloadPolicySchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { resolverChecks } from "./resolver-check.ts";

const PODMAN = { bridge: "podman1", subnet: "10.89.0.0/24" };
const [MARKER] = projectMarkerIds(new Map([["shop", { isEnforced: false }]]));
const rule = (ruleId: string, ...peerCidrs: string[]) => ({
  ruleId: `${ruleId}/udp`,
  peerCidrs,
  protocol: Protocol.UDP,
  ports: [{ start: 53, end: 53 }],
});

it.each([
  ["no rule", [], "", [], 1],
  ["a rule for another subnet", [rule("dns", "10.90.0.0/16")], "", [], 1],
  ["a rule for its subnet", [rule("dns", "10.89.0.0/16")], "", [], 0],
  ["an always-accept port", [], "udp/53", [], 0],
  ["a follower, but no project", [], "", ["podman1"], 1],
  ["a project, but no follower", [rule(`${MARKER}`)], "", [], 1],
  ["a follower and a project", [rule(`${MARKER}`)], "", ["podman1"], 0],
])("checks a bridge's resolver with %s", (_, inboundRules, alwaysAccept, followed, warnings) => {
  const mode = EnforcementMode.VISIBILITY;
  const policy = canonical(create(WorkloadPolicySchema, { version: 1n, mode, inboundRules }));
  const checks = resolverChecks([PODMAN], policy, parseAlwaysAccept(alwaysAccept), followed);
  expect(checks).toHaveLength(warnings);
});
