import { FIRST_EPHEMERAL_PORT, L4 } from "@ringwall/nftables";
import { FlowAnswer } from "@ringwall/wire";
import { type FlowTableReading, formatFlowKey, formatPortKey } from "../tables/parse-flow-table.ts";
import { sinceOf } from "../tables/recording-layout.ts";
import type { ObservedFlow } from "./day-page.ts";

/** How long a TCP answer may take, in seconds. */
const ANSWER_TIMEOUT_S = 5;
/** Times derived from the kernel's timeouts may be off by this many seconds. */
const TOLERANCE_S = 2;
/** A port that a caller has used for this many seconds belongs to a service, even while the service is down. */
const LONG_LIVED_S = 600;

/** The data from which `classifyAnswer` decides whether a flow was answered. */
export interface AnswerEvidence {
  readonly reading: FlowTableReading;
  /** Unix seconds of the reading. */
  readonly nowS: number;
  /** Unix seconds at which a full set last failed to record a TCP answer. */
  readonly answerLostS: number;
  /** Unix seconds of the earliest known attempt of undecided flows. `firstS` is only a lower bound. */
  readonly attempts?: WeakMap<ObservedFlow, number>;
}

/**
 * Decides whether a flow reached a service. Verdicts ignore unanswered and ephemeral flows, so a flow gets one of
 * those values only on complete evidence.
 */
export function classifyAnswer(flow: ObservedFlow, evidence: AnswerEvidence): FlowAnswer {
  const answer = classifyDelivery(flow, evidence);
  const { listening, published } = evidence.reading;
  const isDelivered = answer === FlowAnswer.ANSWERED || answer === FlowAnswer.EPHEMERAL;
  if (!isDelivered || flow.key.port < FIRST_EPHEMERAL_PORT) return answer;
  const port = formatPortKey(flow.key);
  const isLasting = flow.open > 0 || flow.lastS - flow.firstS >= LONG_LIVED_S;
  if (isLasting || published?.has(port) === true) return FlowAnswer.ANSWERED;
  if (listening === undefined) return answer;
  return listening.has(port) ? FlowAnswer.ANSWERED : FlowAnswer.EPHEMERAL;
}

function classifyDelivery(flow: ObservedFlow, evidence: AnswerEvidence): FlowAnswer {
  const { answer, key } = flow;
  if (answer === FlowAnswer.ANSWERED || answer === FlowAnswer.EPHEMERAL) return answer;
  if (key.protocol === L4.tcp) return tcpAnswer(flow, evidence);
  return key.protocol === L4.udp ? udpAnswer(flow, evidence) : answer;
}

function tcpAnswer(
  flow: ObservedFlow,
  { reading, nowS, answerLostS, attempts }: AnswerEvidence,
): FlowAnswer {
  if (isDuring(flow, reading.answered.get(formatFlowKey(flow.key)), nowS))
    return FlowAnswer.ANSWERED;
  if (flow.firstS <= answerLostS) return FlowAnswer.UNSPECIFIED;
  // Retries do not restart the wait, or a persistent caller would never count as unanswered.
  const waitedS = nowS - (attempts?.get(flow) ?? flow.lastS);
  return waitedS >= ANSWER_TIMEOUT_S ? FlowAnswer.UNANSWERED : flow.answer;
}

/** UDP needs no reply to be real traffic: syslog and statsd never send one. A socket at the port is enough. */
function udpAnswer(flow: ObservedFlow, { reading, nowS }: AnswerEvidence): FlowAnswer {
  const { openUdp, published, table, upgraded } = reading;
  const port = formatPortKey(flow.key);
  if (published?.has(port) === true) return FlowAnswer.ANSWERED;
  if (openUdp === undefined) return FlowAnswer.UNSPECIFIED;
  if (isDuring(flow, openUdp.get(port), nowS)) return FlowAnswer.ANSWERED;
  // This table knows nothing about datagrams that arrived before a reboot or an upgrade.
  return flow.firstS < sinceOf(upgraded ?? table) - TOLERANCE_S
    ? flow.answer
    : FlowAnswer.UNANSWERED;
}

/** True if an event `idleS` seconds ago happened after the flow began. */
function isDuring({ firstS }: ObservedFlow, idleS: number | undefined, nowS: number): boolean {
  return idleS !== undefined && nowS - idleS >= firstS - TOLERANCE_S;
}
