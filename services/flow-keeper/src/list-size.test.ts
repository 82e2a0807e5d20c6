import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { addressBytes, DAY_S } from "@ringwall/analysis";
import { partitionOf } from "@ringwall/streams";
import {
  ListFlowsRequestSchema,
  ListFlowsResponseSchema,
  StoreFlowsRequestSchema,
} from "@ringwall/wire";
import { expect, it, vi } from "vitest";
import { RegistryView } from "./estate/registry-view.ts";
import { CALLED, FlowWorld } from "./testing/flow-world.ts";

const MESSAGE_BYTES = 1_048_576;
const LARGE_LABELS = Object.fromEntries(
  Array.from({ length: 60 }, (_, at) => [`${at}`.padStart(60, "k"), "v".repeat(60)]),
);

/** Returns a function that lists a page. A relabel has enlarged two records, so each takes a page. */
function twoPages() {
  const world = new FlowWorld(1);
  const { bus } = world;
  const call = (subject: string, payload: Uint8Array): Uint8Array => {
    const answer = bus.request(subject, payload, 20_000);
    bus.run(5_000);
    return answer.payload ?? new Uint8Array();
  };
  const peers = Array.from({ length: 100 }, (_, at) => `10.1.0.${at + 1}`);
  for (const [at, address] of peers.entries()) world.move(`peer-${at}`, address);
  bus.run(5_000);
  const now = BigInt(world.nowS);
  const times = { firstUnixS: now, lastUnixS: now };
  for (const [workload, count] of [
    ["cache", 50],
    ["db", 100],
  ] as const) {
    const flows = peers
      .slice(0, count)
      .map((peer) => ({ source: addressBytes(peer), prefixLength: 32, protocol: 6, ...times }));
    const day = Math.floor(world.nowS / DAY_S);
    const page = { day, id: now, parts: 1, fromUnixS: now, untilUnixS: now, flows };
    const request = create(StoreFlowsRequestSchema, { workload, page });
    const subject = bus.names.internal("flow.store", partitionOf(workload));
    call(subject, toBinary(StoreFlowsRequestSchema, request));
  }
  for (const [at, address] of peers.entries()) world.move(`peer-${at}`, address, LARGE_LABELS);
  bus.run(5_000);
  const list = (after: string) => {
    const request = create(ListFlowsRequestSchema, { filter: { ids: [...CALLED] }, after });
    return call(bus.names.api("flow.list"), toBinary(ListFlowsRequestSchema, request));
  };
  return { world, list };
}

it("prepares a listing once for its pages, but again for a first page and after ten seconds", () => {
  const { world, list } = twoPages();
  using members = vi.spyOn(RegistryView.prototype, "members");
  const readsFleet = (after: string) => {
    members.mockClear();
    list(after);
    return members.mock.calls.length > 0;
  };
  const { next } = fromBinary(ListFlowsResponseSchema, list(""));
  expect([readsFleet(next), readsFleet("")]).toEqual([false, true]);
  world.bus.run(10_000);
  expect(readsFleet(next)).toBe(true);
});

it("lists records in messages that fit, after a relabel has enlarged them", () => {
  const { list } = twoPages();
  const [listed, gaps]: [string[], string[]] = [[], []];
  let after = "";
  do {
    const payload = list(after);
    expect(payload.length).toBeLessThan(MESSAGE_BYTES);
    const { records, missing, next } = fromBinary(ListFlowsResponseSchema, payload);
    for (const { workload, parties } of records) {
      expect(parties[0]?.labels).toEqual(LARGE_LABELS);
      listed.push(workload);
    }
    gaps.push(...missing.map(({ workload, gap }) => `${workload} ${gap?.fromUnixS}`));
    after = next;
  } while (after !== "");
  expect(listed).toEqual(["cache", "db"]);
  expect(gaps).toEqual([...new Set(gaps)]);
});
