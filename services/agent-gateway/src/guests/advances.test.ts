import { create, toBinary } from "@bufbuild/protobuf";
import { canonical } from "@ringwall/rendered";
import {
  AckStatus,
  AgentState,
  DownSchema,
  EnforcementMode,
  type GuestPush,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { claim } from "../testing/bench.ts";
import { GuestScene, HOST, type ScenePush } from "../testing/guest-scene.ts";
import { SceneAgent } from "../testing/scene-agent.ts";
import { recordWork } from "../testing/work-log.ts";

function ids(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `pod-${at}`);
}

/** Builds a body with a rule, an ordered rule and a route, whose sets have the given sizes. */
function policy(allowed: number, denied = 1, endpoints = 1, port = 443) {
  const addresses = (length: number) => Array.from({ length }, (_, at) => `10.1.0.${at}`);
  const match = (ruleId: string, size: number) => ({
    ruleId,
    protocol: Protocol.TCP,
    ports: [{ start: port, end: port }],
    peerCidrs: addresses(size),
  });
  const denial = {
    direction: RuleDirection.OUTBOUND,
    action: RuleAction.DENY,
    tier: RuleTier.ADMIN,
  };
  const splits = [{ key: "a", weight: 1, endpoints: addresses(endpoints).map((ip) => `${ip}:80`) }];
  return canonical(
    create(WorkloadPolicySchema, {
      mode: EnforcementMode.ENFORCED,
      inboundRules: [match("in/tcp", allowed)],
      orderedRules: [{ match: match("out/tcp", denied), ...denial }],
      outboundRoutes: [{ outbound: "shop/db", splits }],
    }),
  );
}

function sceneWith(guests: number, body = policy(10)): GuestScene {
  const scene = new GuestScene();
  for (const [at, id] of ids(guests).entries()) {
    scene.admit(id, { instance: `uid-${at}`, addresses: `10.244.${at >> 8}.${at & 255}` });
  }
  scene.render(body, ids(guests));
  return scene;
}

/** Renders a body from a new revision of the registry. */
function change(scene: GuestScene, body: ReturnType<typeof policy>, guests: string[]): void {
  scene.register("peer");
  scene.render(body, guests);
}

function advanced({ guests }: ScenePush): string[] {
  return guests.flatMap(({ workload, digest }) => (digest === undefined ? workload : []));
}

describe.each([100, 400])("on a host with %i guests", (size) => {
  it("one peer for all takes under 1 KB, also beside a new address and a departure", async () => {
    const scene = sceneWith(size);
    const agent = await SceneAgent.connect(scene);
    // While this push is in flight, the next changes add up.
    scene.admit("pod-2", { instance: "uid-2", addresses: "10.245.0.2" });
    scene.admit("pod-1", { instance: "uid-1", addresses: "10.245.0.1" });
    scene.deregister("pod-0");
    change(scene, policy(11), ids(size).slice(1));
    await agent.exchange();
    expect(scene.push()).toMatchObject({ gone: ["pod-0"], heads: [{ workload: "pod-1" }] });
    expect(advanced(scene.push())).toHaveLength(size - 2);
    expect(toBinary(DownSchema, scene.bench.last(HOST, "guests")).length).toBeLessThan(1000);
    expect(agent.guests.get("pod-7")).toMatchObject({ version: 2n, body: { policy: policy(11) } });
    expect(scene.bench.state("pod-7")).toBe(AgentState.SYNCED);
  });

  it.each([2, size])(
    "one peer for %i evaluates only them, before the push and after it",
    async (count) => {
      const scene = sceneWith(size);
      const agent = await SceneAgent.connect(scene);
      const work = recordWork();
      change(scene, policy(11), ids(count));
      await agent.exchange();
      const guests = work.evaluated().flatMap(({ workload, isGuest }) => (isGuest ? workload : []));
      expect(guests.sort()).toEqual([...ids(count), ...ids(count)].sort());
      const changed = [...agent.guests.values()].filter(({ version }) => version === 2n);
      expect(changed).toHaveLength(count);
    },
  );
});

it("sends a new port of a rule that 50 bodies have as that one rule", async () => {
  const scene = sceneWith(100);
  const shared = (port: number) => policy(10, 1, 1, port).inboundRules;
  const render = (port: number) => {
    for (let at = 0; at < 50; at += 1) {
      const body = canonical({ ...policy(10, at + 1), inboundRules: shared(port) });
      scene.render(body, [`pod-${at}`, `pod-${at + 50}`], scene.revision, { more: at < 49 });
    }
  };
  render(80);
  const agent = await SceneAgent.connect(scene);
  scene.register("peer");
  render(81);
  await agent.exchange();
  expect(scene.push()).toMatchObject({ sets: [], bodies: [], heads: [], rules: [{}] });
  expect(advanced(scene.push())).toHaveLength(100);
  expect(agent.guests.get("pod-57")?.body.policy.inboundRules).toEqual(shared(81));
});

it("sends no policy to an agent that lacks named objects, and shows why", () => {
  const scene = sceneWith(2);
  const claims = [{ workload: "pod-0", instance: "uid-0", claim: claim(policy(10), 1) }];
  scene.hello({ takesObjects: false, claims }, HOST, { schemaLevel: 2 });
  scene.settle();
  scene.deregister("pod-0");
  expect(scene.pushedGuests()).toEqual([]);
  expect(scene.push().gone).toEqual(["pod-0"]);
  expect(scene.bench.status("pod-1")).toMatchObject({
    state: AgentState.DEGRADED,
    cause: "it gets no updates until you upgrade the agent of node-1",
  });
});

describe("an advance", () => {
  const advance = (damage: object) => (push: GuestPush) =>
    Object.assign(push.advances[0] ?? {}, damage);

  it.each<[string, (push: GuestPush) => unknown]>([
    ["another version", advance({ versions: 2n })],
    ["too few guests", advance({ guests: Uint8Array.of(0b10) })],
    ["an unknown guest", advance({ guests: Uint8Array.of(0b111) })],
    ["a missing set", (push) => push.sets.pop()],
    ["an altered set", (push) => push.sets[0]?.added.push("10.6.6.6/32")],
    ["a missing push before it", (push) => Object.assign(push, { base: push.base + 1 })],
  ])("with %s is rejected, and its guests are sent whole", async (_name, damage) => {
    const scene = sceneWith(2);
    const agent = await SceneAgent.connect(scene);
    agent.tamper = (push) => {
      expect(agent.guests.get("pod-0")?.version).toBe(1n);
      if (push.advances.length > 0) damage(push);
    };
    change(scene, policy(11), ids(2));
    await agent.exchange();
    expect(scene.pushes().map(({ heads }) => heads.length)).toEqual([2, 0, 2]);
    for (const id of ids(2)) {
      expect(agent.guests.get(id)).toMatchObject({ version: 2n, body: { policy: policy(11) } });
      expect(scene.bench.state(id)).toBe(AgentState.SYNCED);
    }
  });

  it("leaves out held and parked guests, although they use the same set", () => {
    const scene = sceneWith(4);
    const claims = [{ workload: "pod-0", instance: "uid-0", claim: claim(policy(10), 2 ** 21) }];
    scene.hello({ claims }, HOST, { schemaLevel: 2 });
    scene.settle();
    change(scene, policy(11), ["pod-1"]);
    const refusal = { exceptions: [{ workload: "pod-1", ack: { status: AckStatus.REFUSED } }] };
    scene.ack(refusal);
    expect(scene.push()).toMatchObject({ guests: [{ workload: "pod-1" }] });
    scene.ack(refusal);
    change(scene, policy(11), ids(4));
    expect(scene.push().guests.map(({ workload }) => workload)).toEqual(["pod-2", "pod-3"]);
    scene.ack();
    const { HELD, DEGRADED, SYNCED } = AgentState;
    expect(ids(4).map((id) => scene.bench.state(id))).toEqual([HELD, DEGRADED, SYNCED, SYNCED]);
  });

  it("names a new guest by the number of one that has left", async () => {
    const scene = sceneWith(1);
    const agent = await SceneAgent.connect(scene);
    scene.deregister("pod-0");
    scene.admit("next");
    for (const peers of [10, 11]) {
      change(scene, policy(peers), ["next"]);
      await agent.exchange();
    }
    expect(scene.push().advances.map(({ guests }) => [...guests])).toEqual([[1]]);
    expect(agent.guests.get("next")?.body.policy).toEqual(policy(11));
  });
});

describe("any series of changes", () => {
  const guest = fc.constantFrom(...ids(10));
  // Small sizes make sets coincide, swap places and become empty.
  const size = fc.nat(3);
  const body = fc.tuple(size, size, size, fc.constantFrom(443, 443, 443, 80));
  const event = fc.oneof(
    { weight: 4, arbitrary: fc.record({ body, guests: fc.subarray(ids(10)) }) },
    { weight: 2, arbitrary: fc.constant("exchange" as const) },
    fc.record({ admit: guest, instance: fc.constantFrom("a", "b"), network: fc.nat(1) }),
    fc.record({ deregister: guest }),
  );
  type Event = typeof event extends fc.Arbitrary<infer Value> ? Value : never;

  it("leaves each synced guest with its last body, and never puts the agent out of step", async () => {
    let advances = 0;
    const play = async (events: readonly Event[]) => {
      const scene = sceneWith(10, policy(2));
      const agent = await SceneAgent.connect(scene);
      const rendered = new Map(ids(10).map((id) => [id, policy(2)]));
      for (const next of [...events, "exchange" as const]) {
        if (next === "exchange") {
          await agent.exchange();
          for (const [id, body] of rendered) {
            if (scene.bench.state(id) === AgentState.SYNCED)
              expect(agent.guests.get(id)?.body.policy).toEqual(body);
          }
        } else if ("body" in next) {
          change(scene, policy(...next.body), next.guests);
          for (const id of next.guests) rendered.set(id, policy(...next.body));
        } else if ("admit" in next) {
          const addresses = `10.245.${next.network}.${next.admit.at(-1)}`;
          scene.admit(next.admit, { instance: next.instance, addresses });
        } else {
          scene.deregister(next.deregister);
        }
      }
      const pushes = scene.pushes();
      expect(pushes.map(({ base }) => base)).toEqual(pushes.map((_push, at) => at));
      advances += pushes.flatMap(advanced).length;
    };
    const series = fc.array(event, { minLength: 6, maxLength: 24 });
    await fc.assert(fc.asyncProperty(series, play), { numRuns: 50 });
    expect(advances).toBeGreaterThan(20);
  });
});
