import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { NftablesBackend } from "@ringwall/agent";
import { apply as applyDelta, bodyDigest, type Canonical, canonical } from "@ringwall/rendered";
import {
  type DeltaChangeSchema,
  EnforcementMode,
  PolicyDeltaSchema,
  Protocol,
  type WorkloadPolicy,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { EVERYBODY, type OrderedText, withOrdered } from "../support/kernel/ordered-policies.ts";
import { percentiles } from "../support/timing.ts";
import { report, reportMachine } from "./harness.ts";

const NETNS_VARIABLE = "RINGWALL_BENCH_NETNS";

/** With RINGWALL_BENCH_ORDERED=1, every policy also has tiers and outbound rules. */
const IS_ORDERED = process.env.RINGWALL_BENCH_ORDERED === "1";

const GUARDRAILS: readonly OrderedText[] = [
  ["in", "admin", "pass", "tcp/22", ["172.16.0.0/24"]],
  ["in", "admin", "deny", "any", ["172.16.0.0/16", "172.17.0.1/32"]],
  ["in", "baseline", "allow", "icmp/echo-request", EVERYBODY],
  ["out", "admin", "deny", "any", ["172.16.0.0/16"]],
  ["out", "ordinary", "allow", "tcp/5432", hosts(100)],
  ["out", "ordinary", "deny", "any", EVERYBODY],
];

/**
 * One-peer updates after each full load. During the first, the kernel is still freeing the old
 * sets.
 */
const STEPS = 5;

/** Number of one-peer updates to each of the two sets in `measureGrowth`. */
const TURNS = 200;

/** Number of rules that `measureManyRules` adds, and the pause before each. */
const NEW_RULES = 15;
const REST_MS = 200;

const NEW_PEERS = Array.from({ length: 20 }, (_, i) => `10.201.0.${i}/32`);
const NEW_RULE = ruleOf("another/tcp", 80, NEW_PEERS);

interface Case {
  readonly name: string;
  readonly peers: readonly string[];
  /** Whether nft needs an interval set. */
  readonly interval: boolean;
  /** The peer that an update swaps with the last one. */
  readonly newcomer: string;
  readonly rounds: number;
}

/**
 * Measures the time to install a policy (full loads, one-peer updates and new rules) against `nft
 * -f` of the same elements in the same run. The backend compiles, checks and installs as in the
 * agent, while the raw baseline only loads a prepared file. Runs in its own network namespace and
 * needs root.
 */
export async function bench(): Promise<void> {
  if (process.env[NETNS_VARIABLE] === undefined) {
    runInNetns();
    return;
  }
  reportMachine("nft");
  const directory = mkdtempSync(join(tmpdir(), "ringwall-bench-"));
  try {
    for (const each of CASES) await measureCase(each, directory);
    await measureGrowth(directory);
    for (const count of [100, 1_000]) await measureManyRules(count, directory);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

const CASES: readonly Case[] = [
  { name: "1k hosts", peers: hosts(1_000), interval: false, newcomer: "10.200.0.1/32", rounds: 25 },
  {
    name: "10k hosts",
    peers: hosts(10_000),
    interval: false,
    newcomer: "10.200.0.1/32",
    rounds: 15,
  },
  {
    name: "60k hosts",
    peers: hosts(60_000),
    interval: false,
    newcomer: "10.200.0.1/32",
    rounds: 7,
  },
  {
    name: "10k prefixes",
    peers: prefixes(10_000),
    interval: true,
    newcomer: "10.200.0.0/24",
    rounds: 11,
  },
];

async function measureCase(each: Case, directory: string): Promise<void> {
  const backend = new NftablesBackend({ directory: join(directory, "agent"), compile: {} });
  const rawFile = join(directory, "raw.nft");
  const stepFile = join(directory, "step.nft");
  const last = each.peers.at(-1) ?? "";
  const times = {
    load: [] as number[],
    raw: [] as number[],
    step: [] as number[],
    delta: [] as number[],
    rule: [] as number[],
    next: [] as number[],
    rawStep: [] as number[],
  };
  writeFileSync(rawFile, rawScript(each));
  writeFileSync(stepFile, stepScript(last, each.newcomer));
  let policy = policyOf(each.peers, "bench/tcp");
  await apply(backend, policy, undefined);
  for (let round = 0; round < each.rounds; round += 1) {
    times.raw.push(timeRaw(rawFile));
    // Use a new rule id, so that no cached frame or body applies.
    const fresh = policyOf([...each.peers], `bench-${round}/tcp`);
    times.load.push(await time(() => apply(backend, fresh, undefined)));
    policy = fresh;
    // Wait until the backend has read the loaded table back.
    await backend.current();
    times.rawStep.push(timeRaw(stepFile));
    for (let step = 0; step < STEPS; step += 1) {
      const [leaves, comes] = step % 2 === 0 ? [last, each.newcomer] : [each.newcomer, last];
      const begun = performance.now();
      const [before, after] = [policy, swapped(policy, `bench-${round}/tcp`, leaves, comes)];
      times.delta.push(performance.now() - begun);
      times.step.push(await time(() => apply(backend, after, before, "changed peers")));
      policy = after;
    }
    const [before, more] = [
      policy,
      changed(policy, [{ change: { case: "upsertRule", value: NEW_RULE } }]),
    ];
    times.rule.push(await time(() => apply(backend, more, before, "changed rules")));
    const rule = ruleOf("next/tcp", 81, NEW_PEERS);
    const next = changed(more, [{ change: { case: "upsertRule", value: rule } }]);
    times.next.push(await time(() => apply(backend, next, more, "changed rules")));
  }
  backend.close();
  spawnSync("nft", ["flush", "ruleset"]);
  reportTimes(`load ${each.name}`, times.load, times.raw);
  reportTimes(`one-peer step in ${each.name}`, times.step, times.rawStep);
  // The session does this before each update. The digest covers the whole set.
  reportTimes(`delta and digest in ${each.name}`, times.delta, times.step);
  // The baseline is the full load that a new rule would need without an incremental update.
  reportTimes(`new rule beside ${each.name}`, times.rule, times.load);
  // This includes waiting for the previous rule to be read back.
  reportTimes(`next rule at once beside ${each.name}`, times.next, times.load);
}

/**
 * Compares updates to a small and a large set by alternating between two namespaces. The other
 * cases cannot be compared fairly: they run minutes apart, and their updates follow full loads
 * whose old sets the kernel is still freeing.
 */
async function measureGrowth(directory: string): Promise<void> {
  const other = ["ip", "netns", "exec", `${process.env[NETNS_VARIABLE]}b`];
  const sides = [1_000, 60_000].map((count, index) => {
    const nft = [...(index === 0 ? [] : other), "nft"];
    const own = { directory: join(directory, `${count}`), compile: {}, nft };
    const policy = policyOf(hosts(count), "bench/tcp");
    return { backend: new NftablesBackend(own), policy, times: [] as number[] };
  });
  for (const { backend, policy } of sides) await apply(backend, policy, undefined);
  for (let turn = 0; turn < TURNS; turn += 1) {
    const [leaves, comes] = [`10.0.1.${turn}/32`, `10.200.0.${turn}/32`];
    const steps = sides.map((side) => ({
      side,
      after: swapped(side.policy, "bench/tcp", leaves, comes),
    }));
    // Alternate the order, because the first update after computing digests finds the CPU caches
    // cold.
    for (const { side, after } of turn % 2 === 0 ? steps : steps.toReversed()) {
      const { backend, policy: before, times } = side;
      times.push(await time(() => apply(backend, after, before, "changed peers")));
      side.policy = after;
    }
  }
  for (const { backend } of sides) backend.close();
  const [small = [], large = []] = sides.map(({ times }) => times);
  reportTimes("one-peer step in 60k hosts, in turn with 1k", large, small);
}

/** Measures adding one rule to a policy of `count` rules, against a full load. */
async function measureManyRules(count: number, directory: string): Promise<void> {
  const backend = new NftablesBackend({ directory: join(directory, "agent"), compile: {} });
  const inboundRules = Array.from({ length: count }, (_, at) =>
    ruleOf(`${at}/tcp`, 1000 + at, NEW_PEERS),
  );
  let policy = enforcing(inboundRules);
  await apply(backend, policy, undefined);
  const load = await time(() => apply(backend, policy, undefined));
  backend.watch(() => undefined);
  const times: number[] = [];
  for (let each = 0; each < NEW_RULES; each += 1) {
    await setTimeout(REST_MS);
    const rule = ruleOf(`${(each * 37) % count}b/tcp`, 80, NEW_PEERS);
    const [before, after] = [
      policy,
      changed(policy, [{ change: { case: "upsertRule", value: rule } }]),
    ];
    times.push(await time(() => apply(backend, after, before, "changed rules")));
    policy = after;
  }
  backend.close();
  reportTimes(`new rule among ${count} rules`, times, [load]);
}

async function apply(
  backend: NftablesBackend,
  policy: Canonical<WorkloadPolicy>,
  previous: Canonical<WorkloadPolicy> | undefined,
  wanted = "loaded whole",
): Promise<void> {
  const checked = await backend.check(policy);
  const result = checked.ok ? await backend.install(policy, previous) : checked;
  if (result.detail !== wanted) throw new Error(`bench: "${result.detail}" instead of "${wanted}"`);
}

function timeRaw(file: string): number {
  const start = performance.now();
  const run = spawnSync("nft", ["-f", file], { encoding: "utf8" });
  const elapsed = performance.now() - start;
  if (run.status !== 0) throw new Error(`bench: nft -f: ${run.stderr}`);
  return elapsed;
}

async function time(work: () => Promise<void>): Promise<number> {
  const start = performance.now();
  await work();
  return performance.now() - start;
}

function reportTimes(name: string, ours: readonly number[], raw: readonly number[]): void {
  const [mine, theirs] = [percentiles(ours), percentiles(raw)];
  report({
    bench: "nft",
    case: IS_ORDERED ? `${name}, ordered` : name,
    unit: "ms",
    p50: round(mine.p50),
    p99: round(mine.p99),
    best: round(Math.min(...ours)),
    samples: ours.length,
    baseline: round(theirs.p50),
    baselineP99: round(theirs.p99),
    baselineBest: round(Math.min(...raw)),
    ratio: round(theirs.p50 / mine.p50),
    timesRaw: round(mine.p50 / theirs.p50),
  });
}

function ruleOf(ruleId: string, port: number, peers: readonly string[]) {
  const ports = [{ start: port, end: port }];
  return { ruleId, protocol: Protocol.TCP, ports, peerCidrs: [...peers] };
}

function policyOf(peers: readonly string[], ruleId: string): Canonical<WorkloadPolicy> {
  return enforcing([ruleOf(ruleId, 443, peers)]);
}

function enforcing(inboundRules: ReturnType<typeof ruleOf>[]): Canonical<WorkloadPolicy> {
  const policy = create(WorkloadPolicySchema, { mode: EnforcementMode.ENFORCED, inboundRules });
  return digested(IS_ORDERED ? withOrdered(policy, GUARDRAILS) : canonical(policy));
}

function swapped(policy: WorkloadPolicy, ruleId: string, leaves: string, comes: string) {
  return changed(policy, [
    { change: { case: "addPeers", value: { ruleId, peerCidrs: [comes] } } },
    { change: { case: "removePeers", value: { ruleId, peerCidrs: [leaves] } } },
  ]);
}

function changed(policy: WorkloadPolicy, changes: MessageInitShape<typeof DeltaChangeSchema>[]) {
  return digested(applyDelta(policy, create(PolicyDeltaSchema, { changes })));
}

/** Precomputes the digest, as the session does before it passes a policy to the backend. */
function digested(policy: Canonical<WorkloadPolicy>): Canonical<WorkloadPolicy> {
  bodyDigest(policy);
  return policy;
}

function rawScript({ peers, interval }: Case): string {
  return [
    "table inet raw",
    "delete table inet raw",
    "table inet raw {",
    `  set peers { type ipv4_addr;${interval ? " flags interval;" : ""} elements = { ${peers.map(element).join(", ")} }; }`,
    "  chain input {",
    "    type filter hook input priority filter; policy accept;",
    "    ct state established,related accept",
    "    ip saddr @peers tcp dport 443 counter accept",
    "    counter drop",
    "  }",
    "}",
    "",
  ].join("\n");
}

function stepScript(leaves: string, comes: string): string {
  return [
    `delete element inet raw peers { ${element(leaves)} }`,
    `add element inet raw peers { ${element(comes)} }`,
    "",
  ].join("\n");
}

function element(peer: string): string {
  return peer.replace(/\/32$/, "");
}

function hosts(count: number): readonly string[] {
  return Array.from({ length: count }, (_, i) => `10.${i >> 16}.${(i >> 8) & 255}.${i & 255}/32`);
}

/** Returns every second /24, so that no two prefixes merge. */
function prefixes(count: number): readonly string[] {
  return Array.from({ length: count }, (_, i) => `10.${i >> 7}.${(i & 127) * 2}.0/24`);
}

function round(value: number): number {
  return Number(value.toPrecision(3));
}

function runInNetns(): void {
  if (process.platform !== "linux" || process.getuid?.() !== 0) {
    report({ bench: "nft", case: "skipped", reason: "needs root on Linux" });
    return;
  }
  const netns = `rwbench${process.pid}`;
  const both = [netns, `${netns}b`];
  for (const each of both) spawnSync("ip", ["netns", "add", each], { stdio: "inherit" });
  try {
    const self = [process.execPath, join(import.meta.dirname, "run.ts"), "nft"];
    const run = spawnSync("ip", ["netns", "exec", netns, ...self], {
      stdio: "inherit",
      env: { ...process.env, [NETNS_VARIABLE]: netns },
    });
    process.exitCode = run.status ?? 1;
  } finally {
    for (const each of both) spawnSync("ip", ["netns", "del", each], { stdio: "inherit" });
  }
}
