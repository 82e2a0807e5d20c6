/**
 * Measures computing the connections that a change opens and closes, and evaluating connection
 * tests, for 10,000 and 100,000 workloads. Reports CPU milliseconds, best of three runs. `textMs`
 * is the time to produce readable names for the sets. Every case runs again with outbound rules on
 * every workload. Set BENCH_WORKLOADS=10000 to run only that size.
 */

import { connectionChanges, failedTests, SetNames } from "@ringwall/analysis";
import type {
  Configuration,
  ConnectionTestSpec,
  InventorySpec,
  RuleSpec,
  RulesetSpec,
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
  const only = process.env.BENCH_WORKLOADS;
  for (const size of SIZES.filter(({ workloads }) => !only || workloads === Number(only))) {
    const { configuration, workloads } = selectingEstate({ seed: 1, ...size });
    runCases("", size, configuration, workloads);
    runCases(", outbound rules everywhere", size, withOutboundRules(configuration), workloads);
  }
}

function runCases(
  variant: string,
  size: (typeof SIZES)[number],
  open: Configuration,
  workloads: readonly WorkloadSpec[],
): void {
  const all = { name: "all", selector: { guarded: ["yes"] }, mode: "enforced" } as const;
  const enforced = withUnit(open, all);
  const app = { name: "app", selector: { app: ["app-3"] } };
  const cases: readonly (readonly [string, Configuration, Configuration])[] = [
    [`${CHANGED} rulesets`, enforced, withOtherPorts(enforced)],
    ["a relabelled application", enforced, withUnit(enforced, { ...app, labels: { env: "x" } })],
    ["an enforced application", open, withUnit(open, { ...app, mode: "enforced" })],
  ];
  for (const [name, before, after] of cases) {
    reportBest(name + variant, size, () => changes(before, after, workloads));
  }
  const tested = { ...enforced, connectionTests: [{ name: "t", tests: testsOf(enforced) }] };
  reportBest(`${TESTS} tests${variant}`, size, () => {
    const started = threadCpu();
    const found = failedTests(tested, workloads, tested).length;
    return { ms: msSince(started), textMs: 0, found };
  });
}

/**
 * Mirrors every inbound rule as an outbound rule of its sources. Every workload may also reach a
 * resolver, and an admin ruleset keeps it away from one network.
 */
function withOutboundRules(configuration: Configuration): Configuration {
  const rulesets = configuration.rulesets.flatMap((ruleset): RulesetSpec[] => [
    ruleset,
    ...(ruleset.rules ?? []).map(({ peers, entries = [] }) => ({
      name: `${ruleset.name}-out`,
      scope: peers[0]?.workloads ?? {},
      outbound: [{ peers: [{ workloads: ruleset.scope }], entries }],
    })),
  ]);
  const scope = { guarded: ["yes"] };
  const dns = { peers: [{ cidr: "192.0.2.53/32" }], entries: [{ protocol: "udp", ports: ["53"] }] };
  const lab = { peers: [{ cidr: "198.51.100.0/24" }], entries: [{ protocol: "any" }] };
  rulesets.push(
    { name: "dns", scope, outbound: [dns] },
    { name: "guardrail", tier: "admin", scope, outbound: [{ ...lab, action: "deny" }] },
  );
  return { ...configuration, rulesets };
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

/** Moves the first `CHANGED` rulesets to another port, along with their outbound mirrors. */
function withOtherPorts(configuration: Configuration): Configuration {
  const entries = [{ protocol: "tcp", ports: ["10001"] }];
  const move = (rules: readonly RuleSpec[]) => rules.map((rule) => ({ ...rule, entries }));
  const rulesets = configuration.rulesets.map((ruleset) => {
    const { name, rules, outbound = [] } = ruleset;
    if (!(Number(name.split("-")[1]) < CHANGED)) return ruleset;
    return { ...ruleset, ...(rules ? { rules: move(rules) } : { outbound: move(outbound) }) };
  });
  return { ...configuration, rulesets };
}

/** Returns one passing test for each of the first `TESTS` rulesets. */
function testsOf({ rulesets }: Configuration): ConnectionTestSpec[] {
  return rulesets
    .filter(({ rules }) => rules)
    .slice(0, TESTS)
    .map(({ scope }) => ({
      from: { outside: true },
      to: { workloads: scope },
      allowed: [],
    }));
}
