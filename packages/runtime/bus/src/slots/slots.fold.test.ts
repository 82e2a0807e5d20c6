import type { AppendEffect, Effect, Message, StepClock } from "@ringwall/actor";
import { names } from "@ringwall/streams";
import { describe, expect, it } from "vitest";
import { Slots } from "../index.ts";

const NAMES = names();
const SLOT = NAMES.owner("s.0");
const LEASE = NAMES.owner("instance.s.one");
const LOST = { effect: "append", code: "fence-lost", detail: "wrong last sequence" } as const;

/** Runs `Slots` for a single instance on a fake bus whose answers the test supplies. */
class Sharing {
  readonly #slots = new Slots({ names: NAMES, instance: "one", service: "s", slots: ["s.0"] });
  readonly #timers = new Map<string, number>();
  readonly appends: AppendEffect[] = [];
  kinds: string[] = [];
  #nowMs = 0;

  constructor() {
    this.#step({ kind: "start" });
    this.stored(LEASE, 1);
  }

  get owned(): number {
    return this.#slots.owned.size;
  }

  /** Returns the expected sequence of every write to `subject` so far. */
  fences(subject: string): (number | undefined)[] {
    const written = this.appends.filter((each) => each.subject === subject);
    return written.map(({ expect: fence }) => fence?.sequence);
  }

  /** Acknowledges the last write to `subject`. */
  stored(subject: string, sequence: number): void {
    this.#step({ kind: "appended", tag: this.#lastTag(subject), sequence });
  }

  /** Fails the last write to `subject` with fence-lost, as if another writer came first. */
  overtaken(subject: string): void {
    this.#step({ kind: "failed", tag: this.#lastTag(subject), ...LOST });
  }

  /** Advances the clock and fires the timers that are due. */
  wait(forMs: number): void {
    const untilMs = this.#nowMs + forMs;
    for (;;) {
      const [next] = [...this.#timers].sort(([, a], [, b]) => a - b);
      if (next === undefined || next[1] > untilMs) {
        this.#nowMs = untilMs;
        return;
      }
      this.#nowMs = next[1];
      this.#timers.delete(next[0]);
      this.#step({ kind: "timer", id: next[0] });
    }
  }

  #lastTag(subject: string): string {
    return this.appends.findLast((each) => each.subject === subject)?.tag ?? "";
  }

  #step(message: Message): void {
    const moment: StepClock = { wallMs: this.#nowMs, monotonicMs: this.#nowMs, random: () => 0.5 };
    this.#take(this.#slots.step(message, moment));
  }

  #take(effects: readonly Effect[]): void {
    for (const effect of effects) {
      this.kinds.push(effect.kind);
      if (effect.kind === "fork") {
        this.#take(effect.effects);
      } else if (effect.kind === "append") {
        this.appends.push(effect);
      } else if (effect.kind === "timer") {
        this.#timers.set(effect.id, this.#nowMs + effect.delayMs);
      } else if (effect.kind === "cancel-timer") {
        this.#timers.delete(effect.id);
      } else if (effect.kind === "follow") {
        this.#step({ kind: "caught-up", reader: effect.reader, sequence: 0 });
      }
    }
  }
}

describe("a slot claim that loses its fence", () => {
  it("is not retried immediately, while the winning record may still arrive", () => {
    const sharing = new Sharing();
    expect(sharing.fences(SLOT)).toHaveLength(1);
    sharing.overtaken(SLOT);
    expect(sharing.fences(SLOT)).toHaveLength(1);
  });

  it("causes OWNERS to be re-read if the winning record never arrives", () => {
    const sharing = new Sharing();
    for (let times = 0; times < 12; times += 1) {
      sharing.overtaken(SLOT);
      sharing.wait(500);
      sharing.stored(LEASE, 1);
    }
    expect(sharing.kinds).toContain("unfollow");
  });
});

describe("a lease", () => {
  it("is renewed with a fence; after losing it, OWNERS is re-read once an unfenced renewal succeeds", () => {
    const sharing = new Sharing();
    sharing.stored(SLOT, 2);
    expect(sharing.owned).toBe(1);
    sharing.wait(2000);
    sharing.stored(LEASE, 7);
    sharing.wait(2000);
    expect(sharing.fences(LEASE)).toEqual([undefined, 1, 7]);
    sharing.overtaken(LEASE);
    expect(sharing.owned).toBe(0);
    sharing.kinds = [];
    sharing.wait(300);
    expect(sharing.kinds).not.toContain("follow");
    expect(sharing.fences(LEASE).at(-1)).toBeUndefined();
    sharing.stored(LEASE, 3);
    expect(sharing.kinds).toContain("follow");
  });
});
