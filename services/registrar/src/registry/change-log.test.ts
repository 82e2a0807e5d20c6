import { names } from "@ringwall/streams";
import { describe, expect, it } from "vitest";
import { storedRecord, storedRemoval } from "../testing/stored.ts";
import { ChangeLog } from "./change-log.ts";
import { Registry } from "./registry.ts";

const NAMES = names("t");

/**
 * Returns a registry after `count` changes, round-robin over the workloads. Every third change is a
 * removal.
 */
function changed(count: number, workloads: number): Registry {
  const registry = new Registry(NAMES);
  for (let sequence = 1; sequence <= count; sequence += 1) {
    const id = `w-${sequence % workloads}`;
    const labels = { v: String(sequence) };
    registry.apply(
      sequence % 3 === 0
        ? storedRemoval(NAMES, sequence, id)
        : storedRecord(NAMES, sequence, { id, labels }),
    );
  }
  return registry;
}

/** Returns a log of `count` changes, round-robin over the workloads. */
function filled(count: number, workloads: number, removes: boolean) {
  const latest = new Map<string, number>();
  const log = new ChangeLog(
    ({ id, sequence }) => latest.get(id) === sequence,
    () => workloads,
  );
  for (let sequence = 1; sequence <= count; sequence += 1) {
    const id = `w-${sequence % workloads}`;
    latest.set(id, sequence);
    log.push({ id, sequence, removes, former: undefined });
  }
  return log;
}

describe("the change log", () => {
  it("returns the changes after a revision in order, with their previous values", () => {
    const { log } = changed(6, 2);
    const told = (log.since(2) ?? []).map((change) => [
      change.sequence,
      change.id,
      change.removes,
      change.former?.labels.v,
      log.isLatest(change),
    ]);
    expect(told).toEqual([
      [3, "w-1", true, "1", false],
      [4, "w-0", false, "2", false],
      [5, "w-1", false, undefined, true],
      [6, "w-0", true, "4", true],
    ]);
  });

  it("keeps each workload's latest change across compactions, and reports from where it is complete", () => {
    const log = filled(250_000, 70, false);
    const told = log.since(0) ?? [];
    expect(told.length).toBeLessThan(110_000);
    expect(told.filter(log.isLatest)).toHaveLength(70);
    const whole = told.filter(({ sequence }) => sequence > log.wholeFrom);
    expect(whole).toHaveLength(250_000 - log.wholeFrom);
  });

  it("returns undefined for revisions older than a discarded removal", () => {
    const log = filled(250_000, 250_000, true);
    expect(log.since(0)).toBeUndefined();
    expect(log.since(150_000)?.[0]?.sequence).toBe(150_001);
  });

  it("ignores changes that are replayed in a rescan", () => {
    const registry = changed(6, 2);
    registry.beginScan(0);
    registry.apply(storedRemoval(NAMES, 3, "w-9"));
    expect(registry.log.since(0)).toHaveLength(6);
  });
});
