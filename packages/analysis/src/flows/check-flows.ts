import { create } from "@bufbuild/protobuf";
import { compareBytes } from "@ringwall/byte-order";
import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import {
  FlowAnswer,
  type FlowGap,
  FlowGapKind,
  FlowGapSchema,
  type FlowParty,
  FlowVerdict,
} from "@ringwall/wire";
import { connectionChanges } from "../connections/connection-changes.ts";
import { RecordedConnections } from "../connections/recorded-connections.ts";
import { BrokenFlows, type InboundFlow, mergeAcrossDays } from "./broken-flows.ts";
import type { FlowTable, Span } from "./flow-table.ts";
import { splitNoise } from "./noise.ts";
import { protocolOf } from "./protocol.ts";
import { candidatesOf, type Source, withLaterHolders } from "./source.ts";
import type { ObservedFlow, StoredDay } from "./stored-day.ts";

/** Number of workloads processed between two yields. */
const WORKLOADS_PER_STEP = 500;

/**
 * The input of `checkFlows`: a configuration change and the recorded flows to replay against it.
 */
export interface FlowCheckInput {
  readonly before: Configuration;
  readonly after: Configuration;
  readonly workloads: readonly WorkloadSpec[];
  /** Workloads that the author explicitly takes out of enforced mode. */
  readonly weakened?: readonly string[];
  readonly table: FlowTable;
  readonly span: Span;
  /** Returns the gaps in a workload's flow data. */
  readonly missing: (workload: string) => readonly FlowGap[];
  /**
   * Returns the workloads that took over an address since `sinceS`. A host resends its newest page
   * only for new flows, so traffic from an address's new holder may hide behind a known flow. Omit
   * this if the recorded data is complete.
   */
  readonly holdersSince?: (cidr: string, sinceS: number) => readonly FlowParty[];
}

/** A period in which a workload may have received connections that were not recorded. */
export interface WorkloadGap {
  readonly workload: string;
  readonly gap: FlowGap;
}

/** The effect that a draft would have on the observed flows. */
export interface FlowCheck {
  readonly verdict: "safe" | "unsafe" | "unknown";
  /**
   * Up to 1,000 newly denied flows, ranked by connection count per destination, then per source.
   */
  readonly broken: readonly InboundFlow[];
  /** Total number of newly denied flows, including those not in `broken`. */
  readonly brokenCount: number;
  /** Newly denied flows to closed TCP and UDP ports, such as scans. They make nothing unsafe. */
  readonly unanswered: readonly InboundFlow[];
  /** Newly denied one-off flows to ephemeral ports that have since closed. They make nothing unsafe. */
  readonly ephemeral: readonly InboundFlow[];
  /** Gaps in the flow data of the workloads to which the draft closes any connection. */
  readonly missing: readonly WorkloadGap[];
}

/**
 * Replays recorded flows against a draft. Yields between phases, each of which takes a few hundred
 * milliseconds on a large fleet. Complete flow data is required only for workloads to which the
 * draft closes a connection. Throws FleetTooLargeError.
 */
export function* checkFlows(question: FlowCheckInput): Generator<void, FlowCheck, void> {
  const { before, after, workloads, weakened, table, span, missing } = question;
  const { closes } = connectionChanges(before, after, workloads, weakened);
  const called = [...new Set(closes.flatMap((change) => change.called))].sort(compareBytes);
  yield;
  // Take a snapshot: these lists are immutable, even if the table changes between yields.
  const days = called.map((workload) => table.days(workload));
  const gaps = called.map((workload) => missing(workload));
  const callers = new Callers(question.holdersSince, sizeOf(days.flat()));
  for (const [at, each] of days.entries()) {
    for (const day of each) {
      const newestS = day === each.at(-1) ? day.untilS : undefined;
      const sources = day.sources(sinceOf(day, each, span));
      for (const source of sources) callers.add(source, newestS);
    }
    if (at % WORKLOADS_PER_STEP === 0) yield;
  }
  const list = callers.list.map(recordedCaller);
  const recorded = new RecordedConnections(before, after, workloads, list, weakened);
  yield;
  const [broken, unanswered, ephemeral] = [new BrokenFlows(), new BrokenFlows(), new BrokenFlows()];
  const unknown: WorkloadGap[] = [];
  let next = 0;
  for (const [at, workload] of called.entries()) {
    if (at % WORKLOADS_PER_STEP === 0) yield;
    const closed: ObservedFlow[] = [];
    for (const flow of flowsInSpan(days[at] ?? [], span)) {
      const caller = callers.places[next] ?? -1;
      next += 1;
      // Always-accept ports stay open whatever the policy says, so no draft can close them.
      if (flow.verdict === FlowVerdict.ALWAYS_ACCEPTED) continue;
      const outcome = recorded.outcome(workload, caller, protocolOf(flow.protocol), flow.port);
      if (outcome === "closed") closed.push(flow);
      if (outcome === "unclear") unknown.push({ workload, gap: unclearGap(flow) });
    }
    // Flows are unique within a day, so a single day needs no merging.
    const flows = (days[at]?.length ?? 0) > 1 ? mergeAcrossDays(closed) : closed;
    const { needed, noise } = splitNoise(flows);
    broken.add(workload, needed);
    unanswered.add(workload, noise.filter(isUnanswered));
    ephemeral.add(
      workload,
      noise.filter((flow) => !isUnanswered(flow)),
    );
    for (const gap of gaps[at] ?? []) unknown.push({ workload, gap });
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

/** Yields a workload's flows that count for `span`. */
function* flowsInSpan(days: readonly StoredDay[], span: Span): Generator<ObservedFlow, void, void> {
  for (const day of days) yield* day.flows(sinceOf(day, days, span));
}

/**
 * Returns the cutoff time for a day's flows. The newest page has none, because its flows may have
 * recurred without the host resending it.
 */
function sinceOf(day: StoredDay, days: readonly StoredDay[], { sinceS }: Span): number {
  return day === days.at(-1) ? 0 : sinceS;
}

function sizeOf(days: readonly StoredDay[]): number {
  return days.reduce((sum, { size }) => sum + size, 0);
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
  add(source: Source, untilS: number | undefined): void {
    const later = untilS === undefined ? [] : (this.#since?.(source.cidr, untilS) ?? []);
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

function recordedCaller({ cidr, party }: Source) {
  const candidates = candidatesOf(party);
  return {
    source: cidr,
    holders: candidates.flatMap(({ workload, labels }) =>
      workload === "" ? [] : [{ id: workload, labels }],
    ),
    isMaybeNobody: candidates.some(({ workload }) => workload === ""),
  };
}

function unclearGap({ source, port, firstS, lastS }: ObservedFlow): FlowGap {
  return create(FlowGapSchema, {
    kind: FlowGapKind.SOURCE_IN_PART,
    fromUnixS: BigInt(firstS),
    toUnixS: BigInt(lastS),
    detail: port === 0 ? source.cidr : `${source.cidr} to port ${port}`,
  });
}
