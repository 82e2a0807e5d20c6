import { repeatOnTick } from "@ringwall/actor";
import { isClustered } from "../connection/cluster-info.ts";
import type { Bus, BusLog } from "../connection/connect.ts";
import { respondToInbox } from "../connection/inbox.ts";

const INTERVAL_MS = 2000;
const ANSWER_MS = 1000;
/** A longer round was stalled, so its answers would all look late. */
const MAX_ROUND_MS = 5000;
/** Clocks this close to the median agree with it. */
const AGREEMENT_MS = 10_000;
/** Half of what a signed request allows, which leaves the other half to the caller's clock. */
const MAX_OFFSET_MS = 30_000;

/**
 * Returns how far the majority's clock is ahead of this instance's, or 0 unless that is too far.
 * `offsetsMs` has one entry for each other instance. The majority is that of the median, so the
 * instance that has the median always gets 0, and so do one or two instances on their own.
 */
export function majorityOffsetMs(offsetsMs: readonly number[]): number {
  const all = [0, ...offsetsMs].sort((a, b) => a - b);
  const median = all[all.length >> 1] ?? 0;
  const agreeing = all.filter((offset) => Math.abs(offset - median) <= AGREEMENT_MS);
  return 2 * agreeing.length > all.length && Math.abs(median) > MAX_OFFSET_MS ? median : 0;
}

/** Compares an instance's wall clock with those of its service's other instances. */
export class ClockCheck {
  /** The service and the instance, for messages. */
  readonly name: string;
  readonly #bus: Bus;
  readonly #subject: string;
  readonly #instance: string;
  readonly #log: BusLog;
  #isStarted = false;
  /**
   * True from a round that nobody answered until another instance asks, as each does after it has
   * connected. In a cluster, instances can also meet again without that, so none counts as alone.
   */
  #isAlone = false;
  /** Set while this clock is wrong. `originMs` is the majority's time at monotonic 0. */
  #majority: { readonly offsetMs: number; readonly originMs: number } | undefined;

  constructor(bus: Bus, service: string, instance: string, log: BusLog) {
    this.name = `${service} ${instance}`;
    this.#bus = bus;
    // The services' keys permit the subjects of liveness probes, and no instance has an upper-case name.
    this.#subject = `${bus.names.internal(`instance.${service}`)}.CLOCK`;
    this.#instance = instance;
    this.#log = log;
  }

  /** Why this instance steps aside; empty if its clock is not known to be wrong. */
  get problem(): string {
    if (this.#majority === undefined) return "";
    const { offsetMs } = this.#majority;
    const off = `${Math.round(Math.abs(offsetMs) / 1000)} s ${offsetMs > 0 ? "behind" : "ahead of"}`;
    return `its clock is ${off} the other instances'; synchronize it (NTP)`;
  }

  /** The time in Unix milliseconds: the majority's if this clock is wrong. */
  nowMs(): number {
    return this.#majority === undefined ? Date.now() : this.#majority.originMs + performance.now();
  }

  /** Compares until the connection closes, and calls `changed` after each new verdict. Idempotent. */
  start(changed: () => void): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    const { nc } = this.#bus;
    nc.subscribe(this.#subject, {
      callback: (error, message) => {
        if (error !== null || message.string() === this.#instance) return;
        this.#isAlone = false;
        respondToInbox(message, String(Date.now()));
      },
    });
    this.#bus.onReconnect(() => {
      this.#isAlone = false;
    });
    void nc.closed().then(repeatOnTick(INTERVAL_MS, () => void this.#compare(changed)));
  }

  async #compare(changed: () => void): Promise<void> {
    if (!this.#bus.connected || this.#isAlone) return;
    const startMs = performance.now();
    // Set before asking, so that a question or a reconnect during the round counts.
    this.#isAlone = !isClustered(this.#bus.nc);
    const offsets = await this.#ask().catch(() => undefined);
    const isValid = offsets !== undefined && performance.now() - startMs <= MAX_ROUND_MS;
    this.#isAlone &&= isValid && offsets.length === 0;
    if (!isValid) return;
    const offsetMs = majorityOffsetMs(offsets);
    const wasWrong = this.#majority !== undefined;
    const originMs = Date.now() + offsetMs - performance.now();
    this.#majority = offsetMs === 0 ? undefined : { offsetMs, originMs };
    if (wasWrong === (offsetMs !== 0)) return;
    if (wasWrong) this.#log.info({}, "this instance takes signed requests again");
    else this.#log.warn({}, `this instance leaves signed requests to others: ${this.problem}`);
    changed();
  }

  async #ask(): Promise<number[]> {
    const wait = { strategy: "timer", maxWait: ANSWER_MS } as const;
    const offsets: number[] = [];
    for await (const answer of await this.#bus.nc.requestMany(
      this.#subject,
      this.#instance,
      wait,
    )) {
      offsets.push(Number(answer.string()) - Date.now());
    }
    return offsets.filter(Number.isFinite);
  }
}
