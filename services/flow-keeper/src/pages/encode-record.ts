import { create, toBinary } from "@bufbuild/protobuf";
import { type Task, yieldToMailbox } from "@ringwall/actor";
import { destinationNames } from "@ringwall/analysis";
import { PART_BYTES } from "@ringwall/streams";
import { type FlowPage, type FlowParty, FlowRecordSchema } from "@ringwall/wire";
import { type AttributedFlow, fitFlows, withNames } from "./fit-flows.ts";

/** Initial limit on the flows of each direction. It is halved until the record fits in one message. */
const MAX_FLOWS = 8_192;

/** A page whose remote addresses have been attributed. */
export interface AttributedPage {
  readonly workload: string;
  /** For a guest, the host that sent the page. */
  readonly host?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly page: FlowPage;
  readonly inbound: readonly AttributedFlow[];
  readonly outbound: readonly AttributedFlow[];
}

/**
 * Encodes a FlowRecord that fits in one message. Outbound flows get only the room that inbound flows
 * leave, so that a host that calls many addresses loses no inbound evidence.
 */
export function* encodeRecord(reported: AttributedPage): Task<Uint8Array> {
  const page = {
    ...reported,
    inbound: reported.inbound.map((each) => withNames(each, [])),
    outbound: reported.outbound.map((each) => withNames(each, destinationNames(each.flow))),
  };
  const whole = encode(page, MAX_FLOWS, MAX_FLOWS);
  if (whole.length <= PART_BYTES) return whole;
  const inbound = yield* shrink((most) => encode(page, most, undefined));
  const both = yield* shrink((most) => encode(page, inbound.most, most));
  return both.payload.length <= PART_BYTES ? both.payload : inbound.payload;
}

/** Halves the number of flows until the payload fits or has none left. */
function* shrink(
  encodeAtMost: (most: number) => Uint8Array,
): Task<{ readonly most: number; readonly payload: Uint8Array }> {
  for (let most = MAX_FLOWS; ; most = Math.floor(most / 2)) {
    yield* yieldToMailbox();
    const payload = encodeAtMost(most);
    if (payload.length <= PART_BYTES || most === 0) return { most, payload };
  }
}

/** Without `mostOutbound`, the record says that outbound flows are not recorded. */
function encode(
  { workload, host = "", labels, page, ...flows }: AttributedPage,
  mostInbound: number,
  mostOutbound: number | undefined,
): Uint8Array {
  const hasOutbound = mostOutbound !== undefined;
  const inbound = fitFlows(flows.inbound, mostInbound);
  const outbound = fitFlows(hasOutbound ? flows.outbound : [], mostOutbound ?? 0);
  const indexes = new Map<FlowParty, number>();
  const indexOf = ({ party }: AttributedFlow) => {
    const index = indexes.get(party) ?? indexes.size;
    indexes.set(party, index);
    return index;
  };
  const record = create(FlowRecordSchema, {
    workload,
    host,
    labels: { ...labels },
    flowParties: inbound.flows.map(indexOf),
    outboundFlowParties: outbound.flows.map(indexOf),
    parties: [...indexes.keys()],
    page: {
      ...page,
      flows: inbound.flows.map(({ flow }) => flow),
      gaps: page.gaps.concat(inbound.gap ?? []),
      outboundFlows: outbound.flows.map(({ flow }) => flow),
      outboundGaps: hasOutbound ? page.outboundGaps.concat(outbound.gap ?? []) : [],
      outboundFromUnixS: hasOutbound ? page.outboundFromUnixS : 0n,
    },
  });
  return toBinary(FlowRecordSchema, record);
}
