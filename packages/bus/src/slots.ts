import {
  attempt,
  Context,
  type Effect,
  EffectFailed,
  type Message,
  type Moment,
  Outbox,
  pause,
  request,
  type StoredRecord,
  type Task,
} from "@ringwall/actor";
import { append, HEADER, type Names } from "@ringwall/logs";
import { SlotLease } from "./slot-lease.ts";
import { LEASE_MS, RENEW_MS, SlotNeighbours } from "./slot-neighbours.ts";
import { shareOf } from "./slot-shares.ts";

const LOOK_MS = 500;
/** A pause between two looks that shows that this process itself was frozen. */
const FROZEN_MS = 2000;
const FOLLOW_AGAIN_MS = 200;
/** A record that overtook a claim and is not seen for this long is not there to be seen. */
const BLIND_MS = 5000;
const ASK_MS = 1000;
const NOTHING = new Uint8Array();

/** What an instance's slots are made of. */
export interface SlotsParts {
  readonly names: Names;
  /** Id of this instance. */
  readonly instance: string;
  /** Service whose instances share the slots. */
  readonly service: string;
  /** Every slot there is, for example `renderer.0` … `renderer.63`; the same in each instance. */
  readonly slots: readonly string[];
}

/** The partition of a slot that is called `<service>.<partition>`; NaN for any other. */
export function partitionOfSlot(slot: string): number {
  return Number(slot.split(".")[1]);
}

interface Slot {
  readonly sequence: number;
  readonly owner: string;
}

/**
 * Ownership by leases in OWNERS, as a reducer within a reducer: give `step` every message first and
 * put its effects in front of your own; it takes only answers to its own. Each instance renews one
 * key; a slot's key names its owner and changes by compare-and-set. Live instances hold at most
 * ceil(slots / live instances) each and take what is free; whoever stops gives all up at once, and so
 * does a process that dies. Ownership saves work and nothing else: two instances may believe for a
 * moment that they own a slot, and the fences of what they write decide.
 */
export class Slots {
  readonly #parts: SlotsParts;
  readonly #keyPrefix: string;
  readonly #instancePrefix: string;
  readonly #known: ReadonlySet<string>;
  readonly #lease: SlotLease;
  readonly #others = new SlotNeighbours();
  readonly #outbox = new Outbox();
  readonly #tasks = new Context(this.#outbox, () => this.#moment, "slots");
  readonly #slots = new Map<string, Slot>();
  readonly #owned = new Set<string>();
  readonly #pending = new Map<string, "claim" | "release">();
  /** Slots whose claim was overtaken by a record that was not seen yet, since when. */
  readonly #blind = new Map<string, number>();
  readonly #gained = new Set<string>();
  readonly #lost = new Set<string>();
  #moment: Moment = { wallMs: 0, monotonicMs: 0, random: () => 0 };
  #phase: "waiting" | "sharing" | "stopped" = "waiting";
  /** Ends reading OWNERS; undefined while nobody does. */
  #endReading: (() => void) | undefined;
  #lookedMs = Number.NEGATIVE_INFINITY;
  #isRenewing = false;
  #writes = 0;

  constructor(parts: SlotsParts) {
    this.#parts = parts;
    this.#keyPrefix = parts.names.owner("");
    this.#instancePrefix = `instance.${parts.service}.`;
    this.#known = new Set(parts.slots);
    const key = parts.names.owner(this.#instancePrefix + parts.instance);
    this.#lease = new SlotLease(key, parts.instance, () => this.#nextWrite());
  }

  /** The slots that this instance owns. */
  get owned(): ReadonlySet<string> {
    return this.#owned;
  }

  /** True if every slot has an owner that surely lives. */
  isShared({ monotonicMs: now }: Moment): boolean {
    const isOwned = (slot: string) =>
      this.#owned.has(slot) || this.#others.isSure(this.#slots.get(slot)?.owner ?? "", now);
    return this.#phase === "sharing" && this.#parts.slots.every(isOwned);
  }

  /**
   * What was lost and gained since the last call. A slot in both was lost first: drop its state, then
   * begin anew.
   */
  takeChanges(): { gained: string[]; lost: string[] } {
    // It is asked at every step.
    if (this.#gained.size + this.#lost.size === 0) return { gained: [], lost: [] };
    const changes = { gained: [...this.#gained], lost: [...this.#lost] };
    this.#gained.clear();
    this.#lost.clear();
    return changes;
  }

  /** Takes one message and returns the effects of it. */
  step(message: Message, moment: Moment): readonly Effect[] {
    this.#moment = moment;
    switch (message.kind) {
      case "start":
        this.#start();
        break;
      case "stop":
        this.#stop();
        break;
      case "reconnected":
        // The others may need a moment longer.
        this.#others.forgive(moment.monotonicMs);
        this.#renew();
        break;
      default:
        this.#tasks.takeMessage(message);
    }
    return this.#outbox.takeEffects();
  }

  #start(): void {
    this.#tasks.listen(this.#subjectOf(this.#parts.instance), ({ replyTo }) => {
      if (replyTo !== undefined) this.#outbox.add({ kind: "reply", to: replyTo, payload: NOTHING });
    });
    this.#renew();
    this.#tasks.every(RENEW_MS, () => this.#renew());
    this.#tasks.every(LOOK_MS, () => this.#look());
  }

  /** Where an instance is asked whether it is there. */
  #subjectOf(instance: string): string {
    const { names, service } = this.#parts;
    return `${names.internal(`instance.${service}`)}.${instance}`;
  }

  /** Says that this instance lives, however long the answer to the last time takes. */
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
      this.#share();
    } else if (outcome === "lost") {
      this.#readAnew();
    }
    // It is read after a renewal, so that no loss in between stays unknown.
    if (this.#endReading === undefined && this.#lease.isStored) this.#read();
  }

  #read(): void {
    const { names, slots } = this.#parts;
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
        record: (record) => this.#record(record),
        caughtUp: () => {
          if (this.#phase === "waiting") {
            this.#phase = "sharing";
            this.#ask(true);
            this.#share();
          }
        },
        lost: () => this.#forget(),
        refused: (detail) => {
          this.#outbox.log("error", `OWNERS can't be followed: ${detail}`);
          this.#stopReading(LEASE_MS);
        },
      },
    );
  }

  /** Shares nothing until OWNERS is read again, after a while. */
  #stopReading(forMs: number): void {
    this.#endReading?.();
    this.#endReading = undefined;
    if (this.#phase !== "stopped") {
      this.#phase = "waiting";
      this.#lease.forgetPlace();
      this.#tasks.start(this.#renewLater(forMs));
    }
  }

  *#renewLater(delayMs: number): Task<void> {
    yield* pause(delayMs);
    this.#renew();
  }

  #readAnew(): void {
    this.#outbox.log("warn", "OWNERS is not what was read");
    this.#forget();
  }

  /** What was read of OWNERS does not hold. */
  #forget(): void {
    for (const slot of this.#owned) this.#lose(slot);
    this.#slots.clear();
    this.#blind.clear();
    this.#others.clear();
    this.#stopReading(FOLLOW_AGAIN_MS);
  }

  #look(): void {
    const { monotonicMs: now } = this.#moment;
    if (now - this.#lookedMs > FROZEN_MS) this.#others.forgive(now);
    this.#lookedMs = now;
    if (this.#owned.size > 0 && !this.#lease.isFresh(this.#moment)) {
      for (const slot of this.#owned) this.#lose(slot);
      this.#outbox.log("warn", "slots given up: the lease could not be renewed");
      return;
    }
    this.#ask(false);
    this.#share();
  }

  #ask(all: boolean): void {
    for (const id of this.#others.takeDoubtful(this.#moment.monotonicMs, all)) {
      this.#tasks.start(this.#askOne(id));
    }
  }

  *#askOne(instance: string): Task<void> {
    const answer = yield* attempt(request(this.#subjectOf(instance), NOTHING, ASK_MS));
    const isGone = answer instanceof EffectFailed && answer.code === "no-responders";
    if (this.#others.answered(instance, isGone)) this.#share();
  }

  #record(record: StoredRecord): void {
    const key = record.subject.slice(this.#keyPrefix.length);
    if (key.startsWith(this.#instancePrefix)) {
      const id = key.slice(this.#instancePrefix.length);
      if (record.headers[HEADER.kvOperation] !== undefined) {
        this.#others.left(id);
      } else if (id !== this.#parts.instance) {
        this.#others.moved(id, this.#moment.monotonicMs);
      }
      this.#share();
    } else if (this.#known.has(key) && record.sequence > (this.#slots.get(key)?.sequence ?? 0)) {
      const owner = new TextDecoder().decode(record.payload);
      this.#slots.set(key, { sequence: record.sequence, owner });
      this.#blind.delete(key);
      if (owner !== this.#parts.instance) this.#lose(key);
      this.#share();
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

  /** Gives up what is above the share, takes what is free below it. */
  #share(): void {
    // Without a fresh lease of its own an instance takes nothing.
    if (this.#phase !== "sharing" || !this.#lease.isFresh(this.#moment)) return;
    const { slots, instance } = this.#parts;
    const { release, claim } = shareOf({
      ...{ slots, instance, owned: this.#owned, pending: this.#pending },
      live: [...this.#others.live(this.#moment.monotonicMs), instance].sort(),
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
    const owner = what === "claim" ? this.#parts.instance : "";
    const sequence = yield* attempt(
      append({
        stream: "OWNERS",
        subject: this.#parts.names.owner(slot),
        payload: new TextEncoder().encode(owner),
        headers: {},
        fence: { sequence: this.#slots.get(slot)?.sequence ?? 0, write: this.#nextWrite() },
      }),
    );
    this.#pending.delete(slot);
    if (sequence instanceof EffectFailed) {
      if (sequence.code === "fence-lost") this.#overtaken(slot);
      return;
    }
    const seen = this.#slots.get(slot)?.sequence ?? 0;
    if (sequence > seen) this.#slots.set(slot, { sequence, owner });
    // Someone else's later write may have been seen first; it has been judged.
    if (what === "claim" && sequence >= seen) this.#gain(slot);
  }

  /**
   * Someone else wrote first. The next attempt waits for a record or a look: trying again at once would
   * only be refused until the reader has come up. If it never does, what was read is not what is stored.
   */
  #overtaken(slot: string): void {
    const { monotonicMs: now } = this.#moment;
    const sinceMs = this.#blind.get(slot) ?? now;
    this.#blind.set(slot, sinceMs);
    if (now - sinceMs >= BLIND_MS) this.#readAnew();
  }

  #nextWrite(): string {
    this.#writes += 1;
    return `${this.#parts.instance}:slots:${this.#writes}`;
  }

  #gain(slot: string): void {
    if (this.#phase === "sharing") {
      this.#owned.add(slot);
      this.#gained.add(slot);
      this.#gauge();
    } else {
      // Won too late, for example after `stop`: give it back.
      this.#write(slot, "release");
    }
  }

  #lose(slot: string): void {
    if (this.#owned.delete(slot)) {
      this.#gained.delete(slot);
      this.#lost.add(slot);
      this.#gauge();
    }
  }

  #gauge(): void {
    this.#outbox.gauge("ringwall_slots_owned", this.#owned.size);
  }
}
