import { execFile } from "node:child_process";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { api, type Bus } from "@ringwall/bus";
import { stateName } from "@ringwall/client";
import { KeyPair } from "@ringwall/keys";
import type { ClusterServer, NatsServer } from "@ringwall/testkit";
import { AgentState } from "@ringwall/wire";
import { CpuLimit } from "../cpu-limit.ts";
import type { ControlPlane } from "../plane/control-plane.ts";
import { Operator } from "../plane/operator.ts";
import { program } from "../programs.ts";
import { percentiles } from "../timing.ts";
import { measureBackup } from "./backup.ts";
import { Changes, UPDATES_PER_REPLACEMENT } from "./changes.ts";
import { until } from "./deadline.ts";
import { type Estate, nodeName } from "./estate.ts";
import { type Figures, Meter } from "./figures.ts";
import { LeaseWatch } from "./lease-watch.ts";
import type { Nodes } from "./nodes.ts";
import { Rollouts } from "./rollouts.ts";
import type { Settings } from "./settings.ts";

const CLI = program("ringwall");
/** Churn that is not measured, so that the JIT compiler has seen its code. */
const WARM_UP_SECONDS = 5;
const COMMIT_INTERVAL_MS = 1000;
/** Lets the services finish the work that follows a start, which would otherwise count as idle load. */
const SETTLE_MS = 60_000;
/** Three periods of heartbeats and of status pages. */
const IDLE_MS = 30_000;
/** Each commit must be checked within the operator's timeout. */
const FILES_PER_COMMIT = 250;
const PROGRESS_INTERVAL_MS = 60_000;
const DAY_MS = 86_400_000;

interface ScenarioDeps {
  readonly estate: Estate;
  readonly cluster: ClusterServer;
  readonly nats: NatsServer;
  readonly bus: Bus;
  readonly plane: ControlPlane;
  readonly nodes: Nodes;
  readonly settings: Settings;
}

/** The steps of the benchmark for one size. Throws unless each leaves every workload in sync. */
export class Scenario {
  readonly #deps: ScenarioDeps;
  readonly #operator: Operator;
  readonly #changes: Changes;
  readonly #meter: Meter;
  readonly #leases: LeaseWatch;

  constructor(deps: ScenarioDeps) {
    this.#deps = deps;
    this.#meter = new Meter(deps);
    this.#leases = new LeaseWatch(deps.plane);
    this.#operator = new Operator(deps.bus);
    this.#changes = new Changes({ ...deps, operator: this.#operator });
  }

  async run(): Promise<Figures> {
    const { steps, cpuLimit } = this.#deps.settings;
    using limit = cpuLimit === undefined ? undefined : new CpuLimit(cpuLimit);
    const measure = {
      idle: () => this.#meter.measureCpu("idle", () => delay(IDLE_MS)),
      churn: () => this.#measureChurn(),
      status: () => this.#measureStatus(),
      wide: () => this.#measureWideChanges(),
      restart: () => this.#measureRecovery(),
      backup: () =>
        measureBackup(this.#deps.nats, this.#meter, () => this.#churn(WARM_UP_SECONDS)).then(() =>
          this.#verify(),
        ),
      rollout: () => new Rollouts(this.#deps, this.#meter, () => this.#verify()).measure(),
    };
    await this.#step("converge", () => this.#converge());
    for (const step of steps) {
      if (step === "idle") await delay(SETTLE_MS);
      if (step === "restart") await this.#restart(limit);
      if (step !== "rollout") await this.#step(step, measure[step]);
    }
    await this.#meter.recordTotals();
    // The route stays, so it comes after the totals of memory and store.
    if (steps.includes("rollout")) await this.#step("rollout", measure.rollout);
    return this.#meter.figures;
  }

  /** Installs Ringwall in a running cluster: the nodes join, and the tree is committed. */
  async #converge(): Promise<void> {
    const { estate, nodes } = this.#deps;
    const startMs = performance.now();
    await this.#registerNodes();
    const tree = estate.tree();
    for (let first = 0; first < tree.length; first += FILES_PER_COMMIT) {
      await this.#operator.commit(tree.slice(first, first + FILES_PER_COMMIT), `from ${first}`);
    }
    await this.#awaitReady();
    await nodes.connect();
    await this.#verify();
    this.#meter.record("time (s)", "converge from empty", secondsSince(startMs));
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
    await this.#meter.measureCpu("under churn", async () => {
      const { pods, commits } = await this.#churn(this.#deps.settings.churnSeconds);
      for (const [width, name, times] of [
        ["narrow", "a pod is replaced", pods.map(({ narrow }) => narrow)],
        ["narrow", "a rule for 20 pods", commits],
        ["wide", "DNS admits a new pod", pods.map(({ dns }) => dns)],
      ] as const) {
        const { p50, p99 } = percentiles(times);
        this.#meter.record(`${width} changes under churn (ms)`, `${name}, median`, p50);
        this.#meter.record(`${width} changes under churn (ms)`, `${name}, p99`, p99);
        this.#meter.record("samples", name, times.length);
      }
    });
    this.#meter.recordMemory("after churn");
    await this.#verify();
  }

  /** Replaces pods on a fixed schedule, however long each takes, and commits rules meanwhile. */
  async #churn(
    seconds: number,
  ): Promise<{ pods: { narrow: number; dns: number }[]; commits: number[] }> {
    const { replacementsPerSecond } = this.#deps.settings;
    const startMs = performance.now();
    const replace = async (index: number) => {
      await delay((index * 1000) / replacementsPerSecond);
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
    const length = seconds * replacementsPerSecond;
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
      this.#meter.record("time (s)", "ringwall status", secondsSince(startMs));
    } catch (error) {
      // The remaining figures are still worth having after a long run.
      process.stderr.write(`ringwall status FAILED: ${error}\n`);
      this.#meter.record("time (s)", "ringwall status", Number.NaN);
      process.exitCode = 1;
    }
  }

  async #measureWideChanges(): Promise<void> {
    for (const [name, change] of [
      ["a pod of the large namespace is replaced", () => this.#changes.replaceInLargeNamespace()],
      ["a monitor is replaced", () => this.#changes.replaceMonitor()],
      ["a rule for every pod", () => this.#changes.changeEveryPod()],
    ] as const) {
      this.#meter.record("single wide changes (s)", name, (await change()) / 1000);
      await this.#verify();
    }
  }

  async #restart(limit: CpuLimit | undefined): Promise<void> {
    const { plane, nats } = this.#deps;
    await this.#meter.recordTotals();
    await plane.stop();
    await nats.restart();
    for (const service of plane.all) {
      service.start();
      if (service.pid !== undefined) limit?.add(service.pid);
    }
  }

  /** Measures from the start of the services, while the agents reconnect to a restarted NATS. */
  async #measureRecovery(): Promise<void> {
    const { nodes } = this.#deps;
    const startMs = performance.now();
    const before = await nodes.updates();
    const record = (row: string) =>
      this.#meter.record("after a restart (s)", row, secondsSince(startMs));
    await Promise.all([
      this.#awaitReady()
        .then(() => record("services are ready"))
        .then(() => this.#awaitSynced())
        .then(() => record("every pod is SYNCED")),
      this.#changes.replacePod().then(() => record("a pod is replaced")),
      this.#relabelLastPod().then(() => record("the last pod's new label is registered")),
    ]);
    // The first pod was in the registrar's list. This one arrives through its watch.
    await this.#changes.replacePod();
    record("a second pod is replaced");
    await this.#verify();
    // The removal and the arrival may each cause an update.
    const updates = (await nodes.updates()) - before;
    if (updates > 2 * 2 * UPDATES_PER_REPLACEMENT) {
      throw new Error(`a restart and two replaced pods caused ${updates} updates of pods`);
    }
  }

  /** The registrar finds this change only near the end of its comparison of all pods. */
  #relabelLastPod(): Promise<void> {
    const { bus, cluster, estate } = this.#deps;
    const id = estate.workloadId(estate.pods - 1);
    cluster.put(estate.pod(estate.pods - 1, { restarted: "yes" }));
    const findProblem = async () => {
      const { workloads } = await api(bus).call("workload.list", { filter: { ids: [id] } });
      return workloads[0]?.labels.restarted === "yes" ? "" : `${id} has its old labels`;
    };
    return this.#until("a new label is not registered", () => findProblem().catch(String));
  }

  #awaitReady(): Promise<void> {
    const findProblem = async () => (await this.#deps.plane.problems()).join("; ");
    return this.#until("not every service is ready", findProblem);
  }

  /** Prints how far the newest pod has come, which shows the service that holds up a change. */
  async #printProgress(): Promise<void> {
    const { bus, plane } = this.#deps;
    const id = this.#changes.newestPod;
    if (id === undefined) return;
    const registered = await api(bus)
      .call("workload.list", { filter: { ids: [id] } })
      .then(({ workloads }) => workloads.length > 0, String);
    const queues = await Promise.all(
      plane.all.map(async (each) => `${each.name} ${await each.metric("ringwall_mailbox_depth")}`),
    );
    const unsynced = (await this.#findUnsynced().catch(String)) || "all SYNCED";
    process.stderr.write(
      `${id} is registered: ${registered}; workloads: ${unsynced}; queued messages: ${queues.join(", ")}\n`,
    );
  }

  /** Checks each pod's rules on its node against the estate, and its state in the control plane. */
  async #verify(): Promise<void> {
    await this.#until("a node's rules are wrong", () => this.#deps.nodes.verify());
    await this.#awaitSynced();
  }

  async #findUnsynced(): Promise<string> {
    const { bus, estate } = this.#deps;
    const { counts } = await api(bus).call("status.list", { limit: 1 }, { timeoutMs: 10_000 });
    const synced = counts.find(({ state }) => state === AgentState.SYNCED)?.workloads;
    if (synced === estate.pods + estate.nodes) return "";
    return counts.map(({ state, workloads }) => `${workloads} ${stateName(state)}`).join() || "0";
  }

  async #awaitSynced(): Promise<void> {
    await this.#until("not every workload is SYNCED", () => this.#findUnsynced().catch(String));
  }

  /** Polls for a condition, but not after a failed run has closed the control plane. */
  #until(failure: string, findProblem: () => Promise<string>): Promise<void> {
    const whileOpen = () =>
      this.#deps.bus.nc.isClosed() ? Promise.reject(new Error(failure)) : findProblem();
    return until(failure, whileOpen, 1000);
  }

  /** Runs a step, with CPU profiles of the services if RINGWALL_BENCH_PROFILE names a directory. */
  async #step(name: string, run: () => Promise<void>): Promise<void> {
    const { estate, plane } = this.#deps;
    const { profileDirectory } = this.#deps.settings;
    if (profileDirectory !== undefined) await mkdir(profileDirectory, { recursive: true });
    const startMs = performance.now();
    const profiled = profileDirectory === undefined ? [] : plane.all;
    await Promise.all(profiled.map((service) => service.profile("start")));
    const before = this.#meter.cpuMs();
    const progress = setInterval(() => void this.#printProgress(), PROGRESS_INTERVAL_MS);
    await this.#leases.during(run()).finally(() => clearInterval(progress));
    const used = [...this.#meter.cpuMs()].map(
      ([of, ms]) => `${of} ${((ms - (before.get(of) ?? 0)) / 1000).toFixed(0)}`,
    );
    const seconds = secondsSince(startMs).toFixed(0);
    process.stderr.write(
      `${estate.pods} pods, ${name}: ${seconds} s (CPU seconds: ${used.join(", ")})\n`,
    );
    for (const service of profiled) {
      const file = join(
        profileDirectory ?? "",
        `${estate.pods}-${name}-${service.name}.cpuprofile`,
      );
      await writeFile(file, await service.profile("stop"));
      const { heapUsed, external, rss } = await service.memory();
      const [live, resident] = [heapUsed + external, rss].map((bytes) =>
        Math.round(bytes / 2 ** 20),
      );
      process.stderr.write(`  ${service.name}: ${live} MiB live, ${resident} MiB resident\n`);
    }
  }
}

function secondsSince(startMs: number): number {
  return (performance.now() - startMs) / 1000;
}
