import type { Context } from "@ringwall/keys";
import type { Metrics } from "@ringwall/telemetry";
import { type Expiry, type ExpiryKind, readExpiries } from "../connection/expiry.ts";

const POLL_INTERVAL_MS = 60_000;

/** Keeps `ringwall_expiry_timestamp_seconds` at the earliest expiry date of each kind. */
export class ExpiryGauge {
  readonly #metrics: Metrics;
  readonly #stopped: AbortSignal;
  readonly #contexts: Context[] = [];
  readonly #reported = new Set<ExpiryKind>();
  readonly #latest = new Map<string, Expiry>();

  /** Polls until `stopped` aborts. */
  constructor(metrics: Metrics, stopped: AbortSignal) {
    this.#metrics = metrics;
    this.#stopped = stopped;
    const timer = setInterval(() => void this.refresh(), POLL_INTERVAL_MS).unref();
    stopped.addEventListener("abort", () => clearInterval(timer));
  }

  /** The last known dates. An unreachable server keeps its date. Empty before the first reading. */
  get latest(): readonly Expiry[] {
    return [...this.#latest.values()];
  }

  /** Includes the files and servers of one more connection. */
  add(context: Context): void {
    this.#contexts.push(context);
    void this.refresh();
  }

  /** Reads the dates again. */
  async refresh(): Promise<void> {
    const reads = this.#contexts.map((each) => readExpiries(each, this.#stopped));
    const expiries = (await Promise.all(reads)).flat();
    this.#latest.delete("credentials ");
    for (const each of expiries) this.#latest.set(`${each.kind} ${each.server ?? ""}`, each);
    for (const { kind } of expiries) this.#reported.add(kind);
    for (const kind of this.#reported) {
      const dates = expiries.filter((each) => each.kind === kind).map(({ atMs }) => atMs / 1000);
      // An unreachable server keeps its last date. Credentials without one never expire: +Inf.
      if (dates.length === 0 && kind !== "credentials") continue;
      const value = Math.min(...dates);
      this.#metrics.gauge({ name: "ringwall_expiry_timestamp_seconds", value, labels: { kind } });
    }
  }
}
