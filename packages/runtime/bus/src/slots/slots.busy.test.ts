import { Actor, type Clock, DONE, type DriverEffect, failure, type Outcome } from "@ringwall/actor";
import { names } from "@ringwall/streams";
import { describe, expect, it } from "vitest";
import { SLOT_LEASE_MS, Slots } from "../index.ts";

const NAMES = names();

/** An actor with two slots, on a virtual clock. Timers run before answers arrive, as in Node. */
class Instance {
  readonly slots = new Slots({
    names: NAMES,
    instance: "one",
    service: "s",
    slots: ["s.0", "s.1"],
  });
  /** The longest time so far between two renewals. */
  longestGapMs = 0;
  isStoreUp = true;
  probeAnswer: Outcome = failure("timeout", "frozen");
  readonly #actor: Actor;
  readonly #timers = new Map<() => void, number>();
  readonly #answers: (() => void)[] = [];
  #nowMs = 0;
  #renewedMs = 0;
  #sequence = 0;
  #reader = "";

  constructor() {
    const clock: Clock = {
      wallMs: () => this.#nowMs,
      monotonicMs: () => this.#nowMs,
      random: () => 0.5,
      soon: (call) => call(),
      after: (delayMs, call) => {
        this.#timers.set(call, this.#nowMs + delayMs);
        return () => this.#timers.delete(call);
      },
    };
    const perform = (effect: DriverEffect, done: (outcome: Outcome) => void) =>
      this.#answers.push(() => done(this.#answer(effect)));
    const driver = { attach: () => undefined, quiesce: () => undefined, perform };
    this.#actor = new Actor({ reducer: this.slots, driver, clock });
    this.#actor.deliver({ kind: "start" });
    this.run(1000);
    expect(this.slots.takeChanges().gained).toHaveLength(2);
  }

  /** Handles one message every 10 ms. */
  run(forMs: number): void {
    for (const endMs = this.#nowMs + forMs; this.#nowMs < endMs; this.#nowMs += 10) {
      for (const [call, atMs] of this.#timers) {
        if (atMs <= this.#nowMs && this.#timers.delete(call)) call();
      }
      for (const answer of this.#answers.splice(0)) answer();
      this.#actor.stepOnce();
    }
  }

  block(forMs: number): void {
    this.#nowMs += forMs;
  }

  queueWork(messages: number): void {
    for (let at = 0; at < messages; at += 1) this.#actor.deliver({ kind: "again", tag: "work" });
  }

  /** Has the instance "two" renew its lease and take a slot. */
  addPeer(): void {
    for (const key of ["instance.s.two", "s.1"]) {
      const stored = { subject: NAMES.owner(key), sequence: ++this.#sequence, timeUnixMs: 0 };
      const record = { ...stored, payload: new TextEncoder().encode("two"), headers: {} };
      this.#actor.deliver({ kind: "record", reader: this.#reader, record });
      this.run(100);
    }
    expect(this.slots.owned.size).toBe(1);
  }

  #answer(effect: DriverEffect): Outcome {
    if (effect.kind === "request") return this.probeAnswer;
    if (effect.kind === "follow") {
      this.#reader = effect.reader;
      return { ok: true, message: { kind: "caught-up", reader: effect.reader, sequence: 0 } };
    }
    if (effect.kind !== "append") return DONE;
    if (!this.isStoreUp) return failure("unavailable", "down");
    if (effect.subject === NAMES.owner("instance.s.one")) {
      this.longestGapMs = Math.max(this.longestGapMs, this.#nowMs - this.#renewedMs);
      this.#renewedMs = this.#nowMs;
    }
    return { ok: true, message: { kind: "appended", tag: effect.tag, sequence: ++this.#sequence } };
  }
}

describe("the slots of a busy instance", () => {
  it("are renewed in time behind a backlog of 40 s", () => {
    const instance = new Instance();
    instance.queueWork(4000);
    instance.run(60_000);
    expect(instance.longestGapMs).toBeLessThan(SLOT_LEASE_MS / 2);
    expect(instance.slots.takeChanges().lost).toEqual([]);
  });

  it("are kept through steps that block for longer than the lease", () => {
    const instance = new Instance();
    for (let step = 0; step < 20; step += 1) {
      instance.block(2 * SLOT_LEASE_MS);
      instance.run(50);
    }
    expect(instance.slots.takeChanges().lost).toEqual([]);
  });

  it("are given up if NATS stores no renewal", () => {
    const instance = new Instance();
    instance.isStoreUp = false;
    instance.queueWork(4000);
    instance.run(SLOT_LEASE_MS - 1000);
    expect(instance.slots.owned.size).toBe(0);
  });

  it("include a frozen peer's after its lease, which the instance's own stall does not use up", () => {
    const instance = new Instance();
    instance.addPeer();
    instance.queueWork(4000);
    instance.block(20_000);
    instance.run(SLOT_LEASE_MS / 2);
    expect(instance.slots.owned.size).toBe(1);
    instance.run(SLOT_LEASE_MS / 2 + 500);
    expect(instance.slots.owned.size).toBe(2);
  });

  it("include a dead peer's before its lease has expired", () => {
    const instance = new Instance();
    instance.addPeer();
    instance.queueWork(4000);
    instance.probeAnswer = failure("no-responders", "dead");
    instance.run(SLOT_LEASE_MS - 2000);
    expect(instance.slots.owned.size).toBe(2);
  });
});
