import { FlowAnswer, Protocol } from "@ringwall/wire";
import { protocolOf } from "./protocol.ts";
import type { ObservedFlow } from "./stored-day.ts";

/** Combines the answers that one flow got on two days. A port that is used on two days is not ephemeral. */
export function joinAnswers(one: FlowAnswer, other: FlowAnswer): FlowAnswer {
  if (one === FlowAnswer.UNANSWERED) return other;
  if (other === FlowAnswer.UNANSWERED) return one;
  return one === FlowAnswer.EPHEMERAL ? FlowAnswer.ANSWERED : one;
}

/**
 * Separates one workload's flows, added up over days, into traffic that something depends on and noise: unanswered
 * flows and past ephemeral ports. A caller that connected to several ephemeral TCP ports is not noise. That is how
 * passive FTP and RPC work, and the next connection would be denied.
 */
export function splitNoise(flows: readonly ObservedFlow[]): {
  readonly needed: readonly ObservedFlow[];
  readonly noise: readonly ObservedFlow[];
} {
  const bySource = Map.groupBy(flows.filter(isEphemeralTcp), ({ source }) => source.cidr);
  const isRecurring = (flow: ObservedFlow) =>
    isEphemeralTcp(flow) && (bySource.get(flow.source.cidr)?.length ?? 0) > 1;
  const isNoise = (flow: ObservedFlow) =>
    flow.answer === FlowAnswer.UNANSWERED ||
    (flow.answer === FlowAnswer.EPHEMERAL && !isRecurring(flow));
  return { needed: flows.filter((flow) => !isNoise(flow)), noise: flows.filter(isNoise) };
}

function isEphemeralTcp({ answer, protocol }: ObservedFlow): boolean {
  return answer === FlowAnswer.EPHEMERAL && protocolOf(protocol) === Protocol.TCP;
}
