import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { api, type Bus } from "@ringwall/bus";
import { stateName } from "@ringwall/client";
import { KeyPair } from "@ringwall/keys";
import type { ClusterServer, NatsServer } from "@ringwall/testkit";
import { AgentState } from "@ringwall/wire";
import type { ControlPlane } from "../../support/plane/control-plane.ts";
import { Operator } from "../../support/plane/operator.ts";
import { cpuMs, statusKiB } from "../../support/process-figures.ts";
import { program } from "../../support/programs.ts";
import { percentiles } from "../harness.ts";
import { Changes, UPDATES_PER_REPLACEMENT } from "./changes.ts";
import { DEADLINE_MS, until } from "./deadline.ts";
import { type Estate, nodeName } from "./estate.ts";
import type { Nodes } from "./nodes.ts";

const CLI = program("ringwall");
const PROFILES = process.env.RINGWALL_BENCH_PROFILE;
const REPLACEMENTS_PER_SECOND = Number(process.env.RINGWALL_BENCH_CHURN ?? 10);
const CHURN_SECONDS = Number(process.env.RINGWALL_BENCH_SECONDS ?? 30);
/** Churn that is not measured, so that the JIT compiler has seen its code. */
const WARM_UP_SECONDS = 5;
const COMMIT_INTERVAL_MS = 1000;
/** Lets the status pages and checkpoints of the previous step be written. */
const SETTLE_MS = 10_000;
/** One period of heartbeats and of status pages. */
const IDLE_MS = 10_000;
/** The operator uploads all files at once, and a service takes 256 requests at a time. */
const FILES_PER_COMMIT = 250;
const AGENTS = "agents";
const DAY_MS = 86_400_000;

/** The figures of one size, by section and row. */
export type Figures = Map<string, Map<string, number>>;

interface ScenarioDeps {
  readonly estate: Estate;
  readonly cluster: ClusterServer;
  readonly nats: NatsServer;
  readonly bus: Bus;
  readonly plane: ControlPlane;
  readonly nodes: Nodes;
}

/** The steps of the benchmark for one size. Throws unless each leaves every workload in sync. */
export class Scenario {
  readonly #deps: ScenarioDeps;
  readonly #operator: Operator;
  readonly #changes: Changes;
  readonly #figures: Figures = new Map();
  readonly #peakMiB = new Map<string, number>();

  constructor(deps: ScenarioDeps) {
    this.#deps = deps;
    this.#operator = new Operator(deps.bus);
    this.#changes = new Changes({ ...deps, operator: this.#operator });
  }

  async run(): Promise<Figures> {
    await this.#step("converge", () => this.#converge());
    await delay(SETTLE_MS);
    await this.#step("idle", () => this.#measureCpu("idle", () => delay(IDLE_MS)));
    await this.#step("churn", () => this.#measureChurn());
    await this.#step("status", () => this.#measureStatus());
    await this.#step("everybody", () => this.#changeEveryPod());
    await this.#checkLeases();
    await this.#stop();
    await this.#step(
      "restart",
      () => this.#restart(),
      () => {
        for (const service of this.#deps.plane.all) service.start();
      },
    );
    await this.#checkLeases();
    this.#notePeaks();
    this.#recordProcesses("peak memory (MiB)", this.#peakMiB);
    for await (const { config, state } of this.#deps.bus.jsm.streams.list()) {
      const section = "store (MiB)";
      const row = config.storage === "file" ? "on disk" : "in memory";
      const before = this.#figures.get(section)?.get(row) ?? 0;
      this.#record(section, row, before + state.bytes / 2 ** 20);
    }
    return this.#figures;
  }

  /** Installs Ringwall in a running cluster: the nodes join, and the tree is committed. */
  async #converge(): Promise<void> {
    const { estate, nodes, plane } = this.#deps;
    const startMs = performance.now();
    await this.#registerNodes();
    const tree = estate.tree();
    for (let first = 0; first < tree.length; first += FILES_PER_COMMIT) {
      await this.#operator.commit(tree.slice(first, first + FILES_PER_COMMIT), `from ${first}`);
    }
    await plane.ready(DEADLINE_MS);
    await nodes.connect();
    await this.#verify();
    this.#record("time (s)", "converge from empty", secondsSince(startMs));
  }

  /** A token for pods marks its namespace as that of nodes, whose agents then take their pods. */
  async #registerNodes(): Promise<void> {
    const { estate, bus } = this.#deps;
    const hosts = Array.from({ length: estate.nodes }, (_, node) => nodeName(node));
    await this.#operator.reportAll(hosts.map((id) => ({ id, labels: {}, addresses: [] })));
    const token = {
      key: KeyPair.create("user").publicKey,
      namespace: "chaos",
      serviceAccount: "ringwall/agent",
      ids: ["*"],
      expiresUnixMs: BigInt(Date.now() + DAY_MS),
    };
    const { error } = await api(bus).call("token.create", { token }, { timeoutMs: 60_000 });
    if (error !== undefined) throw new Error(error.message);
  }

  async #measureChurn(): Promise<void> {
    await this.#churn(WARM_UP_SECONDS);
    await this.#measureCpu("under churn", async () => {
      const { pods, commits } = await this.#churn(CHURN_SECONDS);
      for (const [name, times] of [
        ["a pod is replaced", pods],
        ["a rule for 20 pods", commits],
      ] as const) {
        const { p50, p99 } = percentiles(times);
        this.#record("small changes under churn (ms)", `${name}, median`, p50);
        this.#record("small changes under churn (ms)", `${name}, p99`, p99);
        this.#record("samples", name, times.length);
      }
    });
    const resident = [...this.#pids()].map(([name, pid]) => [name, mibOf(pid, "VmRSS")] as const);
    this.#recordProcesses("memory after churn (MiB)", new Map(resident));
    await this.#verify();
  }

  /** Replaces pods on a fixed schedule, however long each takes, and commits rules meanwhile. */
  async #churn(seconds: number): Promise<{ pods: number[]; commits: number[] }> {
    const startMs = performance.now();
    const replace = async (index: number) => {
      await delay((index * 1000) / REPLACEMENTS_PER_SECOND);
      return this.#changes.replacePod();
    };
    const commit = async () => {
      const times: number[] = [];
      while (secondsSince(startMs) < seconds) {
        const [time] = await Promise.all([this.#changes.changeOneApp(), delay(COMMIT_INTERVAL_MS)]);
        times.push(time);
      }
      return times;
    };
    const length = seconds * REPLACEMENTS_PER_SECOND;
    const replacements = Promise.all(Array.from({ length }, (_, index) => replace(index)));
    const [pods, commits] = await Promise.all([replacements, commit()]);
    return { pods, commits };
  }

  async #measureStatus(): Promise<void> {
    const { nats } = this.#deps;
    const args = [CLI, "--context", nats.keysOf("admin"), "--nats-url", nats.url, "status"];
    const startMs = performance.now();
    try {
      const { stdout } = await promisify(execFile)(process.execPath, args);
      if (!/\bconverged\b/.test(stdout)) throw new Error(stdout);
      this.#record("time (s)", "ringwall status", secondsSince(startMs));
    } catch (error) {
      // The remaining figures are still worth having after a long run.
      process.stderr.write(`ringwall status FAILED: ${error}\n`);
      this.#record("time (s)", "ringwall status", Number.NaN);
      process.exitCode = 1;
    }
  }

  async #changeEveryPod(): Promise<void> {
    this.#record("time (s)", "a rule for every pod", (await this.#changes.changeEveryPod()) / 1000);
    await this.#verify();
  }

  async #stop(): Promise<void> {
    this.#notePeaks();
    await this.#deps.plane.stop();
    await this.#deps.nats.restart();
  }

  /** Measures from the start of the services, while the agents reconnect to a restarted NATS. */
  async #restart(): Promise<void> {
    const { plane, nodes } = this.#deps;
    const startMs = performance.now();
    const before = await nodes.updates();
    const record = (row: string) => this.#record("after a restart (s)", row, secondsSince(startMs));
    await Promise.all([
      plane.ready(DEADLINE_MS).then(() => record("services are ready")),
      this.#changes.replacePod().then(() => record("a pod is replaced")),
    ]);
    await this.#awaitSynced();
    record("every pod is SYNCED");
    await this.#verify();
    // The removal and the arrival may each cause an update.
    const updates = (await nodes.updates()) - before;
    if (updates > 2 * UPDATES_PER_REPLACEMENT) {
      throw new Error(`a restart and one replaced pod caused ${updates} updates of pods`);
    }
  }

  async #checkLeases(): Promise<void> {
    const lapses = await this.#deps.plane
      .process("registrar")
      .metric("ringwall_registrar_lapses_total");
    if (lapses > 0) throw new Error(`${lapses} leases lapsed, although every node was running`);
  }

  /** Checks each pod's rules on its node against the estate, and its state in the control plane. */
  async #verify(): Promise<void> {
    await until("a node's rules are wrong", () => this.#deps.nodes.verify(), 1000);
    await this.#awaitSynced();
  }

  async #awaitSynced(): Promise<void> {
    const { bus, estate } = this.#deps;
    const findProblem = async () => {
      const { counts } = await api(bus).call("status.list", { limit: 1 }, { timeoutMs: 10_000 });
      const synced = counts.find(({ state }) => state === AgentState.SYNCED)?.workloads;
      if (synced === estate.pods + estate.nodes) return "";
      return counts.map(({ state, workloads }) => `${workloads} ${stateName(state)}`).join() || "0";
    };
    await until("not every workload is SYNCED", () => findProblem().catch(String), 1000);
  }

  /** Runs a step, with CPU profiles of the services if RINGWALL_BENCH_PROFILE names a directory. */
  async #step(name: string, run: () => Promise<void>, prepare?: () => void): Promise<void> {
    const { estate, plane } = this.#deps;
    prepare?.();
    const startMs = performance.now();
    const profiled = PROFILES === undefined ? [] : plane.all;
    await Promise.all(profiled.map((service) => service.profile("start")));
    const before = this.#cpuMs();
    await run();
    const used = [...this.#cpuMs()].map(([of, ms]) =>
      ((ms - (before.get(of) ?? 0)) / 1000).toFixed(0),
    );
    const seconds = secondsSince(startMs).toFixed(0);
    process.stderr.write(
      `${estate.pods} pods, ${name}: ${seconds} s (CPU ${used.join(" + ")} s)\n`,
    );
    for (const service of profiled) {
      const file = join(PROFILES ?? "", `${estate.pods}-${name}-${service.name}.cpuprofile`);
      await writeFile(file, await service.profile("stop"));
      const { heapUsed, external, rss } = await service.memory();
      const [live, resident] = [heapUsed + external, rss].map((bytes) =>
        Math.round(bytes / 2 ** 20),
      );
      process.stderr.write(`  ${service.name}: ${live} MiB live, ${resident} MiB resident\n`);
    }
  }

  async #measureCpu(when: string, run: () => Promise<void>): Promise<void> {
    const [startMs, before] = [performance.now(), this.#cpuMs()];
    await run();
    const elapsedMs = performance.now() - startMs;
    const percents = new Map(
      [...this.#cpuMs()].map(([name, ms]) => [
        name,
        (100 * (ms - (before.get(name) ?? 0))) / elapsedMs,
      ]),
    );
    const agents = percents.get(AGENTS) ?? Number.NaN;
    percents.delete(AGENTS);
    const section = `CPU ${when} (% of a core)`;
    this.#recordProcesses(section, percents);
    this.#record(section, "all agents, not in the total", agents);
  }

  /** Returns the CPU time so far of each service, of NATS, and of all agents together. */
  #cpuMs(): Map<string, number> {
    const agentsMs = this.#deps.nodes.pids.reduce((sum, pid) => sum + cpuMs(pid), 0);
    return new Map([...this.#pids()].map(([name, pid]) => [name, cpuMs(pid)])).set(
      AGENTS,
      agentsMs,
    );
  }

  #notePeaks(): void {
    for (const [name, pid] of this.#pids()) {
      this.#peakMiB.set(name, Math.max(this.#peakMiB.get(name) ?? 0, mibOf(pid, "VmHWM")));
    }
  }

  #pids(): Map<string, number> {
    const { plane, nats } = this.#deps;
    return new Map(
      [...plane.all, { name: "nats-server", pid: nats.pid }].map(({ name, pid }) => {
        if (pid === undefined) throw new Error(`${name} has exited`);
        return [name, pid];
      }),
    );
  }

  #recordProcesses(section: string, values: ReadonlyMap<string, number>): void {
    for (const [name, value] of values) this.#record(section, name, value);
    const total = [...values.values()].reduce((sum, value) => sum + value, 0);
    this.#record(section, "total", total);
  }

  #record(section: string, row: string, value: number): void {
    this.#figures.set(section, (this.#figures.get(section) ?? new Map()).set(row, value));
  }
}

function secondsSince(startMs: number): number {
  return (performance.now() - startMs) / 1000;
}

function mibOf(pid: number, field: "VmRSS" | "VmHWM"): number {
  return statusKiB(pid, field) / 1024;
}
