import { create, toBinary } from "@bufbuild/protobuf";
import { addressBytes, DAY_S } from "@ringwall/analysis";
import {
  type Flow,
  FlowAnswer,
  type FlowGap,
  FlowGapKind,
  FlowGapSchema,
  type FlowPage,
  FlowPageSchema,
  FlowSchema,
  FlowVerdict,
  StoreFlowsRequestSchema,
} from "@ringwall/wire";

/** Simulates an agent's flow recording: one page per day, resent until it is stored. */
export class CountedHost {
  readonly workload: string;
  /** While true, the kernel's flow set is full and new flows are lost. */
  isFull = false;
  /** While true, a flow is ongoing from its second connection. Otherwise, as in 0.8.0, none is. */
  reportsRepeats = false;
  /** The heartbeat: today's newest page with a new flow, and the time of the last kernel poll. */
  word = { id: 0n, untilS: 0 };
  readonly #startedS: number;
  readonly #pages = new Map<number, Map<string, Flow>>();
  readonly #gaps = new Map<number, FlowGap[]>();
  readonly #stored = new Set<number>();
  #lastId = 0n;
  #hasNews = true;

  constructor(workload: string, startedS: number) {
    this.workload = workload;
    this.#startedS = startedS;
  }

  /** Records an inbound connection. */
  called(address: string, port: number, atS: number): void {
    const day = Math.floor(atS / DAY_S);
    const flows = this.#pages.get(day) ?? new Map<string, Flow>();
    this.#pages.set(day, flows);
    const known = flows.get(`${address} ${port}`);
    const ongoing = this.reportsRepeats && known !== undefined;
    this.#hasNews ||= known?.ongoing !== ongoing;
    if (known === undefined && this.isFull) {
      const [fromUnixS, toUnixS] = [BigInt(atS), BigInt(atS)];
      const gap = { kind: FlowGapKind.SET_FULL, fromUnixS, toUnixS, lost: 1n };
      this.#gaps.set(day, [...(this.#gaps.get(day) ?? []), create(FlowGapSchema, gap)]);
      return;
    }
    const flow = create(FlowSchema, {
      source: addressBytes(address),
      prefixLength: 32,
      protocol: 6,
      port,
      ongoing,
      connections: (known?.connections ?? 0n) + 1n,
      firstUnixS: known?.firstUnixS ?? BigInt(atS),
      lastUnixS: BigInt(atS),
      answer: FlowAnswer.ANSWERED,
      verdict: FlowVerdict.NOT_ALLOWED,
    });
    flows.set(`${address} ${port}`, flow);
  }

  /** Simulates an agent restart. A new page id stops earlier pages from counting as complete. */
  restart(nowS: number): void {
    this.#lastId = BigInt(Math.max(Number(this.#lastId) + 1, nowS * 1_000));
    this.word = { id: this.#lastId, untilS: 0 };
    this.#hasNews = true;
  }

  /** Simulates a kernel poll and returns the pages to send. */
  read(nowS: number, isHour: boolean): readonly FlowPage[] {
    const today = Math.floor(nowS / DAY_S);
    if (!this.#pages.has(today)) {
      this.#pages.set(today, new Map());
      this.#hasNews = true;
    }
    const pages: FlowPage[] = [];
    for (const [day, flows] of this.#pages) {
      const isToday = day === today;
      if (isToday ? !(this.#hasNews || isHour) : this.#stored.has(day)) continue;
      this.#lastId = BigInt(Math.max(Number(this.#lastId) + 1, nowS * 1_000));
      if (isToday && this.#hasNews) this.word = { id: this.#lastId, untilS: nowS };
      pages.push(
        create(FlowPageSchema, {
          day,
          id: this.#lastId,
          parts: 1,
          reportsRepeats: this.reportsRepeats,
          flows: [...flows.values()],
          gaps: this.#gaps.get(day) ?? [],
          fromUnixS: BigInt(Math.max(this.#startedS, day * DAY_S)),
          untilUnixS: BigInt(Math.min(nowS, (day + 1) * DAY_S)),
        }),
      );
    }
    this.#hasNews = false;
    this.word = { ...this.word, untilS: nowS };
    return pages;
  }

  /** Acknowledges a page. A day's final page is then not sent again. */
  stored({ day, untilUnixS }: FlowPage): void {
    if (untilUnixS === BigInt((day + 1) * DAY_S)) this.#stored.add(day);
  }
}

/** Encodes the request with which a gateway forwards a page. */
export function storeRequest(workload: string, page: FlowPage): Uint8Array {
  return toBinary(StoreFlowsRequestSchema, create(StoreFlowsRequestSchema, { workload, page }));
}
