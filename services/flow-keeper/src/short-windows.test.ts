import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import {
  FlowCheckVerdict,
  GroupFlowsRequestSchema,
  GroupFlowsResponseSchema,
  ListFlowsRequestSchema,
  ListFlowsResponseSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { FlowWorld } from "./testing/flow-world.ts";

/** Returns a world in which `batch` called `db` once, and `web` has done so for twenty minutes. */
function calledWorld(reportsRepeats: boolean): FlowWorld {
  const world = new FlowWorld(1);
  for (const host of world.hosts) host.reportsRepeats = reportsRepeats;
  world.pass();
  world.call("batch", "db");
  keepCalling(world, 20);
  return world;
}

function keepCalling(world: FlowWorld, minutes: number, isLost = false): void {
  for (let minute = 0; minute < minutes; minute += 1) {
    world.call("web", "db");
    world.pass(() => isLost);
  }
}

/** Returns the callers of `db` in a window and its gaps, after checking that groups agree. */
function list({ bus, nowS }: FlowWorld, windowS: number) {
  const query = { filter: { ids: ["db"] }, sinceUnixMs: BigInt((nowS - windowS) * 1000) };
  const ask = (verb: "flow.list" | "flow.groups", request: Uint8Array) => {
    const answer = bus.request(bus.names.api(verb), request, 20_000);
    bus.run(1_000);
    return answer.payload ?? new Uint8Array();
  };
  const listing = create(ListFlowsRequestSchema, query);
  const grouping = create(GroupFlowsRequestSchema, { ...query, keys: ["role"] });
  const { records, missing, error } = fromBinary(
    ListFlowsResponseSchema,
    ask("flow.list", toBinary(ListFlowsRequestSchema, listing)),
  );
  const grouped = fromBinary(
    GroupFlowsResponseSchema,
    ask("flow.groups", toBinary(GroupFlowsRequestSchema, grouping)),
  );
  const callers = records.flatMap(({ page, parties, flowParties }) =>
    (page?.flows ?? []).flatMap(({ lastUnixS }, at) =>
      lastUnixS < nowS - windowS ? [] : parties[flowParties[at] ?? 0]?.workload,
    ),
  );
  expect(grouped.groups.flatMap(({ caller }) => caller).sort()).toEqual(callers.sort());
  expect([grouped.missing, grouped.error?.code]).toEqual([Math.sign(missing.length), error?.code]);
  return { callers, gaps: missing.map(({ reason }) => reason), ...(error && { error }) };
}

describe("a short window", () => {
  it("has a flow that goes on, although its page is older", () => {
    const world = calledWorld(true);
    expect(list(world, 240)).toEqual({ callers: ["web"], gaps: [] });
    const { broken = [] } = world.check(["batch"], 240_000) ?? {};
    expect(broken[0]?.flow?.lastUnixS).toBeGreaterThan(world.nowS - 180);
  });

  it("has it after the flow-keepers restart", () => {
    const world = calledWorld(true);
    for (const keeper of world.keepers) {
      keeper.crash();
      keeper.start();
    }
    keepCalling(world, 2);
    expect(list(world, 240)).toEqual({ callers: ["web"], gaps: [] });
  });

  it.each([
    ["its host is offline", (world: FlowWorld) => world.setOffline("db", true)],
    ["a page is lost", (world: FlowWorld) => world.call("batch", "db")],
    ["FLOWS is lost", (world: FlowWorld) => world.bus.wipe(["FLOWS"])],
  ])("has a gap instead if %s", (_, fail) => {
    const world = calledWorld(true);
    fail(world);
    keepCalling(world, 6, true);
    expect(list(world, 240)).toEqual({ callers: [], gaps: [expect.any(String)] });
  });

  it("has a gap if it leaves out a flow of an agent that does not report repeats", () => {
    const world = calledWorld(false);
    const gaps = ["its agent reports known flows only hourly"];
    expect(list(world, 240)).toEqual({ callers: [], gaps });
    expect(list(world, 1230)).toEqual({ callers: ["batch", "web"], gaps: [] });
    expect(world.check(["batch"], 240_000)?.verdict).toBe(FlowCheckVerdict.UNSAFE);
    expect(world.check(["batch", "web"], 240_000)?.verdict).toBe(FlowCheckVerdict.SAFE);
  });

  it("is refused if hosts may have reported none of it", () => {
    expect(list(calledWorld(true), 120).error).toMatchObject({
      code: "invalid",
      message: expect.stringContaining("the shortest window is 4m"),
    });
  });
});
