import { createHash } from "node:crypto";
import { create } from "@bufbuild/protobuf";
import { StallTracker } from "@ringwall/actor";
import type { CommitEntry } from "@ringwall/streams";
import {
  type AlertEvent,
  type AlertState,
  type FiringAlert,
  FiringAlertSchema,
} from "@ringwall/wire";
import { enqueue, subscribers } from "./alert-queue.ts";
import { encodeNotification, type Subjects } from "./notification.ts";

/** The longest interval between observations. Time beyond it does not count towards any delay. */
export const MAX_POLL_INTERVAL_MS = 2000;
/** An alert resolves after this many delays without its condition. */
const RESOLVE_DELAYS = 2;
/** The minimum interval between two firing notifications of one event, in delays. */
const UPDATE_DELAYS = 10;
/** How long a new alert waits for more subjects, in delays. */
const GROUP_DELAYS = 1 / 3;
/** A new session shows no drift until its first heartbeat. A zero that lasts longer is real. */
const DRIFT_RESET_MS = 30_000;
/** Above this number of drift counts, those of workloads without a session are forgotten. */
const MAX_DRIFT_COUNTS = 5000;

/** What the control plane shows at one moment. */
export interface Observation {
  /** The current subjects of each event that has a duration. */
  readonly conditions: ReadonlyMap<AlertEvent, Subjects>;
  /** The number of repairs that each connected agent has made since it started. */
  readonly driftCounts: ReadonlyMap<string, bigint>;
  /** The last automatic rollback. */
  readonly rollback: { readonly commit: string; readonly detail: string } | undefined;
  /** The commits that record the ends of rules, in order. */
  readonly endingCommits: readonly Pick<CommitEntry, "id" | "endings">[];
}

interface Sighting {
  /** When the subject had been present for a whole delay, or will have been. */
  readonly dueMs: number;
  lastMs: number;
  detail: string;
}

/**
 * Turns observations into queued notifications. Each event has at most one alert, which lists all
 * its subjects, so the number of messages does not grow with the number of hosts.
 */
export class AlertEvaluator {
  readonly #environment: string;
  readonly #delayMs: number;
  readonly #sightings = new Map<AlertEvent, Map<string, Sighting>>();
  readonly #groupedSinceMs = new Map<AlertEvent, number>();
  readonly #zeroSinceMs = new Map<string, number>();
  readonly #stalls = new StallTracker(MAX_POLL_INTERVAL_MS);
  #driftReportedMs = Number.NEGATIVE_INFINITY;
  #firstMs: number | undefined;
  #wallMs = 0;
  #nowMs = 0;

  constructor(environment: string, delayMs: number) {
    this.#environment = environment;
    this.#delayMs = delayMs;
  }

  /** Updates `state` with one observation. */
  evaluate(
    state: AlertState,
    { conditions, driftCounts, rollback, endingCommits }: Observation,
    clock: { readonly wallMs: number; readonly monotonicMs: number },
  ): void {
    this.#wallMs = Math.trunc(clock.wallMs);
    this.#stalls.tick(clock.monotonicMs);
    this.#nowMs = this.#stalls.runningMs(clock.monotonicMs);
    this.#firstMs ??= this.#nowMs;
    if (!state.hasBaseline) {
      // What happened before there was a sink is not news.
      state.hasBaseline = true;
      state.driftCounts = Object.fromEntries([...driftCounts].filter(([, count]) => count > 0n));
      state.rollbackCommit = rollback?.commit ?? "";
      state.endingsCommit = endingCommits.at(-1)?.id ?? "";
    }
    for (const [event, subjects] of conditions) {
      this.#evaluateCondition(state, event, this.#debounce(event, subjects));
    }
    this.#evaluateDrift(state, driftCounts);
    if (rollback !== undefined && rollback.commit !== state.rollbackCommit) {
      state.rollbackCommit = rollback.commit;
      this.#reportOnce(state, "commit-rolled-back", new Map([["commit", rollback.detail]]));
    }
    this.#evaluateEndings(state, endingCommits);
  }

  /** A restore may have lost the commit that was reported last. Then only the latest one is reported. */
  #evaluateEndings(state: AlertState, commits: Observation["endingCommits"]): void {
    const last = commits.at(-1);
    if (last === undefined || last.id === state.endingsCommit) return;
    const at = commits.findLastIndex(({ id }) => id === state.endingsCommit);
    const news = at < 0 && state.endingsCommit !== "" ? [last] : commits.slice(at + 1);
    state.endingsCommit = last.id;
    const endings = news.flatMap(({ endings }) => endings);
    this.#reportOnce(state, "rule-expired", new Map(endings.map(({ id, text }) => [id, text])));
  }

  /** Returns the subjects that have lasted for the delay, until they have been absent long enough. */
  #debounce(event: AlertEvent, present: Subjects): Subjects {
    const nowMs = this.#nowMs;
    const sightings = this.#sightings.get(event) ?? new Map<string, Sighting>();
    this.#sightings.set(event, sightings);
    for (const [id, detail] of present) {
      const dueMs = sightings.get(id)?.dueMs ?? nowMs + this.#delayMs;
      sightings.set(id, { dueMs, lastMs: nowMs, detail });
    }
    const lasting = new Map<string, string>();
    for (const [id, { dueMs, lastMs, detail }] of sightings) {
      const hasLasted = lastMs >= dueMs;
      if (nowMs - lastMs > (hasLasted ? RESOLVE_DELAYS * this.#delayMs : 0)) sightings.delete(id);
      else if (hasLasted) lasting.set(id, detail);
    }
    return lasting;
  }

  #evaluateCondition(state: AlertState, event: AlertEvent, subjects: Subjects): void {
    const alert = state.firing.find((each) => each.event === event);
    if (alert === undefined) {
      if (!this.#isGrouped(event, subjects)) return;
      const started = create(FiringAlertSchema, { event, startedUnixMs: BigInt(this.#wallMs) });
      state.firing.push(started);
      this.#notify(state, event, started, subjects);
      return;
    }
    // A sink that was added since the last notification receives it now.
    const added = subscribers(state, event).filter((name) => !alert.sinks.includes(name));
    alert.sinks.push(...added);
    enqueue(state, alert.body, added, this.#wallMs);
    // After a takeover, the subjects of a stored alert have to pass the delay again.
    if (this.#nowMs - (this.#firstMs ?? 0) < RESOLVE_DELAYS * this.#delayMs) return;
    if (this.#sightings.get(event)?.size === 0) {
      state.firing = state.firing.filter((each) => each !== alert);
      this.#notify(state, event, alert, subjects);
    } else if (subjects.size > 0 && digestOf(subjects) !== alert.subjectsDigest) {
      const ageMs = Math.abs(this.#wallMs - Number(alert.notifiedUnixMs));
      if (ageMs >= UPDATE_DELAYS * this.#delayMs) this.#notify(state, event, alert, subjects);
    }
  }

  /** True once there have been subjects for long enough that those of one incident are all known. */
  #isGrouped(event: AlertEvent, subjects: Subjects): boolean {
    const sinceMs = this.#groupedSinceMs.get(event) ?? this.#nowMs;
    const isDue = this.#nowMs - sinceMs >= GROUP_DELAYS * this.#delayMs;
    if (subjects.size === 0 || isDue) this.#groupedSinceMs.delete(event);
    else this.#groupedSinceMs.set(event, sinceMs);
    return subjects.size > 0 && isDue;
  }

  /** Queues the alert's next notification, which resolves it if there are no subjects. */
  #notify(state: AlertState, event: AlertEvent, alert: FiringAlert, subjects: Subjects): void {
    alert.notifications += 1;
    alert.notifiedUnixMs = BigInt(this.#wallMs);
    alert.subjectsDigest = digestOf(subjects);
    alert.sinks = [...new Set([...alert.sinks, ...subscribers(state, event)])];
    alert.body = encodeNotification({
      environment: this.#environment,
      event,
      status: subjects.size === 0 ? "resolved" : "firing",
      startedMs: Number(alert.startedUnixMs),
      number: alert.notifications,
      nowMs: this.#wallMs,
      subjects,
    }).body;
    const sinks = subjects.size === 0 ? alert.sinks : subscribers(state, event);
    enqueue(state, alert.body, [...sinks], this.#wallMs);
  }

  /** Queues an event that has no duration, and so is never resolved. */
  #reportOnce(state: AlertState, event: AlertEvent, subjects: Subjects): void {
    const alert = create(FiringAlertSchema, { event, startedUnixMs: BigInt(this.#wallMs) });
    this.#notify(state, event, alert, subjects);
  }

  #evaluateDrift(state: AlertState, counts: ReadonlyMap<string, bigint>): void {
    const reported = new Map(Object.entries(state.driftCounts));
    const repaired = new Map<string, string>();
    for (const [id, count] of counts) {
      const known = reported.get(id) ?? 0n;
      if (count === 0n && known > 0n) {
        const sinceMs = this.#zeroSinceMs.get(id) ?? this.#nowMs;
        this.#zeroSinceMs.set(id, sinceMs);
        if (this.#nowMs - sinceMs >= DRIFT_RESET_MS) reported.delete(id);
      } else if (count !== known) {
        // A lower count means that the agent has restarted.
        repaired.set(id, `differences repaired: ${count > known ? count - known : count}`);
      }
    }
    for (const id of this.#zeroSinceMs.keys()) {
      if (counts.get(id) !== 0n || !reported.has(id)) this.#zeroSinceMs.delete(id);
    }
    const mayReport = this.#nowMs - this.#driftReportedMs >= UPDATE_DELAYS * this.#delayMs;
    if (mayReport && this.#isGrouped("drift-repaired", repaired)) {
      this.#driftReportedMs = this.#nowMs;
      for (const id of repaired.keys()) reported.set(id, counts.get(id) ?? 0n);
      this.#reportOnce(state, "drift-repaired", repaired);
    }
    const kept = [...reported].filter(
      ([id]) => reported.size <= MAX_DRIFT_COUNTS || counts.has(id),
    );
    state.driftCounts = Object.fromEntries(kept);
  }
}

function digestOf(subjects: Subjects): string {
  return createHash("sha256")
    .update([...subjects.keys()].sort().join("\n"))
    .digest("hex");
}
