import { create } from "@bufbuild/protobuf";
import { compareBytes } from "@ringwall/byte-order";
import { type Configuration, clusterHoldReason, type WorkloadSpec } from "@ringwall/policy";
import {
  FlowAnswer,
  type FlowGap,
  FlowGapKind,
  FlowGapSchema,
  type FlowParty,
  FlowVerdict,
  Protocol,
} from "@ringwall/wire";
import { hostRoute } from "../connections/address-classes.ts";
import { closingWorkloads } from "../connections/connection-changes.ts";
import { RecordedConnections } from "../connections/recorded-connections.ts";
import { BrokenFlows, mergeAcrossDays, type WorkloadFlow } from "./broken-flows.ts";
import type { FlowTable, Span } from "./flow-table.ts";
import { closingHeldPods } from "./held-pods.ts";
import { splitNoise } from "./noise.ts";
import { protocolOf, recordedPort, targetText, VRRP } from "./protocol.ts";
import { withPublishedCalls } from "./published-calls.ts";
import { recordedFallbacks } from "./recorded-fallbacks.ts";
import { type ReplicaHistory, replicaHistories } from "./replicas.ts";
import {
  candidatesOf,
  namesText,
  recordedCaller,
  type Source,
  withLaterHolders,
} from "./source.ts";
import type { FlowDirection, ObservedFlow, StoredDay } from "./stored-day.ts";
import { standbyAdvertisements } from "./vrrp-standby.ts";

/** Number of workloads processed between two yields. */
const WORKLOADS_PER_STEP = 500;
/** Keeps a response with 1,000 gaps within one message. */
const DETAIL_LENGTH = 140;

/** The recorded flows of one direction. */
export interface FlowEvidence {
  readonly table: FlowTable;
  /** Returns the gaps in a workload's flow data. */
  readonly missing: (workload: string) => readonly FlowGap[];
}

/**
 * The input of `checkFlows`: a configuration change and the recorded flows to replay against it.
 * `table` and `missing` are those of inbound flows.
 */
export interface FlowCheckInput extends FlowEvidence {
  readonly before: Configuration;
  readonly after: Configuration;
  readonly workloads: readonly WorkloadSpec[];
  /** Workloads that the author explicitly takes out of enforced mode. */
  readonly weakened?: readonly string[];
  /**
   * Workloads whose flows are replayed even if the change closes nothing among the registered
   * workloads, because it may cut off a job that has no pod now. Their gaps then do not count.
   */
  readonly alsoReplayed?: readonly string[];
  /** Without it, no workload has outbound flow data. */
  readonly outbound?: FlowEvidence;
  readonly span: Span;
  /**
   * Returns the workloads that took over an address since `sinceS`. A host resends its newest page
   * only for new flows, so traffic from an address's new holder may hide behind a known flow. Omit
   * this if the recorded data is complete.
   */
  readonly holdersSince?: (
    cidr: string,
    sinceS: number,
    recorder: string,
    direction: FlowDirection,
  ) => readonly FlowParty[];
  /** Receives all newly denied flows and the gaps of each workload on which the draft closes anything. */
  readonly onChecked?: (
    workload: string,
    direction: FlowDirection,
    broken: readonly ObservedFlow[],
    gaps: readonly WorkloadFlowGap[],
  ) => void;
}

/** A period in which a workload may have had connections that were not recorded. */
export interface WorkloadFlowGap {
  readonly workload: string;
  readonly direction: FlowDirection;
  readonly gap: FlowGap;
}

/** The effect that a draft would have on the observed flows. */
export interface FlowCheck {
  readonly verdict: "safe" | "unsafe" | "unknown";
  /**
   * Up to 1,000 newly denied flows, ranked by connection count per workload, then per flow.
   */
  readonly broken: readonly WorkloadFlow[];
  /** Total number of newly denied flows, including those not in `broken`. */
  readonly brokenCount: number;
  /** Newly denied flows to closed TCP and UDP ports, such as scans. They make nothing unsafe. */
  readonly unanswered: readonly WorkloadFlow[];
  /** Newly denied one-off flows to ephemeral ports that have since closed. They make nothing unsafe. */
  readonly ephemeral: readonly WorkloadFlow[];
  /** Gaps in the flow data of the workloads and directions in which the draft closes anything. */
  readonly missing: readonly WorkloadFlowGap[];
}

/** A snapshot of one workload's flow data in one direction. */
export interface RecordedEnd {
  readonly workload: string;
  readonly direction: FlowDirection;
  /** Its own pages, and for a pod those of its replicas. */
  readonly days: readonly CountedDay[];
  readonly gaps: readonly WorkloadFlowGap[];
}

/** A page with the cutoff time for its flows. */
interface CountedDay {
  readonly day: StoredDay;
  /** 0 for a page whose flows may have recurred without the host resending it. */
  readonly sinceS: number;
}

/**
 * Replays recorded flows against a draft. Each flow is evaluated against the rules of the workload
 * that recorded it, so complete flow data is required only where the draft closes something. Yields
 * between phases, each of which takes a few hundred milliseconds on a large fleet. Throws
 * FleetTooLargeError.
 */
export function* checkFlows(question: FlowCheckInput): Generator<void, FlowCheck, void> {
  const { before, after, workloads, weakened, missing, outbound, span } = question;
  const table = withPublishedCalls(question.table, after, workloads);
  const fallbacks = recordedFallbacks(question.table, outbound?.table);
  const closing = closingWorkloads(before, after, workloads, weakened, fallbacks);
  yield;
  const registered = new Set(workloads.map(({ id }) => id));
  const endsOf = (direction: FlowDirection, evidence: FlowEvidence | undefined): RecordedEnd[] => {
    const closed = new Set(closing[direction]);
    const others = question.alsoReplayed?.filter((id) => !closed.has(id)) ?? [];
    return [
      ...recordedEnds(closing[direction], direction, evidence, span, registered),
      ...recordedEnds(others, direction, evidence, span, registered).map((end) => ({
        ...end,
        gaps: [],
      })),
    ];
  };
  // Take a snapshot: these lists are immutable, even if the tables change between yields.
  const ends = [...endsOf("inbound", { table, missing }), ...endsOf("outbound", outbound)];
  const standby = standbyAdvertisements(table, outbound?.table, workloads, span);
  const callers = new Callers(question.holdersSince, sizeOf(ends.flatMap(({ days }) => days)));
  for (const [at, end] of ends.entries()) {
    for (const { day, sinceS } of end.days) {
      const newestS = sinceS === 0 ? day.untilS : undefined;
      for (const source of day.sources(sinceS)) callers.add(source, newestS, end);
    }
    if (at % WORKLOADS_PER_STEP === 0) yield;
  }
  const parties = [...callers.list, ...standby.map(({ remote }) => remote)].map(recordedCaller);
  // Most drafts close nothing and so replay no flow, which spares the model of the whole fleet.
  let recorded: RecordedConnections | undefined;
  const outcomeOf = (
    { workload, direction }: Pick<RecordedEnd, "workload" | "direction">,
    party: number,
    flow: Pick<ObservedFlow, "protocol" | "port">,
  ) => {
    recorded ??= new RecordedConnections(before, after, workloads, parties, weakened, fallbacks);
    const [protocol, port] = [protocolOf(flow.protocol), recordedPort(flow.protocol, flow.port)];
    return direction === "inbound"
      ? recorded.outcome(workload, party, protocol, port)
      : recorded.outboundOutcome(workload, party, protocol, port);
  };
  yield;
  const [broken, unanswered, ephemeral] = [new BrokenFlows(), new BrokenFlows(), new BrokenFlows()];
  const unknown = heldPodGaps(question);
  let next = 0;
  for (const [at, end] of ends.entries()) {
    if (at % WORKLOADS_PER_STEP === 0) yield;
    const { workload, direction, days, gaps } = end;
    const closed: ObservedFlow[] = [];
    const conditional: ObservedFlow[] = [];
    for (const flow of flowsOf(days)) {
      const party = callers.places[next] ?? -1;
      next += 1;
      // Always-accept ports stay open whatever the policy says, so no draft can close them.
      if (flow.verdict === FlowVerdict.ALWAYS_ACCEPTED) continue;
      const outcome = outcomeOf(end, party, flow);
      if (outcome === "closed") closed.push(flow);
      if (outcome === "unclear") unknown.push({ workload, direction, gap: unclearGap(flow) });
      if (outcome === "conditional") conditional.push(flow);
    }
    for (const flow of splitNoise(mergeAcrossDays(conditional)).needed) {
      unknown.push({ workload, direction, gap: conditionalGap(flow, direction) });
    }
    // Flows are unique within a day, so a single day needs no merging.
    const { needed, noise } = splitNoise(days.length > 1 ? mergeAcrossDays(closed) : closed);
    broken.add(workload, direction, needed);
    question.onChecked?.(workload, direction, needed, gaps);
    unanswered.add(workload, direction, noise.filter(isUnanswered));
    ephemeral.add(
      workload,
      direction,
      noise.filter((flow) => !isUnanswered(flow)),
    );
    for (const gap of gaps) unknown.push(gap);
  }
  for (const [at, { workload, direction, isExact, gap }] of standby.entries()) {
    const outcome = outcomeOf({ workload, direction }, callers.list.length + at, {
      protocol: VRRP,
      port: 0,
    });
    const mayBeDenied = isExact
      ? outcome !== "same"
      : outcome === "closed" || outcome === "conditional";
    if (mayBeDenied) unknown.push({ workload, direction, gap });
  }
  const brokenCount = broken.count;
  const verdict = brokenCount > 0 ? "unsafe" : unknown.length > 0 ? "unknown" : "safe";
  return {
    verdict,
    broken: broken.named,
    brokenCount,
    unanswered: unanswered.named,
    ephemeral: ephemeral.named,
    missing: unknown,
  };
}

/** Runs `checkFlows` to completion without yielding. */
export function checkFlowsSync(question: FlowCheckInput): FlowCheck {
  const steps = checkFlows(question);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

function heldPodGaps({
  before,
  after,
  workloads,
  weakened,
  span,
}: FlowCheckInput): WorkloadFlowGap[] {
  const detail = clusterHoldReason(after) ?? "";
  const gap = { ...gapOf(FlowGapKind.NO_PAGE, span.sinceS, span.untilS), detail };
  const held = closingHeldPods(before, after, workloads, weakened);
  return held.map((workload) => ({ workload, direction: "inbound", gap }));
}

/** Returns the pages and gaps that count for each workload, including those of a pod's replicas. */
export function recordedEnds(
  workloads: readonly string[],
  direction: FlowDirection,
  evidence: FlowEvidence | undefined,
  span: Span,
  registered: ReadonlySet<string>,
): readonly RecordedEnd[] {
  const notRecorded = gapOf(FlowGapKind.OUTBOUND_NOT_RECORDED, span.sinceS, span.untilS);
  const histories = evidence && replicaHistories(evidence.table, workloads);
  const reported = new Set<string>();
  const gapsOf = (workload: string) => {
    if (reported.has(workload)) return [];
    reported.add(workload);
    const gaps = evidence?.missing(workload) ?? [notRecorded];
    return gaps.map((gap) => ({ workload, direction, gap }));
  };
  const daysOf = (id: string) => evidence?.table.days(id) ?? [];
  const isInSpan = (id: string) =>
    registered.has(id) || (daysOf(id).at(-1)?.lastRunningS ?? 0) >= span.sinceS;
  return [...workloads].sort(compareBytes).map((workload) => {
    const history = histories?.get(workload);
    const ids = [workload, ...(history?.replicas.filter(isInSpan) ?? [])];
    const tooNew = tooNewGap(history, span).map((gap) => ({ workload, direction, gap }));
    return {
      workload,
      direction,
      days: ids.flatMap((id) => countedDays(daysOf(id), span)),
      gaps: [...tooNew, ...ids.flatMap(gapsOf)],
    };
  });
}

/** A guest's own data is complete from its start, but says nothing about the rest of the window. */
function tooNewGap(history: ReplicaHistory | undefined, { sinceS }: Span): readonly FlowGap[] {
  if (history === undefined || history.sinceS <= sinceS) return [];
  return [gapOf(FlowGapKind.GUEST_TOO_NEW, sinceS, history.sinceS)];
}

function gapOf(kind: FlowGapKind, fromS: number, toS: number): FlowGap {
  return create(FlowGapSchema, { kind, fromUnixS: BigInt(fromS), toUnixS: BigInt(toS) });
}

function countedDays(days: readonly StoredDay[], { sinceS }: Span): readonly CountedDay[] {
  return days.map((day) => ({ day, sinceS: day === days.at(-1) && !day.hasEnded ? 0 : sinceS }));
}

function* flowsOf(days: readonly CountedDay[]): Generator<ObservedFlow, void, void> {
  for (const { day, sinceS } of days) yield* day.flows(sinceS);
}

function sizeOf(days: readonly CountedDay[]): number {
  return days.reduce((sum, { day }) => sum + day.size, 0);
}

/**
 * The distinct sources (`list`), and for each flow in order, the index of its source (`places`).
 */
class Callers {
  readonly list: Source[] = [];
  readonly places: Uint32Array;
  #next = 0;
  readonly #since: FlowCheckInput["holdersSince"];
  readonly #known = new Map<Source, Map<string, number>>();

  /** `most` is the maximum number of flows. */
  constructor(since: FlowCheckInput["holdersSince"], most: number) {
    this.#since = since;
    this.places = new Uint32Array(most);
  }

  /**
   * Adds the next flow's source. With `untilS`, also adds later holders of the address, whose
   * traffic the host may have counted since then.
   */
  add(source: Source, untilS: number | undefined, { workload, direction }: RecordedEnd): void {
    const later =
      untilS === undefined ? [] : (this.#since?.(source.cidr, untilS, workload, direction) ?? []);
    const party = withLaterHolders(source.party, later);
    const key = party === source.party ? "" : candidatesOf(party).map(idOf).join();
    const known = this.#known.get(source) ?? new Map<string, number>();
    this.#known.set(source, known);
    const place = known.get(key) ?? this.list.length;
    known.set(key, place);
    this.places[this.#next] = place;
    this.#next += 1;
    if (place < this.list.length) return;
    this.list.push(party === source.party ? source : { ...source, party });
  }
}

function idOf({ workload }: FlowParty): string {
  return workload;
}

function isUnanswered({ answer }: Pick<ObservedFlow, "answer">): boolean {
  return answer === FlowAnswer.UNANSWERED;
}

/** Returns the gap for a flow that a draft may or may not deny. */
function unclearGap({ source, protocol, port, firstS, lastS }: ObservedFlow): FlowGap {
  const times = { fromUnixS: BigInt(firstS), toUnixS: BigInt(lastS) };
  const isExact = hostRoute(source.cidr) === source.cidr && source.party.others.length === 0;
  const lacksTarget =
    port === 0 && [Protocol.ICMP, Protocol.SCTP].some((each) => each === protocolOf(protocol));
  if (isExact && lacksTarget) {
    const detail = `${source.cidr}, ${targetText(protocol, port)}`;
    return create(FlowGapSchema, { kind: FlowGapKind.TARGET_IN_PART, ...times, detail });
  }
  const detail = port === 0 ? source.cidr : `${source.cidr} to port ${port}`;
  return create(FlowGapSchema, { kind: FlowGapKind.SOURCE_IN_PART, ...times, detail });
}

/** Returns the gap for a flow that a draft denies under only some names or interfaces. */
function conditionalGap(
  { source, protocol, port, firstS, lastS }: ObservedFlow,
  direction: FlowDirection,
): FlowGap {
  const flow = `${source.party.workload || source.cidr}, ${targetText(protocol, port)}`;
  if (direction === "inbound")
    return { ...gapOf(FlowGapKind.INTERFACE_UNKNOWN, firstS, lastS), detail: flow };
  const detail = `${flow} (${namesText(source.names) || "no name recorded"})`;
  return {
    ...gapOf(FlowGapKind.NAME_UNKNOWN, firstS, lastS),
    detail: detail.length > DETAIL_LENGTH ? `${flow} (several names)` : detail,
  };
}
