import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { addressBytes, DAY_S } from "@ringwall/analysis";
import { partitionOf } from "@ringwall/streams";
import {
  ListFlowsRequestSchema,
  ListFlowsResponseSchema,
  StoreFlowsRequestSchema,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import { CALLED, FlowWorld } from "./testing/flow-world.ts";

const MESSAGE_BYTES = 1_048_576;
const LARGE_LABELS = Object.fromEntries(
  Array.from({ length: 60 }, (_, at) => [`${at}`.padStart(60, "k"), "v".repeat(60)]),
);

it("lists records in messages that fit, after a relabel has enlarged them", () => {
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

  const [listed, gaps]: [string[], string[]] = [[], []];
  let after = "";
  do {
    const request = create(ListFlowsRequestSchema, { filter: { ids: [...CALLED] }, after });
    const payload = call(bus.names.api("flow.list"), toBinary(ListFlowsRequestSchema, request));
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
