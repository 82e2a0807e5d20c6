import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { Effect } from "@ringwall/actor";
import { names } from "@ringwall/streams";
import { LeaseBatchSchema, MarkPresenceRequestSchema, Presence, Silence } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { Registry } from "../registry/registry.ts";
import { presenceOf } from "../reports/report.ts";
import { storedRecord } from "../testing/stored.ts";
import { takeEffects, testContext } from "../testing/test-context.ts";
import { LeaseKeeper } from "./lease-keeper.ts";

const NAMES = names("t");
const NAMED: readonly string[] = Object.keys(Presence);
const SECOND = 1_000;
const MINUTE = 60 * SECOND;

/** A lease keeper and the registry it watches. Presence marks are stored immediately. */
class Fleet {
  readonly registry = new Registry(NAMES);
  readonly context = testContext(NAMES, () => ({
    wallMs: this.wallMs,
    monotonicMs: this.nowMs,
    random: () => 0,
  }));
  readonly keeper: LeaseKeeper;
  readonly effects: Effect[] = [];
  nowMs = 1_000_000;
  wallMs = 1_700_000_000_000;
  /** The part of each second in which the gateway cannot receive. */
  stalledMs = 0;
  /** If true, every host serves, and sends a heartbeat every 3 s. */
  areServing = false;
  #sequence = 0;
  readonly #disposable: object | undefined;

  constructor(size: number, areDisposable = false) {
    this.#disposable = areDisposable ? { token: "token", machine: "key" } : undefined;
    for (const id of ids(size)) this.store(id, Presence.LIVE);
    this.keeper = this.#newKeeper();
    this.keeper.acquire(this.nowMs);
  }

  store(id: string, presence: Presence, keys = ["key"], leased = true, silence?: Silence): void {
    this.#sequence += 1;
    const fields = { id, presence, keys, leased, silence, disposable: this.#disposable };
    const record = storedRecord(NAMES, this.#sequence, fields);
    const folded = this.registry.apply(record);
    if (folded?.change !== undefined && this.keeper !== undefined) {
      this.keeper.changed(folded.change, this.nowMs);
    }
  }

  takeOver(): LeaseKeeper {
    const next = this.#newKeeper();
    next.acquire(this.nowMs);
    return next;
  }

  hear(
    workloads: readonly string[],
    keeper = this.keeper,
    stopped: string[] = [],
    shuttingDown: string[] = [],
  ): void {
    const batch = create(LeaseBatchSchema, {
      gateway: "g1",
      workloads: [...workloads],
      serving: this.areServing ? [...workloads] : [],
      stopped,
      shuttingDown,
      stalledMs: this.stalledMs,
    });
    keeper.handleHeartbeats(toBinary(LeaseBatchSchema, batch), this.nowMs);
  }

  /** Advances time in one-second ticks. The workloads in `alive` send a heartbeat every 10 s. */
  run(forMs: number, alive: readonly string[], keeper = this.keeper): void {
    for (let passed = 0; passed < forMs; passed += SECOND) {
      this.nowMs += SECOND;
      this.wallMs += SECOND;
      keeper.recordTraffic(this.nowMs);
      const interval = this.areServing ? 3 : 10;
      const second = Math.floor(this.nowMs / SECOND) % interval;
      this.hear(
        alive.filter((_, index) => index % interval === second),
        keeper,
      );
      keeper.tick(this.nowMs);
      this.#perform();
    }
  }

  presences(): Record<string, number> {
    const counts: Record<string, number> = {};
    for (const { record } of this.registry.workloads()) {
      const name = NAMED[record.presence] ?? "?";
      counts[name] = (counts[name] ?? 0) + 1;
    }
    return counts;
  }

  having(silence: Silence): string[] {
    const records = Array.from(this.registry.workloads(), ({ record }) => record);
    return records.flatMap((record) => (record.silence === silence ? record.id : [])).sort();
  }

  expired(): string[] {
    return [...this.registry.workloads()]
      .filter(({ record }) => record.presence === Presence.EXPIRED)
      .map(({ record }) => record.id)
      .sort();
  }

  gauge(name: string, stage: string): number | undefined {
    const all = this.effects.filter(
      (each) => each.kind === "gauge" && each.name === name && each.labels?.stage === stage,
    );
    const last = all.at(-1);
    return last?.kind === "gauge" ? last.value : undefined;
  }

  #newKeeper(): LeaseKeeper {
    return new LeaseKeeper({
      context: this.context,
      registry: this.registry,
      staleAfterMs: 45 * SECOND,
      expireAfterMs: 10 * MINUTE,
    });
  }

  #perform(): void {
    const effects = takeEffects(this.context);
    this.effects.push(...effects);
    for (const effect of effects) {
      if (effect.kind === "request") {
        if (!effect.subject.endsWith("host.forget")) this.#mark(effect.payload);
        const payload = new Uint8Array();
        this.context.tasks.handleMessage({ kind: "response", tag: effect.tag, payload });
      }
    }
  }

  #mark(payload: Uint8Array): void {
    for (const mark of fromBinary(MarkPresenceRequestSchema, payload).marks) {
      const stored = this.registry.get(mark.workload);
      if (stored !== undefined && BigInt(stored.sequence) === mark.revision) {
        const presence = presenceOf(mark.presence, stored.record.draining);
        this.store(mark.workload, presence, undefined, undefined, mark.silence);
      }
    }
  }
}

function ids(count: number, from = 0): string[] {
  return Array.from({ length: count }, (_, index) => `w-${String(from + index).padStart(4, "0")}`);
}

describe("the lease keeper", () => {
  it("marks a silent workload stale after 45 s, expired after 10 min, and live when it is back", () => {
    const fleet = new Fleet(100);
    const alive = ids(99);
    fleet.run(44 * SECOND, alive);
    expect(fleet.presences()).toEqual({ LIVE: 100 });
    fleet.run(2 * SECOND, alive);
    expect(fleet.presences()).toEqual({ LIVE: 99, STALE: 1 });
    fleet.run(9 * MINUTE, alive);
    expect(fleet.presences()).toEqual({ LIVE: 99, STALE: 1 });
    fleet.run(MINUTE, alive);
    expect(fleet.expired()).toEqual(["w-0099"]);
    fleet.hear(["w-0099"]);
    fleet.run(SECOND, alive);
    expect(fleet.presences()).toEqual({ LIVE: 100 });
  });

  it("keeps a revoked workload expired, even after a recent heartbeat", () => {
    const fleet = new Fleet(10);
    fleet.run(MINUTE, ids(10));
    fleet.store("w-0003", Presence.EXPIRED, []);
    fleet.hear(["w-0003"]);
    fleet.run(5 * SECOND, ids(3));
    expect(fleet.expired()).toEqual(["w-0003"]);
    fleet.store("w-0003", Presence.LIVE);
    fleet.run(MINUTE, ids(10));
    expect(fleet.presences()).toEqual({ LIVE: 10 });
  });

  it("gives a migrated host without a key a full lease in which to join", () => {
    const fleet = new Fleet(10);
    fleet.store("w-0003", Presence.LIVE, []);
    fleet.keeper.release();
    fleet.keeper.acquire(fleet.nowMs);
    const joined = ids(10).filter((id) => id !== "w-0003");
    fleet.run(9 * MINUTE, joined);
    expect(fleet.expired()).toEqual([]);
    fleet.run(2 * MINUTE, joined);
    expect(fleet.expired()).toEqual(["w-0003"]);
  });

  it("never expires a workload that was admitted without a key", () => {
    const fleet = new Fleet(1);
    fleet.store("w-0001", Presence.LIVE, [], false);
    fleet.hear(["w-0001"]);
    fleet.run(11 * MINUTE, ids(1));
    expect(fleet.presences()).toEqual({ LIVE: 2 });
  });

  it("writes only presence transitions", () => {
    const fleet = new Fleet(100);
    fleet.run(20 * MINUTE, ids(98));
    const requests = fleet.effects.filter((each) => each.kind === "request");
    expect(requests.length).toBeLessThanOrEqual(4);
  });

  it("expires exactly the 2 percent that were cut off, after their grace period", () => {
    const fleet = new Fleet(1_000);
    fleet.run(15 * MINUTE, ids(980));
    expect(fleet.expired()).toEqual(ids(20, 980));
    expect(fleet.presences()).toEqual({ LIVE: 980, EXPIRED: 20 });
    expect(fleet.gauge("ringwall_mass_expiry", "expired")).toBe(0);
  });

  it("freezes expiry and raises an alarm when all workloads go silent", () => {
    const fleet = new Fleet(1_000);
    fleet.run(MINUTE, ids(1_000));
    fleet.run(60 * MINUTE, []);
    expect(fleet.presences()).toEqual({ LIVE: 1_000 });
    expect(fleet.gauge("ringwall_mass_expiry", "stale")).toBe(1);
    const errors = fleet.effects.filter((each) => each.kind === "log" && each.level === "error");
    expect(errors).toHaveLength(2);
    const report = fleet.keeper.report(fleet.nowMs, fleet.wallMs);
    expect(report.frozen).toMatchObject([
      { stage: Presence.STALE, held: 1_000 },
      { stage: Presence.EXPIRED, held: 1_000 },
    ]);
    expect(report.frozen[0]?.workloads).toHaveLength(100);
  });

  it("freezes expiry when many workloads that went stale gradually would expire at once", () => {
    const fleet = new Fleet(100);
    // Two groups of 20% go silent in turn, so neither window reaches the mass-expiry threshold.
    fleet.run(2 * MINUTE, ids(80));
    fleet.run(2 * MINUTE, ids(60));
    expect(fleet.presences()).toEqual({ LIVE: 60, STALE: 40 });
    // The takeover gives all of them a fresh lease, so they would expire together.
    const keeper = fleet.takeOver();
    fleet.run(11 * MINUTE, ids(60), keeper);
    expect(fleet.presences()).toEqual({ LIVE: 60, STALE: 40 });
    expect(fleet.gauge("ringwall_mass_expiry", "expired")).toBe(1);
  });

  it("lifts the freeze when heartbeats return, and gives silent workloads a fresh lease", () => {
    const fleet = new Fleet(1_000);
    fleet.run(20 * MINUTE, []);
    expect(fleet.gauge("ringwall_mass_expiry", "stale")).toBe(1);
    fleet.run(30 * SECOND, ids(900));
    expect(fleet.gauge("ringwall_mass_expiry", "stale")).toBe(0);
    expect(fleet.presences()).toEqual({ LIVE: 1_000 });
    fleet.run(MINUTE, ids(900));
    expect(fleet.presences()).toEqual({ LIVE: 900, STALE: 100 });
    fleet.run(11 * MINUTE, ids(900));
    expect(fleet.expired()).toEqual(ids(100, 900));
  });

  it("expires the silent workloads when an operator lifts the freeze", () => {
    const fleet = new Fleet(100);
    fleet.run(2 * MINUTE, ids(50));
    expect(fleet.presences()).toEqual({ LIVE: 100 });
    expect(fleet.keeper.lift("the site burnt down", fleet.nowMs)).toHaveLength(50);
    fleet.run(3 * SECOND, ids(50));
    expect(fleet.expired()).toEqual(ids(50, 50));
    expect(fleet.gauge("ringwall_mass_expiry", "stale")).toBe(0);
    expect(fleet.keeper.lift("again", fleet.nowMs)).toBeUndefined();
  });

  it("expires two of three workloads, because fewer than three never trigger a freeze", () => {
    const fleet = new Fleet(3);
    fleet.run(11 * MINUTE, ids(1));
    expect(fleet.expired()).toEqual(ids(2, 1));
  });

  it("expires no live workload after the process was paused for ten minutes", () => {
    const fleet = new Fleet(100);
    fleet.run(MINUTE, ids(100));
    fleet.nowMs += 10 * MINUTE;
    fleet.run(44 * SECOND, ids(97));
    expect(fleet.presences()).toEqual({ LIVE: 100 });
    fleet.run(3 * SECOND, ids(97));
    expect(fleet.presences()).toEqual({ LIVE: 97, STALE: 3 });
  });

  it("takes no workload for silent while the gateway is loading", () => {
    const fleet = new Fleet(100);
    fleet.stalledMs = SECOND;
    fleet.run(3 * MINUTE, []);
    fleet.stalledMs = 0;
    fleet.run(40 * SECOND, ids(99));
    expect(fleet.effects.filter(({ kind }) => kind === "log")).toEqual([]);
    expect(fleet.presences()).toEqual({ LIVE: 100 });
    fleet.run(10 * SECOND, ids(99));
    expect(fleet.presences()).toEqual({ LIVE: 99, STALE: 1 });
  });

  it("expires a dead workload on time, although a gateway never stops loading", () => {
    const fleet = new Fleet(100);
    fleet.stalledMs = SECOND;
    fleet.run(10 * MINUTE + 2 * SECOND, ids(99));
    expect(fleet.presences()).toEqual({ LIVE: 99, EXPIRED: 1 });
  });

  it("expires no workload when the wall clock jumps", () => {
    const fleet = new Fleet(100);
    fleet.wallMs += 365 * 24 * 60 * MINUTE;
    fleet.run(MINUTE, ids(100));
    fleet.wallMs -= 700 * 24 * 60 * MINUTE;
    fleet.run(MINUTE, ids(100));
    expect(fleet.presences()).toEqual({ LIVE: 100 });
  });

  it("marks nothing while the bus is silent, and grants all workloads a full lease afterwards", () => {
    const fleet = new Fleet(10);
    fleet.run(MINUTE, ids(10));
    for (let passed = 0; passed < 20 * MINUTE; passed += SECOND) {
      fleet.nowMs += SECOND;
      fleet.keeper.tick(fleet.nowMs);
    }
    fleet.run(44 * SECOND, ids(8));
    expect(fleet.presences()).toEqual({ LIVE: 10 });
    fleet.run(3 * SECOND, ids(8));
    expect(fleet.presences()).toEqual({ LIVE: 8, STALE: 2 });
  });

  it("grants all workloads a full lease on takeover", () => {
    const fleet = new Fleet(100);
    fleet.run(9 * MINUTE, ids(98));
    expect(fleet.presences()).toEqual({ LIVE: 98, STALE: 2 });
    const next = fleet.takeOver();
    fleet.run(9 * MINUTE, ids(98), next);
    expect(fleet.expired()).toEqual([]);
    fleet.run(2 * MINUTE, ids(98), next);
    expect(fleet.expired()).toEqual(ids(2, 98));
  });

  it("ignores malformed batches and unknown workloads", () => {
    const fleet = new Fleet(1);
    expect(fleet.keeper.handleHeartbeats(new Uint8Array([255, 255]), fleet.nowMs)).toBe(false);
    fleet.hear(["nobody"]);
    expect(fleet.keeper.report(fleet.nowMs, fleet.wallMs).leased).toBe(1);
  });
});

describe("the silence of serving hosts", () => {
  function serving(size: number): Fleet {
    const fleet = new Fleet(size);
    fleet.areServing = true;
    fleet.run(3 * SECOND, ids(size));
    return fleet;
  }

  it("marks a dead rack after 10 s, also while its leases are frozen, until it is heard", () => {
    const fleet = serving(100);
    fleet.run(7 * SECOND, ids(60));
    expect(fleet.having(Silence.SILENT)).toEqual([]);
    fleet.run(5 * SECOND, ids(60));
    expect(fleet.having(Silence.SILENT)).toEqual(ids(40, 60));
    fleet.run(2 * MINUTE, ids(60));
    expect(fleet.gauge("ringwall_mass_expiry", "stale")).toBe(1);
    expect(fleet.having(Silence.SILENT)).toEqual(ids(40, 60));
    fleet.run(4 * SECOND, ids(100));
    expect(fleet.having(Silence.SILENT)).toEqual([]);
  });

  it.each([
    ["restart", 120, []],
    ["shutdown", 10, ids(1, 1)],
  ])(
    "marks a host at once when its agent stops for a %s, and as silent after %i s",
    (_, seconds, shuttingDown) => {
      const fleet = serving(2);
      fleet.hear(ids(1, 1), undefined, ids(1, 1), shuttingDown);
      for (const passed of [1, seconds - 2]) {
        fleet.run(passed * SECOND, ids(1));
        expect(fleet.having(Silence.STOPPED)).toEqual(ids(1, 1));
      }
      fleet.run(3 * SECOND, ids(1));
      expect(fleet.having(Silence.SILENT)).toEqual(ids(1, 1));
    },
  );

  it("does not blame hosts for a stalled gateway, or mark those that serve nothing", () => {
    const stalled = serving(2);
    stalled.stalledMs = SECOND;
    stalled.run(15 * SECOND, []);
    expect(stalled.having(Silence.SILENT)).toEqual([]);
    const plain = new Fleet(2);
    plain.hear(ids(2));
    plain.run(30 * SECOND, ids(1));
    expect(plain.having(Silence.SILENT)).toEqual([]);
  });
});

describe("disposable hosts", () => {
  it("expire at once when they shut down, however many, and no heartbeat revives them", () => {
    const fleet = new Fleet(10, true);
    const [leaving, staying] = [ids(10).slice(0, 6), ids(10).slice(6)];
    fleet.hear(leaving, fleet.keeper, [], leaving);
    fleet.run(SECOND, staying);
    fleet.run(20 * SECOND, ids(10));
    expect(fleet.expired()).toEqual(leaving.toSorted());
  });

  it("do not expire while no gateway can hear them, even if they are too few for a freeze", () => {
    const fleet = new Fleet(2, true);
    fleet.run(MINUTE, ids(2));
    fleet.stalledMs = SECOND;
    fleet.run(30 * MINUTE, []);
    fleet.stalledMs = 0;
    fleet.run(20 * SECOND, []);
    expect(fleet.expired()).toEqual([]);
    fleet.run(MINUTE, ids(1));
    expect(fleet.expired()).toEqual(ids(2).slice(1));
  });
});
