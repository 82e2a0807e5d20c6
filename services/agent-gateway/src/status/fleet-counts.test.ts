import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { HEADER } from "@ringwall/streams";
import {
  Absence,
  EnforcementMode,
  fromHex,
  ListStatusRequestSchema,
  ListStatusResponseSchema,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import { Bench } from "../testing/bench.ts";
import { GatewayPair } from "../testing/gateway-pair.ts";
import { type GuestScene, HOST } from "../testing/guest-scene.ts";
import { advance } from "../testing/records.ts";
import { A } from "../testing/scenes.ts";

const gaugeOf = (bench: Bench, metric: string) =>
  bench.all("gauge").findLast(({ name }) => name === `ringwall_fleet_${metric}`)?.value;
const totals = ({ scenes }: GatewayPair, metric: string) =>
  scenes.map(({ bench }) => gaugeOf(bench, metric));

function pairWith(...guests: readonly string[]): GatewayPair {
  const pair = new GatewayPair();
  pair.both((scene) => {
    for (const guest of guests) scene.admit(guest, { addresses: "10.0.0.9" });
    scene.render(A, [HOST, ...guests]);
  });
  return pair;
}

it.each([
  ["removed", (scene: GuestScene) => scene.deregister(HOST)],
  ["revoked", (scene: GuestScene) => scene.register(HOST, { [HEADER.keys]: "" })],
])("both gateways count a host without an agent, until it connects or is %s", (_, retire) => {
  const pair = pairWith();
  pair.run(20);
  expect(totals(pair, "hosts_offline")).toEqual([1, 1]);
  pair.connect(HOST, pair.scenes[0]);
  pair.run(10);
  expect(totals(pair, "hosts_offline")).toEqual([0, 0]);
  pair.hosts.clear();
  pair.run(70);
  expect(totals(pair, "hosts_offline")).toEqual([1, 1]);
  pair.both(retire);
  pair.run(10);
  expect(totals(pair, "hosts_offline")).toEqual([0, 0]);
});

it.each([
  [EnforcementMode.VISIBILITY, EnforcementMode.SIMULATION, Absence.NOT_ENFORCED],
  [EnforcementMode.VISIBILITY, EnforcementMode.ENFORCED, Absence.MAY_BE_ENFORCED],
  [EnforcementMode.ENFORCED, EnforcementMode.VISIBILITY, Absence.MAY_BE_ENFORCED],
])(
  "lists a silent host in mode %i, with a guest in mode %i, as absence %i",
  (own, guest, absence) => {
    const pair = pairWith("vm");
    const [scene] = pair.scenes;
    pair.both((each) => {
      each.render(canonical({ ...A, mode: own }), [HOST]);
      each.render(canonical({ ...A, mode: guest }), ["vm"]);
    });
    const list = (request: object) =>
      scene.bench.list(request).workloads.map((each) => [each.workload, each.absence]);
    pair.connect(HOST, scene);
    pair.run(10);
    expect(list({ missingAgents: true })).toEqual([]);
    pair.hosts.clear();
    pair.run(70);
    expect(list({ missingAgents: true })).toEqual([[HOST, absence]]);
    pair.both((each) => each.register(HOST, { [HEADER.keys]: "" }));
    pair.run(1);
    expect(list({ missingAgents: true })).toEqual([]);
    expect(list({ ids: [HOST] })).toEqual([[HOST, Absence.EXPECTED]]);
  },
);

it("loads the policies of a host that never connected, before it says that none is enforced", () => {
  const pair = pairWith("vm");
  const [{ bench }] = pair.scenes;
  pair.both((each) =>
    each.render(canonical({ ...A, mode: EnforcementMode.SIMULATION }), [HOST, "vm"]),
  );
  const request = toBinary(
    ListStatusRequestSchema,
    create(ListStatusRequestSchema, { missingAgents: true }),
  );
  bench.deliver(bench.names.api("status.list"), request, "group", "reply");
  pair.run(2);
  const { payload } = bench.all("reply").at(-1) ?? expect.fail("no answer");
  expect(fromBinary(ListStatusResponseSchema, payload).workloads).toMatchObject([
    { workload: HOST, absence: Absence.NOT_ENFORCED },
  ]);
});

it("both gateways count a guest that stays unfiltered, also after its host's agent has died", () => {
  const pair = pairWith("vm");
  const [scene] = pair.scenes;
  pair.connect(HOST, scene);
  pair.settle();
  scene.up({ case: "guestsAck", value: { unbound: ["vm"] } });
  pair.run(9);
  expect(totals(pair, "guests_unfiltered")).toEqual([0, 0]);
  pair.run(20);
  expect(totals(pair, "guests_unfiltered")).toEqual([1, 1]);
  pair.hosts.clear();
  pair.run(70);
  expect(totals(pair, "guests_unfiltered")).toEqual([1, 1]);
});

it.each([
  [{ backend: "file" }, 1],
  [{ backend: "file", example: "yes" }, 0],
  [{ backend: "nftables" }, 0],
])("a restarted gateway counts an enforced host with the facts %o as %i", (facts, count) => {
  const mode = EnforcementMode.ENFORCED;
  const policy = canonical({ ...A, mode });
  const bench = Bench.ready();
  bench.feed(advance("rw", "web-1", undefined, { version: 1, policy }));
  const digest = fromHex(bodyDigest(policy));
  bench.hello("web-1", { epoch: 1n, appliedVersion: 1n, digest, mode, facts });
  for (let second = 0; second < 20; second += 1) bench.wait(1000);
  expect(gaugeOf(bench, "hosts_not_enforcing")).toBe(count);
});

it("a gateway reports no totals before it has read its streams", () => {
  const bench = new Bench();
  bench.step({ kind: "start" });
  for (let second = 0; second < 20; second += 1) bench.wait(1000);
  expect(gaugeOf(bench, "hosts_offline")).toBeUndefined();
});
