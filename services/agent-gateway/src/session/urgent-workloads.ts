import { DirectiveKind } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import type { Logs } from "../logs/logs.ts";
import type { DownSender } from "./down-sender.ts";
import type { SessionTable } from "./session-table.ts";

/** How long a workload stays urgent. It outlasts the start of a large fleet's services. */
const URGENT_MS = 120_000;

/** Maximum number of urgent workloads. Those of earlier quarantines are dropped first. */
const LIMIT = 1024;

interface UrgentWorkloadsDeps {
  readonly context: GatewayContext;
  readonly logs: Logs;
  readonly table: SessionTable;
  readonly downs: DownSender;
}

/**
 * The workloads that recent quarantines concern. Their hosts are served before the others that wait.
 * That changes only the order of work, and skips no check.
 */
export class UrgentWorkloads {
  readonly #deps: UrgentWorkloadsDeps;
  /** Each with the monotonic time at which it stops being urgent. The most urgent is first. */
  #untilMs = new Map<string, number>();

  constructor(deps: UrgentWorkloadsDeps) {
    this.#deps = deps;
  }

  /** Puts workloads before those that are urgent already. */
  add(workloads: readonly string[]): void {
    const untilMs = this.#deps.context.moment().monotonicMs + URGENT_MS;
    const added = new Map(workloads.map((workload) => [workload, untilMs]));
    const earlier = [...this.#untilMs].filter(([workload]) => !added.has(workload));
    this.#untilMs = new Map([...added, ...earlier].slice(0, LIMIT));
    this.callHosts();
  }

  has(workload: string): boolean {
    const untilMs = this.#untilMs.get(workload);
    return untilMs !== undefined && untilMs > this.#deps.context.moment().monotonicMs;
  }

  /** Yields the host of each urgent workload, the most urgent first. */
  *hosts(): Generator<string> {
    const { guests } = this.#deps.logs.registry;
    for (const workload of this.#untilMs.keys()) {
      if (this.has(workload)) yield guests.get(workload)?.host ?? workload;
      else this.#untilMs.delete(workload);
    }
  }

  /** Asks the hosts without a session here to send their next Hello now. One that has a session elsewhere ignores that. */
  callHosts(): void {
    const { logs, table, downs } = this.#deps;
    if (logs.loading !== "") return;
    const body = { case: "directive", value: { kind: DirectiveKind.HURRY } } as const;
    for (const workload of new Set(this.hosts())) {
      if (table.get(workload) !== undefined) continue;
      for (const key of logs.registry.keysOf(workload))
        downs.sendUnsequenced({ key, workload }, { body });
    }
  }
}
