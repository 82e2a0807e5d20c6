// Read without its interfaces, a rule would open its port to every network.
import { mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { GuestFileStore } from "@ringwall/agent";
import { bodyDigest, bodyRules, canonical, content, marshal } from "@ringwall/rendered";
import {
  AgentState,
  OrderedRuleSchema,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
} from "@ringwall/wire";
import { afterAll, describe, expect, it } from "vitest";
import { body, stateWith } from "../../../../packages/host/agent/src/guests/testing/pushes.ts";
import {
  decodePolicyFile,
  encodePolicyFile,
} from "../../../../packages/host/agent/src/store/policy-file.ts";
import { GuestScene } from "../../../../services/agent-gateway/src/testing/guest-scene.ts";
import { SceneAgent } from "../../../../services/agent-gateway/src/testing/scene-agent.ts";
import { loadReleased, unpackRelease } from "./unpack-release.ts";

const root = await unpackRelease("526b281");
afterAll(() => rm(root, { recursive: true, force: true }));
const load = (path: string) => loadReleased(root, path);
const release = { ...load("agent/src/index.ts"), ...load("agent/src/testing/index.ts") };
const rendered = load("rendered/src/index.ts");

const PLAIN = body(80, ["10.0.0.0/8"]);
const LATER = body(80, ["10.0.0.1/32"]);

describe.each([
  ["interfaces", { direction: RuleDirection.INBOUND, interfaces: ["wg0"] }, ["r/tcp"]],
  ["domains", { direction: RuleDirection.OUTBOUND, domains: ["a.test"] }, ["new/tcp", "r/tcp"]],
])("release 0.2.0 and a policy with %s", (_kind, fields, keptRules) => {
  const rule = create(OrderedRuleSchema, {
    match: { ruleId: "new/tcp", protocol: Protocol.TCP, peerCidrs: ["100.64.0.0/10"] },
    action: RuleAction.ALLOW,
    tier: RuleTier.ORDINARY,
    ...fields,
  });
  const policy = canonical({ ...LATER, orderedRules: [rule] });

  it("fails the digest checks of its agents and gateways", () => {
    const { digest, objects } = content(policy);
    expect(rendered.bodyDigest(rendered.unmarshal(marshal(policy)))).not.toBe(digest);
    const lookup = (name: string) => objects.get(name);
    expect(() => rendered.assemble(lookup(digest), lookup, 1n)).toThrow("not canonical");
  });

  it("freezes only the guest that has the policy, until the rule is removed", async () => {
    const ids = ["pod-0", "pod-1"];
    const scene = new GuestScene();
    for (const [at, id] of ids.entries()) scene.admit(id, { addresses: `10.244.0.${at + 2}` });
    const agent = await SceneAgent.connect(scene, { release });
    const render = (next: typeof policy, guests: string[]) => {
      scene.register("peer");
      scene.render(next, guests);
      return agent.exchange();
    };
    const states = () =>
      ids.map((id) => [scene.bench.state(id), agent.guests.get(id)?.body.digest]);
    const synced = [AgentState.SYNCED, bodyDigest(LATER)];
    await render(PLAIN, ids);
    await render(policy, ["pod-0"]);
    await render(LATER, ["pod-1"]);
    expect(states()).toEqual([[AgentState.DEGRADED, bodyDigest(PLAIN)], synced]);
    await render(LATER, ["pod-0"]);
    expect(states()).toEqual([synced, synced]);
  });

  it("reads the host's stored policy without what the new field allows", () => {
    const record = {
      workload: "db",
      epoch: 1n,
      digest: bodyDigest(policy),
      inputs: undefined,
      policy,
    };
    const file = encodePolicyFile(record);
    expect(decodePolicyFile(file)).toEqual({ ok: true, record });
    const old = load("agent/src/store/policy-file.ts").decodePolicyFile(file).record.policy;
    expect(
      bodyRules(old)
        .map(({ id }) => id)
        .sort(),
    ).toEqual(keptRules);
  });

  it("closes only that stored guest", async () => {
    const directory = await mkdtemp(join(root, "state-"));
    const store = new GuestFileStore("node-1", directory);
    const first = stateWith(1n, { a: PLAIN, b: PLAIN });
    await store.load();
    await store.save(first);
    await store.save(stateWith(2n, { a: policy }, first));
    const rulesIn = async (Store: typeof GuestFileStore) => {
      const { guests } = (await new Store("node-1", directory).load()).latest;
      return ["a", "b"].map((id) => bodyRules(guests.get(id)?.body.policy));
    };
    expect(await rulesIn(release.GuestFileStore)).toMatchObject([
      [{ id: "closed-out/any" }],
      bodyRules(PLAIN),
    ]);
    expect(await rulesIn(GuestFileStore)).toEqual([bodyRules(policy), bodyRules(PLAIN)]);
  });
});
