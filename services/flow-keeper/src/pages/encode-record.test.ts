import { create, fromBinary } from "@bufbuild/protobuf";
import { addressBytes } from "@ringwall/analysis";
import { PART_BYTES } from "@ringwall/streams";
import {
  FlowGapKind,
  FlowPageSchema,
  FlowPartySchema,
  FlowRecordSchema,
  FlowSchema,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import { type AttributedPage, encodeRecord } from "./encode-record.ts";

/** Returns flows with as many workloads, each of which takes about 130 bytes. */
const flowsWith = (name: string, count: number) =>
  Array.from({ length: count }, (_, at) => ({
    party: create(FlowPartySchema, { workload: `${name}-${at}`, labels: { note: "x".repeat(80) } }),
    flow: create(FlowSchema, {
      source: addressBytes(`10.0.${at >> 8}.${at & 255}`),
      prefixLength: 32,
      connections: 1n,
    }),
  }));

function store(flows: Pick<AttributedPage, "inbound" | "outbound">) {
  const page = create(FlowPageSchema, { outboundFromUnixS: 1n });
  const task = encodeRecord({ workload: "proxy", labels: {}, page, ...flows });
  let step = task.next();
  while (step.done !== true) step = task.next();
  expect(step.value.length).toBeLessThanOrEqual(PART_BYTES);
  return fromBinary(FlowRecordSchema, step.value);
}

it("drops outbound flows with a gap, and no inbound ones, when both do not fit in a record", () => {
  const record = store({ inbound: flowsWith("in", 3000), outbound: flowsWith("out", 3000) });
  const kept = record.outboundFlowParties.map((at) => record.parties[at]?.workload);
  expect([record.page?.flows.length, record.page?.gaps]).toEqual([3000, []]);
  expect(kept[0]).toBe("out-0");
  expect(record.page?.outboundGaps).toMatchObject([
    { kind: FlowGapKind.SET_FULL, lost: BigInt(3000 - kept.length) },
  ]);
});

function namedFlow(address: string, names: string[], prefixLength = 32) {
  const flow = create(FlowSchema, {
    source: addressBytes(address),
    prefixLength,
    names,
    connections: 1n,
  });
  return { party: create(FlowPartySchema), flow };
}

it("stores at most four valid names, and only for a single destination", () => {
  const outbound = [
    namedFlow("192.0.2.1", ["*.test", "\u001b[2J", "a.test", "a".repeat(300), "fifth.test"]),
    namedFlow("192.0.2.0", ["a.test"], 24),
  ];
  const { page } = store({ inbound: [namedFlow("192.0.2.1", ["a.test"])], outbound });
  expect(page).toMatchObject({
    flows: [{ names: [] }],
    outboundFlows: [{ names: ["a.test"] }, { names: [] }],
  });
});

it.each([
  ["without names", []],
  ["with long names", [..."abcd"].map((letter) => `${letter.repeat(60)}.test`)],
])("keeps a busy name and every connection among 9,000 flows %s", (_, names) => {
  const others = Array.from({ length: 9000 }, (_, at) =>
    namedFlow(`198.18.${at >> 8}.${at & 255}`, names),
  );
  const busy = namedFlow("198.18.99.1", ["api.test"]);
  busy.flow.connections = 1000n;
  const { outboundFlows = [], outboundGaps } =
    store({ inbound: [], outbound: [...others, busy] }).page ?? {};
  expect(outboundFlows.at(-1)).toEqual(busy.flow);
  expect(outboundFlows.reduce((sum, { connections }) => sum + connections, 0n)).toBe(10_000n);
  expect(outboundFlows.filter((flow) => flow.prefixLength < 32 && flow.names.length > 0)).toEqual(
    [],
  );
  expect(outboundGaps).toEqual([]);
});
