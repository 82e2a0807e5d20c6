import {
  attempt,
  Context,
  type Effect,
  EffectFailed,
  type Message,
  Outbox,
  pause,
  pauseUntilTick,
  StallTracker,
  type StepClock,
  type StoredRecord,
  type Task,
  urgent,
} from "@ringwall/actor";
import { append, HEADER, type Names } from "@ringwall/streams";
import { PeerLiveness, RENEW_MS, SLOT_LEASE_MS } from "./peer-liveness.ts";
import { answerProbes, isDisconnected } from "./peer-probes.ts";
import { SlotLease } from "./slot-lease.ts";
import { planRebalance } from "./slot-rebalance.ts";

/** Prefix of the tags of `Slots`. Its messages are urgent, so that no backlog delays a renewal. */
export const SLOTS_CONTEXT: string = urgent("slots");

const POLL_INTERVAL_MS = 500;
/** The interval while nothing can fall due before it ends. */
const IDLE_POLL_INTERVAL_MS = 1000;
const REFOLLOW_DELAY_MS = 200;
/** If the record that beat a claim has not arrived within this time, OWNERS is read again. */
const CONFLICT_TIMEOUT_MS = 5000;

/** Dependencies and options of `Slots`. */
export interface SlotsDeps {
  readonly names: Names;
  /** Id of this instance. */
  readonly instance: string;
  /** Service whose instances share the slots. */
  readonly service: string;
  /** All slots, for example `renderer.0` … `renderer.63`. Must be the same on every instance. */
  readonly slots: readonly string[];
}

/** Returns the partition of a slot named `<service>.<partition>`, or NaN for any other name. */
export function partitionOfSlot(slot: string): number {
  return Number(slot.split(".")[1]);
}

interface Slot {
  readonly sequence: number;
  readonly owner: string;
}

/**
 * Distributes slots (units of work, such as partitions) over a service's instances, using leases in
 * OWNERS. It is a nested reducer: pass every message to `step` first, and put its effects before
 * your own. It ignores messages that are not its own.
 *
 * Each instance renews one lease key (`#lease`) and follows those of the others (`#peers`). A
 * slot's key names its owner and is changed by compare-and-set. Each live instance claims free
 * slots up to ceil(slots / live instances). An instance that stops or dies frees all its slots at
 * once.
 *
 * `#phase` has three values:
 * - It is `waiting` until a renewal is stored and OWNERS has been read. Nothing is claimed.
 * - It is `sharing` from then on, and the instance rebalances after every record, renewal and poll.
 *   If OWNERS is lost or rolled back, it gives up all slots and returns to `waiting`.
 * - It is `stopped` after `stop`, which releases the slots and deletes the lease.
 *
 * `#slots` is what OWNERS says, and `#owned` is what this instance works on. A slot joins `#owned`
 * only after its claim is stored. It leaves before its release is written, when OWNERS names
 * another owner, or when the lease lapses. `#pending` has the writes in flight, and `#gained` and
 * `#lost` have the changes that the service has not taken yet. No slot is claimed without a fresh
 * lease.
 *
 * Ownership only avoids duplicate work. Two instances may briefly both believe that they own a
 * slot, so correctness depends on the fences of their writes.
 */
export class Slots {
  readonly #deps: SlotsDeps;
  readonly #keyPrefix: string;
  readonly #instancePrefix: string;
  readonly #known: ReadonlySet<string>;
  readonly #lease: SlotLease;
  readonly #peers = new PeerLiveness();
  readonly #stalls = new StallTracker(POLL_INTERVAL_MS);
  readonly #outbox = new Outbox();
  readonly #tasks = new Context(this.#outbox, () => this.#moment, SLOTS_CONTEXT);
  readonly #slots = new Map<string, Slot>();
  readonly #owned = new Set<string>();
  readonly #pending = new Map<string, "claim" | "release">();
  /**
   * Slots whose write lost to a record that has not arrived yet, with the time of the first loss.
   */
  readonly #conflicts = new Map<string, number>();
  readonly #gained = new Set<string>();
  readonly #lost = new Set<string>();
  #moment: StepClock = { wallMs: 0, monotonicMs: 0, random: () => 0 };
  #phase: "waiting" | "sharing" | "stopped" = "waiting";
  /** Stops the OWNERS reader; undefined while there is none. */
  #endReading: (() => void) | undefined;
  #isRenewing = false;
  #writes = 0;

  constructor(deps: SlotsDeps) {
    this.#deps = deps;
    this.#keyPrefix = deps.names.owner("");
    this.#instancePrefix = `instance.${deps.service}.`;
    this.#known = new Set(deps.slots);
    const key = deps.names.owner(this.#instancePrefix + deps.instance);
    this.#lease = new SlotLease(key, deps.instance, () => this.#nextWrite());
  }

  /** The slots that this instance owns. */
  get owned(): ReadonlySet<string> {
    return this.#owned;
  }

  /** The service's other instances whose leases have not expired, with or without slots. */
  get peers(): string[] {
    return this.#peers.live(this.#stalls.runningMs(this.#moment.monotonicMs));
  }

  /** True if every slot is owned by this instance or by one that is known to be alive. */
  areAllOwned({ monotonicMs }: StepClock): boolean {
    const now = this.#stalls.runningMs(monotonicMs);
    const isOwned = (slot: string) =>
      this.#owned.has(slot) || this.#peers.isKnownAlive(this.#slots.get(slot)?.owner ?? "", now);
    return this.#phase === "sharing" && this.#deps.slots.every(isOwned);
  }

  /**
   * Returns the slots lost and gained since the previous call. A slot in both lists was lost first:
   * drop its state, then load it again.
   */
  takeChanges(): { gained: string[]; lost: string[] } {
    // Fast path: this is called on every step.
    if (this.#gained.size + this.#lost.size === 0) return { gained: [], lost: [] };
    const changes = { gained: [...this.#gained], lost: [...this.#lost] };
    this.#gained.clear();
    this.#lost.clear();
    return changes;
  }

  /** Handles one message and returns the resulting effects. */
  step(message: Message, moment: StepClock): readonly Effect[] {
    this.#moment = moment;
    switch (message.kind) {
      case "start":
        this.#start();
        break;
      case "stop":
        this.#stop();
        break;
      case "reconnected":
        // Give the other instances time to reconnect too.
        this.#peers.resetLeases(this.#runningMs);
        this.#renew();
        break;
      default:
        this.#tasks.handleMessage(message);
    }
    return this.#outbox.takeEffects();
  }

  /** The clock for other instances' silence. It stands still while this process is stalled. */
  get #runningMs(): number {
    return this.#stalls.runningMs(this.#moment.monotonicMs);
  }

  #start(): void {
    answerProbes(this.#tasks, this.#deps, this.#deps.instance);
    this.#renew();
    this.#tasks.every(RENEW_MS, () => this.#renew());
    this.#tasks.start(this.#keepPolling());
  }

  /** Renews the lease, unless a renewal is still in flight. */
  #renew(): void {
    if (!this.#isRenewing && this.#phase !== "stopped") {
      this.#isRenewing = true;
      this.#tasks.start(this.#renewLease());
    }
  }

  *#renewLease(): Task<void> {
    const outcome = yield* this.#lease.renew(() => this.#moment);
    this.#isRenewing = false;
    if (this.#phase === "stopped") return;
    if (outcome === "renewed") {
      this.#rebalance();
    } else if (outcome === "lost") {
      this.#reload();
    }
    // Start reading only after a stored renewal, so that the next renewal's fence detects any loss
    // of OWNERS in between.
    if (this.#endReading === undefined && this.#lease.isStored) this.#read();
  }

  #read(): void {
    const { names, slots } = this.#deps;
    const filters = new Set(
      slots.map((slot) => {
        const [first, ...rest] = slot.split(".");
        return names.owner(rest.length === 0 ? slot : `${first}.*`);
      }),
    );
    filters.add(names.owner(`${this.#instancePrefix}*`));
    this.#endReading = this.#tasks.follow(
      { stream: "OWNERS", filters: [...filters], from: "last-per-subject" },
      {
        record: (record) => this.#handleRecord(record),
        caughtUp: () => {
          if (this.#phase === "waiting") {
            this.#phase = "sharing";
            this.#probePeers(true);
            this.#rebalance();
          }
        },
        lost: () => this.#reset(),
        refused: (detail) => {
          this.#outbox.log("error", `OWNERS can't be followed: ${detail}`);
          this.#stopReading(SLOT_LEASE_MS);
        },
      },
    );
  }

  /**
   * Suspends reading OWNERS and rebalancing until the next renewal, and schedules one in `forMs`.
   */
  #stopReading(forMs: number): void {
    this.#endReading?.();
    this.#endReading = undefined;
    if (this.#phase !== "stopped") {
      this.#phase = "waiting";
      this.#lease.clearFence();
      this.#tasks.start(this.#renewLater(forMs));
    }
  }

  *#renewLater(delayMs: number): Task<void> {
    yield* pause(delayMs);
    this.#renew();
  }

  #reload(): void {
    this.#outbox.log(
      "warn",
      "the OWNERS stream, which divides work among instances, was lost or rolled back; re-reading it",
    );
    this.#reset();
  }

  /** Drops all slots and all state read from OWNERS, and schedules a re-read. */
  #reset(): void {
    for (const slot of this.#owned) this.#lose(slot);
    this.#slots.clear();
    this.#conflicts.clear();
    this.#peers.clear();
    this.#stopReading(REFOLLOW_DELAY_MS);
  }

  *#keepPolling(): Task<never> {
    for (;;) {
      const nowMs = this.#moment.monotonicMs;
      const isAlone = this.#peers.isEmpty && this.#owned.size === this.#known.size;
      const isIdle = isAlone && this.#lease.isFresh({ monotonicMs: nowMs + IDLE_POLL_INTERVAL_MS });
      const intervalMs = isIdle ? IDLE_POLL_INTERVAL_MS : POLL_INTERVAL_MS;
      this.#stalls.tick(nowMs, intervalMs);
      yield* pauseUntilTick(intervalMs);
      this.#poll();
    }
  }

  #poll(): void {
    this.#stalls.tick(this.#moment.monotonicMs);
    if (this.#owned.size > 0 && this.#lease.hasLapsed(this.#moment, this.#stalls)) {
      for (const slot of this.#owned) this.#lose(slot);
      this.#outbox.log(
        "warn",
        "this instance gave up its share of the workloads: it could not renew its lease in NATS",
      );
      return;
    }
    this.#probePeers(false);
    this.#rebalance();
  }

  #probePeers(all: boolean): void {
    for (const id of this.#peers.startProbes(this.#runningMs, all))
      this.#tasks.start(this.#probe(id));
  }

  *#probe(instance: string): Task<void> {
    const isGone = yield* isDisconnected(this.#deps, instance);
    if (this.#peers.recordProbeResult(instance, isGone)) this.#rebalance();
  }

  #handleRecord(record: StoredRecord): void {
    const key = record.subject.slice(this.#keyPrefix.length);
    if (key.startsWith(this.#instancePrefix)) {
      const id = key.slice(this.#instancePrefix.length);
      if (record.headers[HEADER.kvOperation] !== undefined) {
        this.#peers.remove(id);
      } else if (id !== this.#deps.instance) {
        this.#peers.recordRenewal(id, this.#runningMs);
      }
      this.#rebalance();
    } else if (this.#known.has(key) && record.sequence > (this.#slots.get(key)?.sequence ?? 0)) {
      const owner = new TextDecoder().decode(record.payload);
      this.#slots.set(key, { sequence: record.sequence, owner });
      this.#conflicts.delete(key);
      if (owner !== this.#deps.instance) this.#lose(key);
      this.#rebalance();
    }
  }

  #stop(): void {
    for (const slot of this.#owned) {
      this.#lose(slot);
      this.#write(slot, "release");
    }
    this.#phase = "stopped";
    this.#tasks.start(this.#lease.end());
  }

  /** Rebalances: releases the slots above the quota, or claims free slots up to it. */
  #rebalance(): void {
    // An instance must not claim slots without a fresh lease.
    if (this.#phase !== "sharing" || !this.#lease.isFresh(this.#moment)) return;
    const { slots, instance } = this.#deps;
    const { release, claim } = planRebalance({
      slots,
      instance,
      owned: this.#owned,
      pending: this.#pending,
      live: [...this.#peers.live(this.#runningMs), instance].sort(),
      ownerOf: (slot) => this.#slots.get(slot)?.owner ?? "",
    });
    for (const slot of release) {
      this.#lose(slot);
      this.#write(slot, "release");
    }
    for (const slot of claim) this.#write(slot, "claim");
  }

  #write(slot: string, what: "claim" | "release"): void {
    this.#pending.set(slot, what);
    this.#tasks.start(this.#store(slot, what));
  }

  *#store(slot: string, what: "claim" | "release"): Task<void> {
    const owner = what === "claim" ? this.#deps.instance : "";
    const sequence = yield* attempt(
      append({
        stream: "OWNERS",
        subject: this.#deps.names.owner(slot),
        payload: new TextEncoder().encode(owner),
        headers: {},
        fence: { sequence: this.#slots.get(slot)?.sequence ?? 0, write: this.#nextWrite() },
      }),
    );
    this.#pending.delete(slot);
    if (sequence instanceof EffectFailed) {
      if (sequence.code === "fence-lost") this.#handleConflict(slot);
      return;
    }
    const seen = this.#slots.get(slot)?.sequence ?? 0;
    if (sequence > seen) this.#slots.set(slot, { sequence, owner });
    // A later write by another instance may have arrived first, and then takes precedence.
    if (what === "claim" && sequence >= seen) this.#gain(slot);
  }

  /**
   * Handles a lost compare-and-set. The retry waits for the next record or poll, because it would
   * fail until the reader has caught up. If the winning record never arrives, the local view of
   * OWNERS is wrong and is read again.
   */
  #handleConflict(slot: string): void {
    const now = this.#runningMs;
    const sinceMs = this.#conflicts.get(slot) ?? now;
    this.#conflicts.set(slot, sinceMs);
    if (now - sinceMs >= CONFLICT_TIMEOUT_MS) this.#reload();
  }

  #nextWrite(): string {
    this.#writes += 1;
    return `${this.#deps.instance}:slots:${this.#writes}`;
  }

  #gain(slot: string): void {
    if (this.#phase === "sharing") {
      this.#owned.add(slot);
      this.#gained.add(slot);
      this.#updateGauge();
    } else {
      // The claim succeeded too late, for example after `stop`.
      this.#write(slot, "release");
    }
  }

  #lose(slot: string): void {
    if (this.#owned.delete(slot)) {
      this.#gained.delete(slot);
      this.#lost.add(slot);
      this.#updateGauge();
    }
  }

  #updateGauge(): void {
    this.#outbox.gauge("ringwall_slots_owned", this.#owned.size);
  }
}
