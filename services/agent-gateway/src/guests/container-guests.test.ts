import { create, fromBinary } from "@bufbuild/protobuf";
import { canonical } from "@ringwall/rendered";
import { HEADER } from "@ringwall/streams";
import {
  AgentState,
  DirectiveKind,
  GuestGapKind,
  Protocol,
  ReportWorkloadRequestSchema,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { CONTAINER_GUESTS_PER_HOST } from "@ringwall/wire/node";
import { expect, it } from "vitest";
import { GuestScene, HOST } from "../testing/guest-scene.ts";
import { commit } from "../testing/records.ts";
import { A } from "../testing/scenes.ts";

const FACTS = { backend: "nftables", containers: "followed" };
const WEB = `shop_web_${HOST}`;

function withMarkers(...ids: string[]) {
  const inboundRules = ids.map((id) => ({
    ruleId: `containers:${id}/tcp`,
    protocol: Protocol.TCP,
  }));
  return canonical(create(WorkloadPolicySchema, { inboundRules }));
}

/** Returns a scene whose host has acknowledged a policy with these markers, from commit 2. */
function sceneWith(markers: string[], facts: Record<string, string> = FACTS): GuestScene {
  const scene = new GuestScene();
  scene.bench.feed(commit("rw", 2));
  scene.commit = 2;
  scene.render(withMarkers(...markers), [HOST]);
  scene.hello({}, HOST, { facts });
  scene.bench.ack(scene.bench.push(HOST));
  scene.settle();
  return scene;
}

function report(scene: GuestScene, project: string, id = `${project}_web_${HOST}`): void {
  const value = { addresses: ["10.8.0.2"], container: { project, service: "web" } };
  scene.up({ case: "inventory", value }, HOST, id);
}

function register(scene: GuestScene, id = WEB): void {
  scene.register(id, { [HEADER.host]: HOST, [HEADER.guestProject]: "shop" });
}

function requests({ bench }: GuestScene) {
  return bench
    .requests()
    .filter(({ subject }) => subject.includes("workload.report"))
    .map(({ payload }) => fromBinary(ReportWorkloadRequestSchema, payload));
}

it("only a report with the right id for an admitted project reaches the registrar", () => {
  const scene = sceneWith(["admitted:shop:retail", "withdrawn:old"]);
  report(scene, "blog");
  report(scene, "old");
  report(scene, "shop", "shop_web_other");
  expect(requests(scene)).toEqual([]);
  report(scene, "shop");
  expect(requests(scene)).toMatchObject([
    { id: WEB, host: HOST, namespace: "retail", existingOnly: false },
  ]);
});

it.each([
  [{ backend: "nftables" }, "does not support containers"],
  [{ ...FACTS, backend: "file" }, "--backend nftables"],
])("an agent with the facts %j holds up the rollout", (facts, detail) => {
  const { bench } = sceneWith(["admitted:shop"], facts);
  expect(bench.state(HOST)).toBe(AgentState.DEGRADED);
  expect(bench.convergence(2n).missing).toMatchObject([
    { workload: HOST, detail: expect.stringContaining(detail) },
  ]);
  expect(sceneWith([], facts).bench.state(HOST)).toBe(AgentState.SYNCED);
});

it("a commit that admits a project waits for the guests that are registered after it", () => {
  const scene = sceneWith(["enforced:shop"]);
  const missing = () => scene.bench.convergence(2n).missing.map(({ workload }) => workload);
  register(scene);
  scene.render(A, [WEB]);
  expect(missing()).toEqual([WEB]);
  scene.ack();
  scene.ack({ gaps: [{ workload: WEB, kind: GuestGapKind.BYPASS }] });
  expect(missing()).toEqual([WEB]);
  scene.settle();
  expect(missing()).toEqual([]);
});

it("a full host is DEGRADED, and registers its new guest as soon as there is room", () => {
  const scene = sceneWith(["admitted:shop"]);
  for (let at = 0; at < CONTAINER_GUESTS_PER_HOST; at++) register(scene, `shop_s${at}_${HOST}`);
  report(scene, "shop");
  expect(scene.bench.status(HOST).detail).toContain(`${WEB}: its host has 256 container guests`);
  expect(requests(scene)).toEqual([]);
  scene.deregister(`shop_s0_${HOST}`);
  expect(requests(scene)).toMatchObject([{ id: WEB }]);
  expect(scene.bench.state(HOST)).toBe(AgentState.SYNCED);
});

it("a guest whose project has no marker is removed, unless its host still enforces it", () => {
  const scene = sceneWith(["enforced:shop"]);
  register(scene);
  register(scene, `shop_db_${HOST}`);
  scene.render(A, [WEB]);
  scene.settle();
  scene.render(withMarkers(), [HOST]);
  expect(requests(scene)).toEqual([]);
  scene.bench.ack(scene.bench.push(HOST));
  expect(requests(scene)).toMatchObject([{ id: `shop_db_${HOST}`, isWithdrawn: true }]);
});

it("a host that reported before it was registered is asked to report again", () => {
  const scene = new GuestScene();
  scene.hello({}, "late", { facts: FACTS });
  const value = { addresses: ["10.8.0.2"], container: { project: "shop", service: "web" } };
  scene.up({ case: "inventory", value }, "late", "shop_web_late");
  scene.register("late");
  scene.render(withMarkers("enforced:shop"), ["late"]);
  expect(scene.bench.last("late", "directive").body.value).toMatchObject({
    kind: DirectiveKind.RECONNECT,
  });
});

it.each([
  [5, {}, true],
  [6, {}, undefined],
  [5, null, undefined],
])(
  "a report says whether a host's agent lacks schema level 6: level %i, guests %j",
  (schemaLevel, guests, isOld) => {
    const scene = new GuestScene();
    scene.hello(guests, HOST, { schemaLevel });
    scene.up({ case: "inventory", value: { addresses: ["10.0.0.1"] } });
    expect(requests(scene).map(({ hasOldAgent }) => hasOldAgent)).toEqual([isOld]);
  },
);
