import { setTimeout as delay } from "node:timers/promises";
import { fromJson } from "@bufbuild/protobuf";
import { api } from "@ringwall/bus";
import type { ClusterServer } from "@ringwall/testkit";
import { WorkloadPolicySchema } from "@ringwall/wire";
import type { ControlPlane } from "../plane/control-plane.ts";
import { percentiles, unixMs } from "../timing.ts";
import { replacePodIn } from "./changes.ts";
import { until, withDeadline } from "./deadline.ts";
import { type Estate, MONITOR, PODS_PER_APP, ROUTED, slotsOf } from "./estate.ts";
import type { Meter } from "./figures.ts";
import type { Nodes } from "./nodes.ts";
import type { Replacement } from "./protocol.ts";
import { hasReplacement } from "./watched-backend.ts";

/** The pods that are replaced, one after the other. */
const ROUNDS = 5;
/** Lets the renderer's pause and the work of the previous change end. */
const REST_MS = 3000;
/** The gateway writes STATUS within this time after the acknowledgements. */
const TAIL_MS = 1000;

interface RolloutsDeps {
  readonly estate: Estate;
  readonly cluster: ClusterServer;
  readonly plane: ControlPlane;
  readonly nodes: Nodes;
}

/** Measures the replacement of pods whose addresses are in the rules of every pod. */
export class Rollouts {
  readonly #deps: RolloutsDeps;
  readonly #meter: Meter;
  readonly #verify: () => Promise<void>;

  /** `verify` waits until every pod has its expected peers and is SYNCED. */
  constructor(deps: RolloutsDeps, meter: Meter, verify: () => Promise<void>) {
    this.#deps = deps;
    this.#meter = meter;
    this.#verify = verify;
  }

  /** Leaves the route in the cluster. */
  async measure(): Promise<void> {
    await this.#rollOut("a peer of every pod is replaced", "peer", MONITOR);
    await this.#addRoute();
    await this.#rollOut("an endpoint of a route for all callers is replaced", "endpoint", ROUTED);
  }

  async #addRoute(): Promise<void> {
    const { cluster, estate } = this.#deps;
    for (const object of estate.routeObjects()) cluster.put(object);
    await this.#awaitInstalled({ kind: "endpoint", added: estate.address(ROUTED * PODS_PER_APP) });
    await this.#verify();
  }

  async #rollOut(section: string, kind: Replacement["kind"], app: number): Promise<void> {
    const rounds: Record<string, number>[] = [];
    for (const slot of slotsOf(app).slice(0, ROUNDS)) {
      await delay(REST_MS);
      rounds.push(await this.#replace(kind, slot));
    }
    await this.#verify();
    for (const measure of Object.keys(rounds[0] ?? {})) {
      const values = rounds.map((round) => round[measure] ?? Number.NaN);
      this.#meter.record(section, `${measure}, median of ${ROUNDS}`, percentiles(values).p50);
      this.#meter.record(section, `${measure}, lowest`, Math.min(...values));
      this.#meter.record(section, `${measure}, highest`, Math.max(...values));
    }
  }

  /** The CPU time has nothing subtracted, and runs until the tail after convergence has ended. */
  async #replace(kind: Replacement["kind"], slot: number): Promise<Record<string, number>> {
    const { cluster, estate } = this.#deps;
    const removed = estate.address(slot);
    const versionsBefore = await this.#countVersions();
    const [cpuBeforeMs, startMs] = [this.#meter.planeCpuMs(), unixMs()];
    replacePodIn(cluster, estate, slot);
    const replacement = { kind, added: estate.address(slot), removed };
    const installedMs = await this.#awaitInstalled(replacement);
    await this.#awaitConverged();
    await delay(TAIL_MS);
    const cpuMs = this.#meter.planeCpuMs() - cpuBeforeMs;
    const versions = (await this.#countVersions()) - versionsBefore;
    await this.#checkShownPolicy(replacement);
    return {
      "on every node (ms)": installedMs - startMs,
      "control plane's CPU (ms)": cpuMs,
      "versions written": versions,
    };
  }

  #awaitInstalled(replacement: Replacement): Promise<number> {
    const failure = `a change was lost: the ${replacement.kind} ${replacement.added} did not reach every pod`;
    return withDeadline(failure, this.#deps.nodes.awaitInstalled(replacement));
  }

  #awaitConverged(): Promise<void> {
    const findProblem = async () => {
      const { converged, acked, agents } = await api(this.#deps.plane.bus).call(
        "status.convergence",
        {},
        { timeoutMs: 10_000 },
      );
      return converged ? "" : `${acked} of ${agents} have acknowledged`;
    };
    return until("a replacement did not converge", () => findProblem().catch(String));
  }

  /** Unlike `ServiceProcess.metric`, this fails instead of returning 0 if the service is slow. */
  async #countVersions(): Promise<number> {
    const page = await this.#deps.plane.process("version-keeper").page("/metrics");
    return Number(/^ringwall_versions_advanced_total\S* (\S+)$/m.exec(page)?.[1]);
  }

  /** Checks that the CLI shows the replacement for a pod that has nothing else to do with it. */
  async #checkShownPolicy(replacement: Replacement): Promise<void> {
    const { estate, plane } = this.#deps;
    const id = estate.workloadId(estate.pods - 1);
    const shown = JSON.parse(await plane.must(["get", "policy", id, "--json"]));
    if (hasReplacement(fromJson(WorkloadPolicySchema, shown.policy), replacement)) return;
    throw new Error(`get policy ${id} lacks the new ${replacement.kind} ${replacement.added}`);
  }
}
