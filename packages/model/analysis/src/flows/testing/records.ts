import { create, type MessageInitShape } from "@bufbuild/protobuf";
import {
  FlowAnswer,
  type FlowPartySchema,
  type FlowRecord,
  FlowRecordSchema,
  type FlowSchema,
  FlowVerdict,
} from "@ringwall/wire";
import { addressBytes } from "../source.ts";
import { DAY_S } from "../stored-day.ts";

/** Shorthand for a flow in tests. */
export interface TestFlow {
  /** An address, or a prefix. */
  readonly from: string;
  readonly port?: number;
  readonly protocol?: number;
  readonly party?: MessageInitShape<typeof FlowPartySchema>;
  readonly more?: MessageInitShape<typeof FlowSchema>;
}

/** Builds a record that covers a workload's whole day with these outbound flows. `from` is the destination. */
export function outboundRecord(
  workload: string,
  day: number,
  flows: readonly TestFlow[],
): FlowRecord {
  const { page, flowParties, ...record } = dayRecord(workload, day, flows);
  return create(FlowRecordSchema, {
    ...record,
    flowParties: [],
    outboundFlowParties: flowParties,
    ...(page && {
      page: { ...page, flows: [], outboundFlows: page.flows, outboundFromUnixS: page.fromUnixS },
    }),
  });
}

/** Builds a record that covers a workload's whole day and contains these flows. */
export function dayRecord(
  workload: string,
  day: number,
  flows: readonly TestFlow[],
  page: MessageInitShape<typeof FlowRecordSchema>["page"] = {},
): FlowRecord {
  return create(FlowRecordSchema, {
    workload,
    parties: flows.map(({ party = {} }) => party),
    flowParties: flows.map((_, at) => at),
    page: {
      day,
      id: 1n,
      fromUnixS: BigInt(day * DAY_S),
      untilUnixS: BigInt((day + 1) * DAY_S),
      flows: flows.map(({ from, port = 443, protocol = 6, more = {} }) => {
        const [address = "", length] = from.split("/");
        const source = addressBytes(address);
        return {
          source,
          prefixLength: Number(length ?? source.length * 8),
          protocol,
          port,
          connections: 1n,
          answer: FlowAnswer.ANSWERED,
          verdict: FlowVerdict.NOT_ALLOWED,
          firstUnixS: BigInt(day * DAY_S + 60),
          lastUnixS: BigInt(day * DAY_S + 120),
          ...more,
        };
      }),
      ...page,
    },
  });
}
