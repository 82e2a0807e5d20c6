import type { ReportWorkloadRequest } from "@ringwall/wire";
import type { LocalRegistry } from "../registry/local-registry.ts";
import { pause } from "./pause.ts";

const POLL_INTERVAL_MS = 1_000;

/** Records are watched for this many intervals, far longer than a lease or a queued request lasts. */
const POLLS = 120;

/**
 * The pods of the first list that need no report, because the registry has them exactly as listed.
 * The formerly active instance may still have an older report in flight, so each such pod is compared
 * again if its record changes soon afterwards.
 */
export class UnchangedPods {
  readonly #registry: LocalRegistry;
  readonly #stamp: (report: ReportWorkloadRequest) => ReportWorkloadRequest;
  /** The model holds the same objects, so they cost no memory. */
  readonly #reports = new Map<string, ReportWorkloadRequest>();
  #revision = 0;

  /** `stamp` completes a report of the model to the one that would be sent. */
  constructor(
    registry: LocalRegistry,
    stamp: (report: ReportWorkloadRequest) => ReportWorkloadRequest,
  ) {
    this.#registry = registry;
    this.#stamp = stamp;
  }

  /** Adds a pod and returns true if it is unchanged. No write of that pod may be queued. */
  add(report: ReportWorkloadRequest): boolean {
    if (!this.#registry.isStored(this.#stamp(report))) return false;
    if (this.#reports.size === 0) this.#revision = this.#registry.revision();
    this.#reports.set(report.id, report);
    return true;
  }

  /** Call when a pod changes or leaves the cluster. */
  delete(id: string): void {
    this.#reports.delete(id);
  }

  /** Calls `send` for each pod whose record stops matching, for a limited time. */
  async watch(send: (report: ReportWorkloadRequest) => void, signal: AbortSignal): Promise<void> {
    for (let polls = 0; polls < POLLS; polls += 1) {
      await pause(POLL_INTERVAL_MS, signal);
      if (signal.aborted) break;
      const revision = this.#registry.revision();
      if (this.#reports.size === 0 || revision <= this.#revision) continue;
      for (const id of this.#registry.changedSince(this.#revision) ?? this.#reports.keys()) {
        const report = this.#reports.get(id);
        if (report === undefined || this.#registry.isStored(this.#stamp(report))) continue;
        this.#reports.delete(id);
        send(report);
      }
      this.#revision = revision;
    }
    this.#reports.clear();
  }
}
