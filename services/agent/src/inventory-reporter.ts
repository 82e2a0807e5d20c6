import { type AgentRuntime, type HostInventory, inventoryReport, Semaphore } from "@ringwall/agent";
import { messageOf } from "@ringwall/basics";
import type { Telemetry } from "@ringwall/telemetry";
import { ProblemKind } from "@ringwall/wire";
import { EndpointMonitor } from "./endpoint-monitor.ts";
import type { WorkloadConfig } from "./workloads.ts";

/** One workload, and what completes its inventory. */
interface Reported {
  readonly config: WorkloadConfig;
  readonly monitor: EndpointMonitor | undefined;
  /** Keeps an older reading from being reported after a newer one. */
  readonly mutex: Semaphore;
  /** The last inventory that could be read. */
  own?: HostInventory;
  /** The problem of its annotations that was logged last. */
  problem?: string | undefined;
}

/** Reports each workload's inventory to its agent when it has changed. */
export class InventoryReporter {
  readonly #runtime: AgentRuntime;
  readonly #log: Telemetry["log"];
  readonly #attributesOf: (workload: string) => Record<string, string>;
  readonly #workloads: Reported[] = [];
  readonly #reported = new Map<string, string>();

  /** `attributesOf` returns the attributes to add to a workload's own. */
  constructor(
    runtime: AgentRuntime,
    log: Telemetry["log"],
    attributesOf: (workload: string) => Record<string, string>,
  ) {
    this.#runtime = runtime;
    this.#log = log;
    this.#attributesOf = attributesOf;
  }

  /** Makes a workload's first report. Rejects if its inventory cannot be read. */
  async add(config: WorkloadConfig): Promise<void> {
    const { workload, stateDir, servesNothing } = config;
    const monitor = servesNothing
      ? undefined
      : new EndpointMonitor({
          stateDir,
          changed: () => void this.#refreshOne(reported),
          confirmedId: () => this.#runtime.get(workload)?.status.confirmedId,
          warn: (reason) => this.#log.warn({ workload, reason }, "cannot confirm a drain"),
        });
    const reported: Reported = { config, monitor, mutex: new Semaphore(1) };
    this.#workloads.push(reported);
    await this.#report(reported);
  }

  /** Ends the health checks. */
  stop(): void {
    for (const { monitor } of this.#workloads) monitor?.stop();
  }

  /** Makes the next refresh report the workload even if nothing has changed. */
  forget(workload: string): void {
    this.#reported.delete(workload);
  }

  /** Re-reads each inventory and reports changes. After a read error the last report stands, and the host is DEGRADED. */
  async refresh(): Promise<void> {
    for (const reported of this.#workloads) await this.#refreshOne(reported);
  }

  async #refreshOne(reported: Reported): Promise<void> {
    const { workload } = reported.config;
    let reason: string | undefined;
    try {
      await this.#report(reported);
    } catch (error) {
      reason = messageOf(error);
      this.#log.warn({ workload, reason }, "cannot read the host's inventory");
    }
    this.#runtime.get(workload)?.reportProblem(ProblemKind.ADDRESSES_NOT_REPORTED, reason);
  }

  /** Rejects if the inventory cannot be read. Health and draining are then reported with the last one. */
  #report(reported: Reported): Promise<void> {
    return reported.mutex.run(async () => {
      try {
        reported.own = await reported.config.inventory();
      } finally {
        if (reported.own) await this.#send(reported, reported.own);
      }
    });
  }

  async #send(reported: Reported, own: HostInventory): Promise<void> {
    const { workload } = reported.config;
    const state = await reported.monitor?.read(own);
    const attributes = { ...own.attributes, ...this.#attributesOf(workload) };
    const whole = { ...own, ...state, attributes };
    const text = JSON.stringify(whole);
    if (text === this.#reported.get(workload)) return;
    this.#reported.set(workload, text);
    const report = inventoryReport(whole);
    const reason = report.annotationProblem;
    if (reason !== undefined && reason !== reported.problem)
      this.#log.warn({ workload, reason }, "the annotations have a problem");
    reported.problem = reason;
    this.#runtime.get(workload)?.report(report);
  }
}
