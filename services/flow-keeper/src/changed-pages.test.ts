import { create, fromBinary } from "@bufbuild/protobuf";
import { DAY_S } from "@ringwall/analysis";
import { partitionOf } from "@ringwall/streams";
import { type FlowPage, FlowPageSchema, StoreFlowsResponseSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { BasePages } from "./pages/base-pages.ts";
import { storeRequest } from "./testing/counted-host.ts";
import { FlowWorld } from "./testing/flow-world.ts";

const callers = (count: number) => [...new Array(count).keys()];

/** Returns a page in which each of these callers has `id` connections, allowed by the rule of that name. */
function pageOf(nowS: number, id: bigint, baseId: bigint, from: readonly number[]): FlowPage {
  const now = BigInt(nowS);
  const flows = from.map((at) => ({
    source: Uint8Array.of(10, 9, at >> 8, at),
    prefixLength: 32,
    protocol: 6,
    port: 443,
    connections: id,
    rule: 1,
    firstUnixS: now,
    lastUnixS: now,
  }));
  const times = { day: Math.floor(nowS / DAY_S), fromUnixS: now, untilUnixS: now };
  return create(FlowPageSchema, { ...times, id, baseId, parts: 1, flows, ruleIds: [`${id}`] });
}

function store({ bus, nowS }: FlowWorld, id: bigint, baseId: bigint, from: readonly number[]) {
  const request = storeRequest("db", pageOf(nowS, id, baseId, from));
  const answer = bus.request(bus.names.internal("flow.store", partitionOf("db")), request);
  bus.run(2_000);
  const { stored, isBase } = fromBinary(
    StoreFlowsResponseSchema,
    answer.payload ?? Uint8Array.of(),
  );
  return isBase ? "base" : stored ? "stored" : "not stored";
}

const total = (world: FlowWorld) => world.groups().reduce((sum, [, , count]) => sum + count, 0);

describe("the changes to a page", () => {
  it("count once, also in a record whose flows were merged to fit", () => {
    const world = new FlowWorld(1);
    expect(store(world, 1n, 0n, callers(10_000))).toBe("base");
    expect(store(world, 2n, 1n, [5, 10_000])).toBe("base");
    expect(total(world)).toBe(10_003);
    expect(store(world, 2n, 1n, [5, 10_000])).toBe("not stored");
    expect(store(world, 4n, 3n, [6])).toBe("not stored");
    expect(total(world)).toBe(10_003);
  });

  it("bring back the whole page after FLOWS was lost, and are not stored after a restart", () => {
    const world = new FlowWorld(1);
    // With one flow-keeper, the partition keeps its owner when the server restarts.
    world.keepers[1]?.crash();
    world.bus.run(60_000);
    store(world, 1n, 0n, callers(100));
    world.bus.wipe(["FLOWS"]);
    world.bus.run(60_000);
    expect(store(world, 2n, 1n, [100])).toBe("base");
    for (const keeper of world.keepers) {
      keeper.crash();
      keeper.start();
    }
    world.bus.run(60_000);
    expect(store(world, 3n, 2n, [101])).toBe("not stored");
    expect(total(world)).toBe(102);
    expect(store(world, 4n, 0n, [1])).toBe("stored");
  });

  it("keep each flow's rule, and no rule that is no longer used", () => {
    const bases = new BasePages();
    let page: FlowPage | undefined = pageOf(1, 1n, 0n, callers(100));
    for (const id of [2n, 3n]) {
      bases.keep("db", page ?? expect.unreachable());
      page = bases.complete("db", pageOf(1, id, id - 1n, [5]));
    }
    const rules = page?.flows.map(({ rule }) => page.ruleIds[rule - 1]);
    expect(rules).toEqual(["3", ...new Array(99).fill("1")]);
    expect(page).toMatchObject({ baseId: 0n, ruleIds: ["3", "1"] });
  });
});
