import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { DAY_S } from "@ringwall/analysis";
import { partitionOf, readFlowRecord } from "@ringwall/streams";
import {
  FlowPageSchema,
  ListFlowsResponseSchema,
  StoreFlowsRequestSchema,
  StoreFlowsResponseSchema,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import { FlowWorld } from "./testing/flow-world.ts";

const LABELS = { "kubernetes.io/namespace": "shop", role: "pod" };

function call(world: FlowWorld, subject: string, payload: Uint8Array): Uint8Array {
  const answer = world.bus.request(subject, payload, 20_000);
  world.bus.run(5_000);
  if (answer.payload === undefined) throw new Error(`no answer on ${subject}`);
  return answer.payload;
}

function pageOf({ nowS }: FlowWorld, sinceS: number, hasEnded: boolean) {
  const [sinceUnixS, now] = [BigInt(sinceS), BigInt(nowS)];
  return create(FlowPageSchema, {
    day: Math.floor(nowS / DAY_S),
    id: now,
    parts: 1,
    fromUnixS: sinceUnixS,
    untilUnixS: now,
    run: { sinceUnixS, fromStart: true, endUnixS: hasEnded ? now : 0n },
  });
}

/** Returns "stored", or the error code. */
function store(
  world: FlowWorld,
  request: Parameters<typeof create<typeof StoreFlowsRequestSchema>>[1],
) {
  const message = create(StoreFlowsRequestSchema, request);
  const subject = world.bus.names.internal("flow.store", partitionOf(message.workload));
  const answer = call(world, subject, toBinary(StoreFlowsRequestSchema, message));
  const { stored, error } = fromBinary(StoreFlowsResponseSchema, answer);
  return stored ? "stored" : error?.code;
}

function list(world: FlowWorld) {
  const answer = call(world, world.bus.names.api("flow.list"), new Uint8Array());
  return fromBinary(ListFlowsResponseSchema, answer);
}

it("stores a guest's pages only from its host, also after the guest is deleted", () => {
  const world = new FlowWorld(1);
  const sinceS = world.nowS;
  const send = (workload: string, host: string) =>
    store(world, { workload, host, guestPage: pageOf(world, sinceS, true) });
  world.setGuest("pod", { host: "db", labels: LABELS });
  expect(send("pod", "cache")).toBe("denied");
  world.setGuest("pod", undefined);
  const refused = [
    send("pod", "cache"),
    send("web", "db"),
    send("invented", "db"),
    send("web", ""),
  ];
  expect(refused).toEqual(["denied", "denied", "denied", "denied"]);
  expect(send("pod", "db")).toBe("stored");
  expect(list(world).records).toMatchObject([{ workload: "pod", labels: LABELS }]);
});

it("expects no flow data from a pod on its node's network", () => {
  const world = new FlowWorld(1);
  world.setGuest("pod", { host: "db", labels: LABELS });
  world.setGuest("proxy", { host: "", labels: LABELS, hostNetwork: true });
  const missing = list(world).missing.map(({ workload }) => workload);
  expect(missing).toContain("pod");
  expect(missing).not.toContain("proxy");
});

it("keeps both runs of a guest that moves, and lets neither host replace the other's", () => {
  const world = new FlowWorld(1);
  const send = (host: string, sinceS: number, hasEnded: boolean) =>
    store(world, { workload: "pod", host, guestPage: pageOf(world, sinceS, hasEnded) });
  const firstS = world.nowS;
  world.setGuest("pod", { host: "db", labels: LABELS });
  world.setGuest("pod", { host: "cache", labels: LABELS });
  const secondS = world.nowS;
  expect([send("cache", secondS, false), send("db", firstS, true)]).toEqual(["stored", "stored"]);
  expect([send("db", secondS, true), send("db", secondS + 3600, true)]).toEqual([
    "denied",
    "denied",
  ]);
  expect(list(world).records.map(({ page }) => Number(page?.run?.sinceUnixS))).toEqual([
    firstS,
    secondS,
  ]);
});

it("ignores a run in a host's own page", () => {
  const world = new FlowWorld(1);
  expect(store(world, { workload: "db", page: pageOf(world, world.nowS, true) })).toBe("stored");
  expect(list(world).records.map(({ page }) => page?.run)).toEqual([undefined]);
});

it("purges the oldest records of deleted guests, and reports that as a gap", () => {
  const world = new FlowWorld(1, { flowGuestRecords: 2 });
  store(world, { workload: "db", page: pageOf(world, world.nowS, false) });
  for (const workload of ["running", "job-1", "job-2", "job-3"]) {
    world.setGuest(workload, { host: "db", labels: LABELS });
    const guestPage = pageOf(world, world.nowS, workload !== "running");
    expect(store(world, { workload, host: "db", guestPage })).toBe("stored");
    if (workload !== "running") world.setGuest(workload, undefined);
  }
  world.bus.run(120_000);
  const { records, missing } = list(world);
  expect(records.map(({ workload }) => workload)).toEqual(["db", "job-2", "job-3", "running"]);
  expect(missing.find(({ workload }) => workload === "running")?.reason).toContain("purged");
  const stored = [...world.bus.stream("FLOWS").records].map(readFlowRecord);
  expect(stored.map((record) => record?.workload)).toEqual(["db", "running", "job-2", "job-3"]);
});

it.each([
  [{}, "invalid"],
  [{ sampleFlows: "accept" }, "stored"],
] as const)("with the options %j, a page of sample flows is %s", (options, result) => {
  const world = new FlowWorld(1, options);
  const page = { ...pageOf(world, world.nowS, false), sample: true };
  expect(store(world, { workload: "web", page })).toBe(result);
  expect(list(world).sample).toBe(result === "stored");
});
