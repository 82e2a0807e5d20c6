import { evaluateFlows } from "@ringwall/nftables";
import { RuleDirection } from "@ringwall/wire";
import type { FlowRecorderDeps } from "./flow-recorder.ts";
import type { InstalledPolicy } from "./installed-policy.ts";
import { DAY_S, dayOf, keysOf } from "./journal/day-page.ts";
import { dayReport } from "./journal/day-report.ts";
import { nextPageId } from "./journal/flow-journal.ts";
import { encodePageParts } from "./journal/page-messages.ts";
import { type SampleFlow, samplePage } from "./sample-flows.ts";
import type { StoredPage } from "./send-schedule.ts";

/** Days before today that have a page, so that the default window of a check has no gap. */
const PAST_DAYS = 7;
const POLL_INTERVAL_MS = 1_000;
/** Today's page grows in steps of this many seconds, like one that is read from a kernel. */
const STEP_S = 60;
/** Delay before an unacknowledged page is resent. */
const RETRY_MS = 10_000;

/** Sample traffic, which takes the place of a kernel as a workload's source of flows. */
export interface SampleSource {
  readonly sample: readonly SampleFlow[];
}

type SampleRecorderDeps = SampleSource &
  Pick<FlowRecorderDeps, "workload" | "clock" | "policy" | "isOpen" | "send">;

interface SentPage {
  readonly id: bigint;
  /** The page's end time and the digest of the policy that it was evaluated against. */
  readonly content: string;
  /** Monotonic time at which the page is resent. Infinity once it is stored. */
  retryAtMs: number;
}

/**
 * Reports a week of made-up flows in pages that are marked as sample data. Verdicts come from the
 * installed policy, and the whole week is evaluated again when that policy changes.
 */
export class SampleRecorder {
  readonly #deps: SampleRecorderDeps;
  readonly #startDay: number;
  readonly #sent = new Map<number, SentPage>();
  #lastId = 0n;
  #cancel: () => void;

  constructor(deps: SampleRecorderDeps) {
    this.#deps = deps;
    this.#startDay = dayOf(deps.clock.wallMs() / 1000);
    this.#cancel = deps.clock.after(POLL_INTERVAL_MS, () => this.#poll());
  }

  /** Handles the acknowledgement that a page is stored. */
  onStored({ day, id }: StoredPage): void {
    const sent = this.#sent.get(day);
    if (sent?.id === id) sent.retryAtMs = Number.POSITIVE_INFINITY;
  }

  stop(): Promise<void> {
    this.#cancel();
    return Promise.resolve();
  }

  #poll(): void {
    const { clock, policy, isOpen } = this.#deps;
    this.#cancel = clock.after(POLL_INTERVAL_MS, () => this.#poll());
    const record = policy();
    if (record === undefined || !isOpen()) return;
    const nowS = Math.floor(clock.wallMs() / 1000 / STEP_S) * STEP_S;
    const today = dayOf(nowS);
    this.#sent.delete(today - PAST_DAYS - 1);
    // Today goes first, because the watermark names its page.
    for (let day = today; day >= today - PAST_DAYS; day -= 1) {
      const untilS = Math.min(nowS, (day + 1) * DAY_S);
      const content = `${untilS} ${record.digest}`;
      const sent = this.#sent.get(day);
      if (sent?.content === content && clock.monotonicMs() < sent.retryAtMs) continue;
      const id = nextPageId(this.#lastId, clock.wallMs());
      this.#lastId = id;
      this.#sent.set(day, { id, content, retryAtMs: clock.monotonicMs() + RETRY_MS });
      const watermark = { id: this.#sent.get(today)?.id ?? id, untilS: nowS };
      for (const part of this.#encode(record, day, untilS, id)) {
        this.#deps.send(watermark, { ...part, sample: true });
      }
    }
  }

  #encode(record: InstalledPolicy, day: number, untilS: number, id: bigint) {
    const { workload, sample } = this.#deps;
    const pageOf = (isOutbound: boolean) =>
      samplePage(
        sample.filter(({ outbound }) => outbound === isOutbound),
        { workload, day, startDay: this.#startDay, untilS },
      );
    const [inbound, outbound] = [pageOf(false), pageOf(true)];
    return encodePageParts(
      { report: dayReport(inbound, outbound), id },
      {
        record,
        inbound: evaluateFlows(record.policy, [], keysOf(inbound)),
        outbound: evaluateFlows(record.policy, [], keysOf(outbound), RuleDirection.OUTBOUND),
      },
    );
  }
}
