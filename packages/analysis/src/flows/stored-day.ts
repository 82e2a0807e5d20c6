import { create } from "@bufbuild/protobuf";
import {
  FlowAnswer,
  type FlowGap,
  type FlowPage,
  FlowPageSchema,
  type FlowParty,
  type FlowRecord,
  FlowRecordSchema,
  FlowSchema,
  FlowVerdict,
} from "@ringwall/wire";
import { addressBytes, cidrOf, type Source } from "./source.ts";

/** Seconds of a day. */
export const DAY_S = 86_400;

/** The connections from one source to one port of a workload on one day. */
export interface ObservedFlow {
  readonly source: Source;
  /** IP protocol number. */
  readonly protocol: number;
  /** 0 for protocols without ports. */
  readonly port: number;
  readonly connections: number;
  /** Connections that were open at the host's last poll. */
  readonly open: number;
  readonly firstS: number;
  readonly lastS: number;
  readonly answer: FlowAnswer;
  readonly verdict: FlowVerdict;
  /** Id of the rule that allowed it; empty if none did. */
  readonly rule: string;
}

/** Number of 32-bit integers that hold one flow's numeric fields. */
const WIDTH = 6;
const UINT32_MAX = 0xffff_ffff;
const MAX_OPEN = 0xff_ffff;
/** Indexed by enum value. Unknown values from a newer agent read as UNSPECIFIED. */
const ANSWERS = [
  FlowAnswer.UNSPECIFIED,
  FlowAnswer.ANSWERED,
  FlowAnswer.UNANSWERED,
  FlowAnswer.EPHEMERAL,
];
const VERDICTS = [
  FlowVerdict.UNSPECIFIED,
  FlowVerdict.ALLOWED,
  FlowVerdict.NOT_ALLOWED,
  FlowVerdict.ALWAYS_ACCEPTED,
];

/**
 * A workload's flows for one day, packed to about 25 bytes per flow, because a large fleet records
 * millions in two weeks.
 */
export class StoredDay {
  readonly day: number;
  /** FlowPage.id. Later pages of the same day have higher ids. */
  readonly id: number;
  /** Evidence is complete from here to `untilS`, except for the gaps. */
  readonly fromS: number;
  readonly untilS: number;
  readonly gaps: readonly FlowGap[];
  readonly labels: Readonly<Record<string, string>>;
  readonly #sources: readonly Source[];
  readonly #numbers: Uint32Array;
  readonly #rules: readonly string[];

  /** `intern` deduplicates sources, so that equal ones share one object. */
  constructor({ page, parties, flowParties, labels }: FlowRecord, intern: Intern) {
    const { day, id, fromUnixS, untilUnixS, gaps, flows, ruleIds } = page ?? NO_PAGE;
    this.day = day;
    this.id = Number(id);
    this.fromS = Number(fromUnixS);
    this.untilS = Number(untilUnixS);
    this.gaps = gaps;
    this.labels = labels;
    this.#rules = ruleIds;
    this.#sources = flows.map(({ source, prefixLength }, at) =>
      intern(cidrOf(source, prefixLength), parties[flowParties[at] ?? 0]),
    );
    this.#numbers = new Uint32Array(flows.length * WIDTH);
    for (const [at, flow] of flows.entries()) {
      const row = [
        (flow.protocol << 16) | flow.port,
        Math.min(Number(flow.connections), UINT32_MAX),
        (Math.min(flow.open, MAX_OPEN) << 8) | (flow.answer << 4) | flow.verdict,
        Math.min(Number(flow.firstUnixS), UINT32_MAX),
        Math.min(Number(flow.lastUnixS), UINT32_MAX),
        flow.rule,
      ];
      this.#numbers.set(row, at * WIDTH);
    }
  }

  /** Number of flows. */
  get size(): number {
    return this.#sources.length;
  }

  /**
   * Yields the flows seen since `sinceS`. There is no upper bound, because a host whose clock is
   * ahead reports past flows with future timestamps.
   */
  *flows(sinceS = 0): Generator<ObservedFlow, void, void> {
    const numbers = this.#numbers;
    for (const [at, source] of this.#sources.entries()) {
      const row = at * WIDTH;
      if (!this.#isSeen(row, sinceS)) continue;
      const target = numbers[row] ?? 0;
      const state = numbers[row + 2] ?? 0;
      // A single object literal, because this runs for every flow in the fleet.
      yield {
        source,
        protocol: target >>> 16,
        port: target & 0xffff,
        connections: numbers[row + 1] ?? 0,
        open: state >>> 8,
        firstS: numbers[row + 3] ?? 0,
        lastS: numbers[row + 4] ?? 0,
        answer: ANSWERS[(state >>> 4) & 0xf] ?? FlowAnswer.UNSPECIFIED,
        verdict: VERDICTS[state & 0xf] ?? FlowVerdict.UNSPECIFIED,
        rule: this.#rules[(numbers[row + 5] ?? 0) - 1] ?? "",
      };
    }
  }

  /** Yields just the sources of `flows(sinceS)`, in the same order. */
  *sources(sinceS: number): Generator<Source, void, void> {
    for (const [at, source] of this.#sources.entries()) {
      if (this.#isSeen(at * WIDTH, sinceS)) yield source;
    }
  }

  #isSeen(row: number, sinceS: number): boolean {
    return (this.#numbers[row + 4] ?? 0) >= sinceS;
  }

  /**
   * Converts the day back to a FlowRecord, with the flows seen since `sinceS` that satisfy
   * `isWanted`. `partyOf` can supply more candidates for a source.
   */
  record(
    workload: string,
    sinceS: number,
    isWanted: (flow: ObservedFlow) => boolean = () => true,
    partyOf: (source: Source) => FlowParty = ({ party }) => party,
  ): FlowRecord {
    const known = new Map<Source, Source>();
    const flows = [...this.flows(sinceS)].filter(isWanted).map((flow) => {
      const source = known.get(flow.source) ?? { ...flow.source, party: partyOf(flow.source) };
      known.set(flow.source, source);
      return { ...flow, source };
    });
    const parties = [...new Set(flows.map(({ source }) => source.party))];
    const places = new Map(parties.map((party, at) => [party, at]));
    const rules = new Map<string, number>([["", 0]]);
    for (const { rule } of flows) if (!rules.has(rule)) rules.set(rule, rules.size);
    return create(FlowRecordSchema, {
      workload,
      labels: { ...this.labels },
      parties,
      flowParties: flows.map(({ source }) => places.get(source.party) ?? 0),
      page: {
        day: this.day,
        id: BigInt(this.id),
        parts: 1,
        gaps: [...this.gaps],
        ruleIds: [...rules.keys()].slice(1),
        fromUnixS: BigInt(this.fromS),
        untilUnixS: BigInt(this.untilS),
        flows: flows.map((flow) => ({ ...encodeFlow(flow), rule: rules.get(flow.rule) ?? 0 })),
      },
    });
  }
}

/** Returns the shared `Source` object for a prefix and party. */
export type Intern = (cidr: string, party: FlowRecord["parties"][number] | undefined) => Source;

const NO_PAGE: FlowPage = create(FlowPageSchema);

/** Converts a flow to its protobuf message, without the rule. */
export function encodeFlow(flow: Omit<ObservedFlow, "rule">) {
  const [address = "", length = ""] = flow.source.cidr.split("/");
  return create(FlowSchema, {
    source: addressBytes(address),
    prefixLength: Number(length),
    protocol: flow.protocol,
    port: flow.port,
    open: flow.open,
    connections: BigInt(flow.connections),
    answer: flow.answer,
    verdict: flow.verdict,
    firstUnixS: BigInt(flow.firstS),
    lastUnixS: BigInt(flow.lastS),
  });
}
