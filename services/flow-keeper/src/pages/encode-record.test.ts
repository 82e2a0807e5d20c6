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
import { encodeRecord } from "./encode-record.ts";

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

it("drops outbound flows with a gap, and no inbound ones, when both do not fit in a record", () => {
  const page = create(FlowPageSchema, { outboundFromUnixS: 1n });
  const flows = { inbound: flowsWith("in", 3000), outbound: flowsWith("out", 3000) };
  const task = encodeRecord({ workload: "proxy", labels: {}, page, ...flows });
  let step = task.next();
  while (step.done !== true) step = task.next();
  expect(step.value.length).toBeLessThanOrEqual(PART_BYTES);
  const record = fromBinary(FlowRecordSchema, step.value);
  const kept = record.outboundFlowParties.map((at) => record.parties[at]?.workload);
  expect([record.page?.flows.length, record.page?.gaps]).toEqual([3000, []]);
  expect(kept[0]).toBe("out-0");
  expect(record.page?.outboundGaps).toMatchObject([
    { kind: FlowGapKind.SET_FULL, lost: BigInt(3000 - kept.length) },
  ]);
});
