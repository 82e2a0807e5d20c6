import { describe, expect, it } from "vitest";
import { TIMERS } from "./contract.ts";
import { Bench, failure, holding, policy, UNSTORED } from "./testing/session-bench.ts";

function pushWithDeadline(bench: Bench, version: bigint): void {
  const value = policy(version, `10.0.0.${version}/32`);
  const body = { case: "snapshot", value } as const;
  bench.down({ ...bench.head(value, 1n), rollbackAfterMs: 60_000n, body });
}

/** An agent that went from version 1 to version 2, which has a deadline of one minute. */
function armed(): Bench {
  const bench = holding(1n, "10.0.0.1/32");
  pushWithDeadline(bench, 2n);
  bench.applied();
  return bench;
}

/** Lets time pass and fires the timer; returns the version that the agent then applies. */
function appliesAfter(bench: Bench, ms: number): bigint | undefined {
  bench.monotonicMs += ms;
  const effects = bench.step({ kind: "timer", id: TIMERS.rollback });
  return effects.find((effect) => effect.kind === "apply")?.record.policy.version;
}

function pulse(bench: Bench, ackedVersion = 0n): void {
  bench.down({ body: { case: "pulse", value: { lastSeq: bench.seq, ackedVersion } } });
}

function reopen(bench: Bench): void {
  bench.step({ kind: "reconnected" });
  bench.step({ kind: "timer", id: TIMERS.hello });
  bench.open(200n);
}

describe("a policy pushed with a deadline", () => {
  it("is rolled back at the deadline, and the next Hello claims the previous one", () => {
    const bench = armed();
    expect(appliesAfter(bench, 59_999)).toBeUndefined();
    expect(appliesAfter(bench, 1)).toBe(1n);
    expect(bench.applied()).toContainEqual({ kind: "clear-rollback", wasDone: true });
    bench.step({ kind: "timer", id: TIMERS.hello });
    expect(bench.hello().appliedVersion).toBe(1n);
    bench.open(200n);
    bench.snapshot(policy(2n, "10.0.0.2/32"));
    bench.applied();
    expect(appliesAfter(bench, 600_000)).toBeUndefined();
    expect(bench.session.status.version).toBe(2n);
  });

  it("has its rollback stored before it is installed", () => {
    const bench = holding(1n, "10.0.0.1/32");
    bench.effects.length = 0;
    pushWithDeadline(bench, 2n);
    expect(bench.effects.map(({ kind }) => kind)).toEqual(["save-rollback", "timer", "apply"]);
  });

  it("is kept once the gateway confirms the acknowledgement", () => {
    const bench = armed();
    pulse(bench, 2n);
    expect(appliesAfter(bench, 60_000)).toBeUndefined();
  });

  it.each([
    [100, 1n],
    [10_000, undefined],
  ])("counts a plain pulse only if it can't predate the install: %i ms", (delayMs, applied) => {
    const bench = armed();
    bench.monotonicMs += delayMs;
    pulse(bench);
    expect(appliesAfter(bench, 60_000)).toBe(applied);
  });

  it.each([
    ["is lost", () => undefined],
    ["gives way to a new session", (bench: Bench) => reopen(bench)],
  ])("is kept if the confirmation %s, and no pulse is due in time", (_name, after) => {
    const bench = armed();
    after(bench);
    bench.effects.length = 0;
    expect(appliesAfter(bench, 29_999)).toBeUndefined();
    expect(bench.effects.map(({ kind }) => kind)).not.toContain("publish");
    expect(appliesAfter(bench, 1)).toBeUndefined();
    expect(bench.effects.map(({ kind }) => kind)).toContain("publish");
    expect(bench.hello().appliedVersion).toBe(2n);
    bench.open(300n);
    expect(appliesAfter(bench, 30_000)).toBeUndefined();
  });

  it("is rolled back if nobody answers its Hello either", () => {
    const bench = armed();
    expect(appliesAfter(bench, 30_000)).toBeUndefined();
    expect(bench.effects.at(-1)).toEqual({ kind: "timer", id: TIMERS.rollback, delayMs: 30_000 });
    expect(appliesAfter(bench, 30_000)).toBe(1n);
  });

  it("returns to the policy before the first of several pushes", () => {
    const bench = armed();
    pushWithDeadline(bench, 3n);
    bench.applied();
    expect(appliesAfter(bench, 60_000)).toBe(1n);
  });

  it("is not rolled back after a push without a deadline", () => {
    const bench = armed();
    bench.snapshot(policy(3n, "10.0.0.3/32"));
    bench.applied();
    expect(appliesAfter(bench, 60_000)).toBeUndefined();
  });

  it("retries a rollback that the kernel failed, but not one that only the disk failed", () => {
    const bench = armed();
    appliesAfter(bench, 60_000);
    bench.step({ kind: "applied", outcome: failure(false) });
    expect(appliesAfter(bench, 2000)).toBe(1n);
    bench.step({ kind: "applied", outcome: UNSTORED });
    expect(appliesAfter(bench, 2000)).toBeUndefined();
  });

  it.each([
    [30_000, 30_000],
    [0, 10_000],
  ])("resumes with %i ms left after a restart and rolls back after %i ms", (afterMs, dueMs) => {
    const { effects, session } = armed();
    const saved = effects.find((effect) => effect.kind === "save-rollback")?.rollback;
    if (saved === undefined) throw new Error("no rollback was saved");
    const bench = new Bench({
      record: session.inForce,
      outcome: { kind: "applied" },
      faults: [],
      rollback: { ...saved, afterMs },
    });
    expect(appliesAfter(bench, 0)).toBeUndefined();
    expect(appliesAfter(bench, dueMs - 1)).toBeUndefined();
    expect(appliesAfter(bench, 1)).toBe(1n);
  });
});
