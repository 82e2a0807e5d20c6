import { Context, type Effect, type Headers, Outbox } from "@ringwall/actor";
import { names } from "@ringwall/streams";
import { describe, expect, it } from "vitest";
import { PAGE_SIZE } from "../limits.ts";
import { Presence } from "../session/presence.ts";
import { NO_REFUSALS } from "../session/refusals.ts";
import type { Session } from "../session/session.ts";
import { SyncState } from "../session/sync-state.ts";
import { StatusPageWriter } from "./page-writer.ts";
import { statusOf } from "./rows.ts";
import { SessionStatus } from "./session-status.ts";

const HEAD = { epoch: 1n, version: 1, mode: 1 } as const;

function session(workload: string): Session {
  const agent = { key: "", workload, session: 1, nonce: 1n };
  const has = { epoch: 1n, version: 1, digest: "" };
  const start = { inputs: undefined, enforces: false, isPlaceLost: false, refusals: NO_REFUSALS };
  const presence = new Presence({ monotonicMs: 0, wallMs: 0, random: () => 0 });
  return {
    agent: { ...agent, profile: { schemaLevel: 1, version: "test", rejoins: false, facts: {} } },
    sync: new SyncState({ has, ...start, needsSnapshot: false, lastError: "" }),
    presence,
    status: new SessionStatus(),
  };
}

/** Runs the STATUS pages in 100 ms steps. `written` holds the write times. */
class Bench {
  readonly #out = new Outbox();
  readonly #moment = () => ({ monotonicMs: this.nowMs, wallMs: this.nowMs, random: () => 0 });
  readonly #tasks = new Context(this.#out, this.#moment);
  readonly #timers = new Map<string, number>();
  readonly #sessions: readonly Session[];
  readonly written: number[] = [];
  /** The time of each page's last write, by subject. */
  readonly lastWrites = new Map<string, number>();
  readonly #pages: StatusPageWriter;
  lastHeaders: Headers | undefined;
  nowMs = 10_000;

  constructor(sessions = 1) {
    this.#sessions = Array.from({ length: sessions }, (_, index) => session(`web-${index}`));
    const own = { names: names(), instance: "gw", heartbeatMs: 10_000 };
    const context = { ...own, outbox: this.#out, tasks: this.#tasks, moment: this.#moment };
    const pages = new StatusPageWriter({
      context,
      rowOf: (member) => statusOf(member, "gw", () => HEAD),
      guestLog: { storedBeforeMs: 0 },
      changed: () => {},
    });
    this.#pages = pages;
    pages.start();
    for (const each of this.#sessions) pages.add(each);
    this.#perform();
  }

  removeAll(): void {
    for (const each of this.#sessions) this.#pages.remove(each);
  }

  tenths(count: number, isBusy: boolean): void {
    for (let tenth = 0; tenth < count; tenth += 1) {
      this.nowMs += 100;
      if (isBusy) for (const { status } of this.#sessions) status.touch();
      for (const [id, atMs] of this.#timers) {
        if (atMs <= this.nowMs) {
          this.#timers.delete(id);
          this.#tasks.handleMessage({ kind: "timer", id });
        }
      }
      this.#perform();
    }
  }

  #perform(): void {
    const flat = (effect: Effect): readonly Effect[] =>
      effect.kind === "fork" ? effect.effects.flatMap(flat) : [effect];
    for (const effect of this.#out.takeEffects().flatMap(flat)) {
      if (effect.kind === "again") {
        this.#tasks.handleMessage({ kind: "again", tag: effect.tag });
        this.#perform();
      } else if (effect.kind === "timer") {
        this.#timers.set(effect.id, this.nowMs + effect.delayMs);
      } else if (effect.kind === "cancel-timer") {
        this.#timers.delete(effect.id);
      } else if (effect.kind === "append") {
        this.lastHeaders = effect.headers;
        this.written.push(this.nowMs);
        this.lastWrites.set(effect.subject, this.nowMs);
        this.#tasks.handleMessage({ kind: "appended", tag: effect.tag, sequence: 1 });
      }
    }
  }
}

describe("StatusPageWriter", () => {
  it("are written once changes stop (debounce)", () => {
    const bench = new Bench();
    bench.tenths(10, true);
    expect(bench.written).toEqual([]);
    bench.tenths(10, false);
    expect(bench.written).toEqual([11_500]);
  });

  it("are written two seconds after the first change under continuous change", () => {
    const bench = new Bench();
    bench.tenths(45, true);
    expect(bench.written).toEqual([12_100, 14_300]);
  });

  it("are rate-limited when a change closely follows a write", () => {
    const bench = new Bench();
    bench.tenths(3, false);
    bench.tenths(1, true);
    bench.tenths(10, false);
    expect(bench.written).toEqual([10_300, 11_300]);
  });

  it("share a write budget while all of a large fleet keeps changing, and none is left out", () => {
    const bench = new Bench(100 * PAGE_SIZE);
    bench.tenths(25, true);
    expect(bench.written).toHaveLength(100);
    bench.tenths(70, true);
    const later = bench.written.slice(100);
    const perRound = later.map((time) => later.filter((other) => other === time).length);
    expect(Math.max(...perRound)).toBe(8);
    expect(Math.min(...bench.lastWrites.values())).toBeGreaterThan(12_500);
  });

  it("deletes an empty page with a marker that expires", () => {
    const bench = new Bench();
    bench.tenths(10, false);
    bench.removeAll();
    bench.tenths(10, false);
    expect(bench.lastHeaders).toMatchObject({ "KV-Operation": "PURGE", "Nats-TTL": "24h" });
  });

  it("are written again after ten seconds without a change", () => {
    const bench = new Bench();
    bench.tenths(110, false);
    expect(bench.written).toEqual([10_300, 20_400]);
  });
});
