import { create, toBinary } from "@bufbuild/protobuf";
import { pauseUntilTick, StallTracker, type Task } from "@ringwall/actor";
import { OwnersNotice } from "@ringwall/streams";
import {
  type GetLeasesResponse,
  GetLeasesResponseSchema,
  LeaseBatchSchema,
  LeaseFreezeSchema,
  Presence,
  readMessage,
  type WorkloadRecord,
  WorkloadSource,
} from "@ringwall/wire";
import type { RegistrarContext } from "../context.ts";
import { isLeaving, isRevoked } from "../enrolment/workload-key.ts";
import type { Registry, RegistryChange } from "../registry/registry.ts";
import { Departures } from "./departures.ts";
import { GatewayContact } from "./gateway-contact.ts";
import { LeaseClock, TICK_MS } from "./lease-clock.ts";
import { type LeaseStage, LeaseTable } from "./lease-table.ts";
import { MassExpiryGuard, WINDOW_MS } from "./mass-expiry-guard.ts";
import { PresenceReconciler } from "./presence-reconciler.ts";
import { SILENT_AFTER_MS, SilenceTracker } from "./silence-tracker.ts";

/** Maximum workload ids listed for each freeze in a response. */
const MAX_FROZEN_LISTED = 100;

interface LeaseSettings {
  readonly context: RegistrarContext;
  readonly registry: Registry;
  readonly staleAfterMs: number;
  readonly expireAfterMs: number;
  /** Reports a freeze in OWNERS, where the alert sender reads it. */
  readonly publishesFreeze?: boolean;
}

type Lapse = "stale" | "expired";
const LAPSES: readonly Lapse[] = ["stale", "expired"];

/**
 * Tracks, in one registrar's memory, the leases of all workloads whose agents send heartbeats.
 * Without heartbeats a workload becomes stale, then expired. If many fall silent together, that is
 * treated as a control plane or network failure and both transitions are frozen.
 */
export class LeaseKeeper {
  readonly #settings: LeaseSettings;
  readonly #table = new LeaseTable();
  readonly #guards: Record<Lapse, MassExpiryGuard> = {
    stale: new MassExpiryGuard(),
    expired: new MassExpiryGuard(),
  };
  readonly #silences = new SilenceTracker();
  readonly #marks: PresenceReconciler;
  readonly #departures: Departures;
  readonly #gateways = new GatewayContact();
  readonly #freezeNotice: OwnersNotice | undefined;
  /**
   * The delays of this registrar and of the gateways. They do not postpone expiry, so that a
   * gateway that never recovers cannot keep a dead host among its peers.
   */
  readonly #stalls = new StallTracker(TICK_MS);
  #clock: LeaseClock | undefined;
  #ticking: number | undefined;
  #nowMs = 0;

  constructor(settings: LeaseSettings) {
    this.#settings = settings;
    const { context, registry, publishesFreeze } = settings;
    this.#marks = new PresenceReconciler(context, registry, this.#table, this.#silences);
    this.#departures = new Departures(context, registry);
    if (publishesFreeze)
      this.#freezeNotice = new OwnersNotice(context.tasks, context.names.leaseFreeze);
  }

  /** Takes over lease tracking. Every lease restarts, regardless of earlier heartbeats. */
  acquire(nowMs: number): void {
    if (this.#clock !== undefined) return;
    this.#nowMs = nowMs;
    this.#clock = new LeaseClock(nowMs);
    this.#stalls.tick(nowMs);
    this.#departures.isActive = true;
    for (const { record } of this.#settings.registry.workloads()) {
      if (record.leased) this.#resume(record, nowMs);
      if (record.disposable) this.#departures.check(record.id);
    }
    this.#ticking = this.#settings.context.tasks.start(this.#watch());
  }

  release(): void {
    this.#clock = undefined;
    this.#departures.isActive = false;
    this.#table.clear();
    this.#silences.clear();
    this.#marks.clear();
    for (const stage of LAPSES) {
      this.#guards[stage].reset();
      this.#setFreezeGauge(stage, 0);
    }
    if (this.#ticking !== undefined) {
      this.#settings.context.tasks.drop(this.#ticking);
      this.#ticking = undefined;
    }
  }

  *#watch(): Task<never> {
    for (;;) {
      yield* pauseUntilTick(TICK_MS);
      this.tick(this.#settings.context.moment().monotonicMs);
    }
  }

  /** Records that a message arrived from NATS. */
  recordTraffic(nowMs: number): void {
    this.#clock?.recordTraffic(nowMs);
  }

  /** Updates a workload's lease after its REGISTRY record changed. */
  changed({ id, before, after }: RegistryChange, nowMs: number): void {
    if (this.#clock === undefined) return;
    const isPod = after?.record.source === WorkloadSource.KUBERNETES;
    if (after === undefined || isPod || after.record.host !== "") {
      this.#table.drop(id);
      this.#silences.drop(id);
    } else if (isRevoked(after.record) || isLeaving(after.record)) {
      this.#table.grant(id, "expired", nowMs);
      this.#departures.check(id);
    } else if (this.#table.stage(id) === undefined) {
      if (after.record.leased) this.#resume(after.record, nowMs);
    } else if (before !== undefined && isRevived(before.record, after.record)) {
      this.#table.renew(id, nowMs);
    }
    this.#marks.check(id);
  }

  /** Ends a workload's lease, until its next heartbeat. */
  expire(id: string): void {
    if (this.#table.stage(id) !== undefined) this.#table.lapse(id, "expired");
  }

  /** Applies a batch of heartbeats from a gateway. Returns false if the payload is malformed. */
  handleHeartbeats(payload: Uint8Array, nowMs: number): boolean {
    const batch = readMessage(LeaseBatchSchema, payload);
    if (batch === undefined) return false;
    this.#stalls.add(batch.stalledMs, nowMs);
    if (batch.stalledMs === 0 || batch.workloads.length > 0) this.#gateways.hear(nowMs);
    const serving = new Set(batch.serving);
    for (const id of batch.workloads) {
      const wasLive = this.#table.stage(id) === "live";
      const wasSilent = this.#silences.of(id) !== undefined;
      if (wasLive) this.#table.renew(id, nowMs);
      else this.#begin(id, nowMs);
      if (this.#table.stage(id) === "live") this.#silences.hear(id, serving.has(id), nowMs);
      if (!wasLive || wasSilent) this.#marks.check(id);
    }
    for (const id of batch.stopped) {
      this.#silences.stop(id, batch.shuttingDown.includes(id));
      this.#marks.check(id);
    }
    // It has said so itself, so a freeze does not apply.
    for (const id of batch.shuttingDown) if (this.#isDisposable(id)) this.#move(id, "expired");
    // A host that shuts down is gone within moments.
    if (batch.stopped.length + batch.shuttingDown.length > 0) this.#marks.send();
    return true;
  }

  /** Lapses overdue leases, sends presence updates and refreshes the gauges. */
  tick(nowMs: number): void {
    const { outbox } = this.#settings.context;
    this.#nowMs = nowMs;
    this.#stalls.tick(nowMs);
    const verdict = this.#clock?.tick(nowMs) ?? { kind: "blind" };
    if (verdict.kind === "blind") return;
    if (verdict.kind === "regrant") {
      outbox.count("ringwall_registrar_lease_regrants_total", { reason: verdict.reason });
      this.#table.capSilence(nowMs, 0);
      for (const { record } of this.#settings.registry.workloads()) {
        if (record.leased) this.#silences.resume(record, nowMs);
      }
    }
    const silentSinceMs = nowMs - this.#stalls.extend(SILENT_AFTER_MS, nowMs);
    for (const id of this.#silences.lapse(silentSinceMs)) this.#marks.check(id);
    this.#lapse("stale", this.#settings.staleAfterMs);
    this.#lapse("expired", this.#settings.expireAfterMs);
    this.#marks.send();
    for (const stage of ["live", "stale", "expired"] as const) {
      outbox.gauge("ringwall_registrar_leases", this.#table.count(stage), { stage });
    }
    for (const stage of LAPSES) this.#setFreezeGauge(stage, this.#guards[stage].frozen ? 1 : 0);
    const isFrozen = LAPSES.some((stage) => this.#guards[stage].frozen);
    this.#freezeNotice?.update(isFrozen, () => {
      const { wallMs } = this.#settings.context.moment();
      return toBinary(GetLeasesResponseSchema, this.report(nowMs, wallMs));
    });
  }

  /**
   * Lifts a freeze after an operator confirms that the silent workloads are gone, and expires them.
   * Returns their ids, or undefined if nothing is frozen.
   */
  lift(reason: string, nowMs: number): string[] | undefined {
    if (!LAPSES.some((stage) => this.#guards[stage].frozen)) return undefined;
    const silenceMs = this.#settings.staleAfterMs - imminentWindowMs(this.#settings.staleAfterMs);
    const gone = [...this.#table.silent(nowMs, silenceMs)].map(([id]) => id);
    for (const id of gone) this.#move(id, "expired");
    const lifted = gone.length;
    const { outbox } = this.#settings.context;
    outbox.log(
      "warn",
      "an operator lifted the freeze on expiring workloads that send no heartbeats",
      { lifted, reason },
    );
    return gone;
  }

  /** Returns lease counts and active freezes. */
  report(nowMs: number, wallMs: number): GetLeasesResponse {
    return create(GetLeasesResponseSchema, {
      leased: this.#table.size,
      stale: this.#table.count("stale"),
      expired: this.#table.count("expired"),
      frozen: LAPSES.flatMap((stage) => {
        const sinceMs = this.#guards[stage].frozenSinceMs;
        if (sinceMs === undefined) return [];
        const held = this.#due(stage, nowMs);
        return create(LeaseFreezeSchema, {
          stage: stage === "stale" ? Presence.STALE : Presence.EXPIRED,
          sinceUnixMs: BigInt(Math.round(wallMs - (nowMs - sinceMs))),
          held: held.length,
          workloads: held.sort().slice(0, MAX_FROZEN_LISTED),
        });
      }),
    });
  }

  #resume(record: WorkloadRecord, nowMs: number): void {
    this.#table.grant(record.id, stageOf(record), nowMs);
    this.#silences.resume(record, nowMs);
  }

  /**
   * Starts a lease on a workload's first heartbeat, or its first after a lapse. Skips Kubernetes
   * workloads, whose presence comes from the adapter. Also skips workloads without keys: no agent
   * can act for them, so the heartbeat predates their revocation or admission.
   */
  #begin(id: string, nowMs: number): void {
    const record = this.#settings.registry.get(id)?.record;
    if (record === undefined || record.source === WorkloadSource.KUBERNETES) return;
    if (record.keys.length > 0 && !isLeaving(record)) this.#table.grant(id, "live", nowMs);
  }

  #isDisposable(id: string): boolean {
    return this.#settings.registry.get(id)?.record.disposable !== undefined;
  }

  #lapse(stage: Lapse, afterMs: number): void {
    const guard = this.#guards[stage];
    const due: string[] = [];
    let near = 0;
    const nearMs = this.#extend(stage, afterMs - imminentWindowMs(afterMs));
    const dueMs = this.#extend(stage, afterMs);
    for (const [id, lease] of this.#table.silent(this.#nowMs, nearMs)) {
      if (stage === "expired" || lease.stage === "live") {
        near += 1;
        if (this.#nowMs - lease.lastSeenMs > dueMs) due.push(id);
      }
    }
    const live = this.#table.count("live");
    const population = stage === "stale" ? live : live + this.#table.count("stale");
    const change = guard.evaluate(this.#nowMs, { due: due.length, near, population });
    this.#handleFreezeChange(stage, change, due.length);
    if (change === "thawed" || LAPSES.some((each) => this.#guards[each].frozen)) return;
    // A freeze needs three hosts. In a smaller fleet too, an outage of the gateways must remove nobody.
    const mayRemove = this.#gateways.hasLasted(this.#settings.staleAfterMs, this.#nowMs);
    const lapsed =
      stage === "stale" || mayRemove ? due : due.filter((id) => !this.#isDisposable(id));
    guard.recordLapses(this.#nowMs, lapsed.length);
    for (const id of lapsed) this.#move(id, stage);
  }

  #extend(stage: Lapse, timeoutMs: number): number {
    return stage === "stale" ? this.#stalls.extend(timeoutMs, this.#nowMs) : timeoutMs;
  }

  #move(id: string, stage: Lapse): void {
    this.#table.lapse(id, stage);
    this.#marks.check(id);
    this.#settings.context.outbox.count("ringwall_registrar_lapses_total", { stage });
  }

  #handleFreezeChange(stage: Lapse, change: "froze" | "thawed" | "same", held: number): void {
    if (change === "same") return;
    const froze = change === "froze";
    if (!froze) {
      // Workloads that are still silent have just been through an outage, so restart their timers.
      this.#table.capSilence(this.#nowMs, stage === "stale" ? 0 : this.#settings.staleAfterMs);
    }
    this.#setFreezeGauge(stage, froze ? 1 : 0);
    const message = froze
      ? "too many workloads stopped sending heartbeats; expiry is frozen until they return or an operator lifts the freeze"
      : "the mass expiry freeze has ended";
    this.#settings.context.outbox.log(froze ? "error" : "info", message, { stage, held });
  }

  #setFreezeGauge(stage: Lapse, value: number): void {
    this.#settings.context.outbox.gauge("ringwall_mass_expiry", value, { stage });
  }

  #due(stage: Lapse, nowMs: number): string[] {
    const afterMs = stage === "stale" ? this.#settings.staleAfterMs : this.#settings.expireAfterMs;
    const silent = [...this.#table.silent(nowMs, afterMs)];
    return silent
      .filter(([, lease]) => stage === "expired" || lease.stage === "live")
      .map(([id]) => id);
  }
}

/**
 * Returns how early a lapse counts as imminent: the window, or half the timeout if that is shorter.
 */
function imminentWindowMs(afterMs: number): number {
  return Math.min(WINDOW_MS, Math.floor(afterMs / 2));
}

function stageOf(record: WorkloadRecord): LeaseStage {
  if (isRevoked(record)) return "expired";
  switch (record.presence) {
    case Presence.STALE:
      return "stale";
    case Presence.EXPIRED:
      return "expired";
    default:
      return "live";
  }
}

/** Returns whether a report made a lapsed workload live again, which counts as a heartbeat. */
function isRevived(before: WorkloadRecord, after: WorkloadRecord): boolean {
  return stageOf(before) !== "live" && stageOf(after) === "live";
}
