/**
 * Measures computing the connections that a change opens and closes, and evaluating connection
 * tests, for 10,000 and 100,000 workloads. Reports CPU milliseconds, best of three runs. `textMs`
 * is the time to produce readable names for the sets.
 */

import { connectionChanges, failedTests, SetNames } from "@ringwall/analysis";
import type {
  Configuration,
  ConnectionTestSpec,
  InventorySpec,
  WorkloadSpec,
} from "@ringwall/policy";
import { selectingEstate } from "@ringwall/testkit";
import { report, reportMachine, threadCpu } from "./harness.ts";

const SIZES = [
  { workloads: 10_000, rulesets: 2_000 },
  { workloads: 100_000, rulesets: 10_000 },
] as const;
const CHANGED = 33;
const TESTS = 500;
const ROUNDS = 3;

/** Runs every case at both sizes. */
export function bench(): void {
  reportMachine("connections");
  for (const size of SIZES) {
    const { configuration: open, workloads } = selectingEstate({ seed: 1, ...size });
    const all = { name: "all", selector: { guarded: ["yes"] }, mode: "enforced" } as const;
    const enforced = withUnit(open, all);
    const app = { name: "app", selector: { app: ["app-3"] } };
    const cases: readonly (readonly [string, Configuration, Configuration])[] = [
      [`${CHANGED} rulesets`, enforced, withOtherPorts(enforced)],
      ["a relabelled application", enforced, withUnit(enforced, { ...app, labels: { env: "x" } })],
      ["an enforced application", open, withUnit(open, { ...app, mode: "enforced" })],
    ];
    for (const [name, before, after] of cases) {
      reportBest(name, size, () => changes(before, after, workloads));
    }
    const tested = { ...enforced, connectionTests: [{ name: "t", tests: testsOf(enforced) }] };
    reportBest(`${TESTS} tests`, size, () => {
      const started = threadCpu();
      const found = failedTests(tested, workloads, tested).length;
      return { ms: msSince(started), textMs: 0, found };
    });
  }
}

interface Run {
  readonly ms: number;
  readonly textMs: number;
  /** Number of results: changed connections or failed tests. */
  readonly found: number;
}

function changes(before: Configuration, after: Configuration, workloads: readonly WorkloadSpec[]) {
  const started = threadCpu();
  const { opens, closes } = connectionChanges(before, after, workloads);
  const ms = msSince(started);
  const named = threadCpu();
  const names = new SetNames(after, workloads);
  for (const { called, connections } of [...opens.slice(0, 20), ...closes.slice(0, 20)]) {
    names.ofWorkloads(called);
    for (const { callers } of connections) names.ofAddresses(callers.addresses);
  }
  return { ms, textMs: msSince(named), found: opens.length + closes.length };
}

function reportBest(name: string, { workloads }: (typeof SIZES)[number], run: () => Run): void {
  const runs = Array.from({ length: ROUNDS }, run);
  const best = (part: "ms" | "textMs") => Math.round(Math.min(...runs.map((each) => each[part])));
  const found = runs[0]?.found ?? 0;
  const times = { ms: best("ms"), textMs: best("textMs") };
  report({ bench: "connections", case: name, workloads, ...times, found });
}

function msSince(cpu: number): number {
  return (threadCpu() - cpu) / 1_000;
}

function withUnit(configuration: Configuration, unit: InventorySpec): Configuration {
  return { ...configuration, inventory: [...configuration.inventory, unit] };
}

/** Returns the configuration with the first `CHANGED` rulesets moved to another port. */
function withOtherPorts(configuration: Configuration): Configuration {
  const entries = [{ protocol: "tcp", ports: ["10001"] }];
  const rulesets = configuration.rulesets.map((ruleset, at) =>
    at < CHANGED
      ? { ...ruleset, rules: (ruleset.rules ?? []).map((rule) => ({ ...rule, entries })) }
      : ruleset,
  );
  return { ...configuration, rulesets };
}

/** Returns one passing test for each of the first `TESTS` rulesets. */
function testsOf({ rulesets }: Configuration): ConnectionTestSpec[] {
  return rulesets.slice(0, TESTS).map(({ scope }) => ({
    from: { outside: true },
    to: { workloads: scope },
    allowed: [],
  }));
}
