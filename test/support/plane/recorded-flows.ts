import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { addressBytes, DAY_S } from "@ringwall/analysis";
import type { Bus } from "@ringwall/bus";
import { partitionOf } from "@ringwall/streams";
import {
  FlowAnswer,
  FlowVerdict,
  StoreFlowsRequestSchema,
  StoreFlowsResponseSchema,
} from "@ringwall/wire";
import { expect } from "vitest";

const REQUEST = { timeout: 60_000 };

/**
 * Stores flow pages for db-1 as its host would. They cover the last `days` days through tomorrow,
 * and their only flow is a recent one from web-1. With `outbound`, db-1 also called that port of web-1.
 * `workload` and `source` stand in for db-1 and the address of web-1.
 */
export async function recordFlows(
  bus: Bus,
  days = 8,
  outbound = false,
  workload = "db-1",
  source = "10.30.0.1",
): Promise<void> {
  const nowMs = Date.now();
  const nowS = BigInt(Math.floor(nowMs / 1_000));
  const today = Math.floor(nowMs / 1_000 / DAY_S);
  for (let day = today - days; day <= today + 1; day += 1) {
    const flow = {
      source: addressBytes(source),
      prefixLength: 32,
      protocol: 6,
      port: 5432,
      connections: 1204n,
      answer: FlowAnswer.ANSWERED,
      verdict: FlowVerdict.ALLOWED,
      firstUnixS: nowS,
      lastUnixS: nowS,
    };
    const page = {
      day,
      id: BigInt(nowMs * 2),
      parts: 1,
      flows: day === today ? [flow] : [],
      ...(outbound && {
        outboundFlows: day === today ? [flow] : [],
        outboundFromUnixS: BigInt(day * DAY_S),
      }),
      fromUnixS: BigInt(day * DAY_S),
      untilUnixS: BigInt((day + 1) * DAY_S),
    };
    const asked = create(StoreFlowsRequestSchema, { workload, page });
    const subject = bus.names.internal("flow.store", partitionOf(workload));
    const answer = await bus.nc.request(subject, toBinary(StoreFlowsRequestSchema, asked), REQUEST);
    expect(fromBinary(StoreFlowsResponseSchema, answer.data)).toMatchObject({ stored: true });
  }
}
