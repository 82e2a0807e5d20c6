import { fromBinary } from "@bufbuild/protobuf";
import { candidatesOf } from "@ringwall/analysis";
import { ListFlowsResponseSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { FlowWorld } from "./testing/flow-world.ts";

const ADDRESS = "10.0.9.9";

/** Returns a world in which db has reported one call from an address that nobody has registered. */
function afterUnknownCall() {
  const world = new FlowWorld(1);
  world.hosts[0].called(ADDRESS, 443, world.nowS);
  world.pass();
  return world;
}

/** Returns who may have called db. An unknown source is empty. */
function callers({ bus }) {
  const answer = bus.request(bus.names.api("flow.list"), new Uint8Array(), 20_000);
  bus.run(5_000);
  const { records } = fromBinary(ListFlowsResponseSchema, answer.payload);
  const { parties } = records.find(({ workload }) => workload === "db");
  return parties.flatMap(candidatesOf).map(({ workload }) => workload);
}

const writes = ({ bus }) => [...bus.stream("FLOWS").records].at(-1).sequence;

it("gives a flow to a workload that was registered after the page was stored, with one write", () => {
  const world = afterUnknownCall();
  expect(callers(world)).toEqual([""]);
  const before = writes(world);
  world.move("job", ADDRESS);
  world.bus.run(60_000);
  expect(callers(world)).toEqual(["job"]);
  expect(writes(world)).toBe(before + 1);
});

it("leaves a flow to its address if that was registered much later", () => {
  const world = afterUnknownCall();
  const before = writes(world);
  world.bus.run(600_000);
  world.move("job", ADDRESS);
  world.bus.run(60_000);
  expect(callers(world)).toEqual(["", "job"]);
  expect(writes(world)).toBe(before);
});
