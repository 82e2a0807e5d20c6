import { create } from "@bufbuild/protobuf";
import { addressBytes, DAY_S } from "@ringwall/analysis";
import { FlowAnswer, type FlowRecord, FlowRecordSchema, FlowVerdict } from "@ringwall/wire";
import type { Reported } from "../../support/plane/operator.ts";

/** Callers of each workload. */
export const CALLERS = 50;

/**
 * Yields a workload's daily flow pages: the next 50 workloads call it on one port, and each flow is
 * recorded as not allowed.
 */
export function* dailyRecords(
  workloads: readonly Reported[],
  at: number,
  days: number,
): Generator<FlowRecord, void, void> {
  const callers = Array.from(
    { length: CALLERS },
    (_, next) => workloads[(at + next + 1) % workloads.length],
  ).flatMap((each) => each ?? []);
  const today = Math.floor(Date.now() / 1_000 / DAY_S);
  for (let day = today - days + 1; day <= today; day += 1) {
    const [from, until] = [BigInt(day * DAY_S), BigInt((day + 1) * DAY_S)];
    yield create(FlowRecordSchema, {
      workload: workloads[at]?.id ?? "",
      parties: callers.map(({ id, labels }) => ({ workload: id, labels: { ...labels } })),
      flowParties: callers.map((_, party) => party),
      page: {
        day,
        id: BigInt(day),
        parts: 1,
        fromUnixS: from,
        untilUnixS: until,
        flows: callers.map(({ addresses: [address = ""] }) => ({
          source: addressBytes(address),
          prefixLength: 32,
          protocol: 6,
          port: 443,
          connections: 10n,
          firstUnixS: from,
          lastUnixS: until - 1n,
          answer: FlowAnswer.ANSWERED,
          verdict: FlowVerdict.NOT_ALLOWED,
        })),
      },
    });
  }
}
