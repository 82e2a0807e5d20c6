import { AgentState, StatusReason } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import type { DeliveryState, DeliveryStates } from "./delivery-states.ts";
import { Tally } from "./tally.ts";

/** A condition of a workload that needs an alert. */
export type FleetCondition = "offline" | "unfiltered" | "not-enforcing";

/**
 * Counts hosts and guests on all gateways, so that every gateway reports the same totals. The
 * count of a dead agent then does not depend on the gateway that had its session.
 */
export class FleetCounts {
  /** The states of the hosts that have a session or a key. No agent is expected on the others. */
  readonly agents: Tally<AgentState> = new Tally();
  readonly #context: GatewayContext;
  readonly #states: DeliveryStates;
  /** The monotonic time at which each workload entered each condition. */
  readonly #sinceMs: Readonly<Record<FleetCondition, Map<string, number>>> = {
    offline: new Map(),
    unfiltered: new Map(),
    "not-enforcing": new Map(),
  };

  constructor(context: GatewayContext, states: DeliveryStates) {
    this.#context = context;
    this.#states = states;
  }

  /** Takes a workload's current state, which is undefined if the workload is not listed. */
  update(workload: string, delivery: DeliveryState | undefined): void {
    const states = this.#states;
    const isGuest = states.hostOf(workload) !== "";
    const [guest, host] = isGuest ? [delivery, undefined] : [undefined, delivery];
    const isOffline = host?.state === AgentState.OFFLINE;
    const isExpected = !isOffline || states.missesAgent(workload, host.state);
    const isUnfiltered =
      guest !== undefined &&
      (guest.reason === StatusReason.NOT_ENFORCED || states.isUnfiltered(workload));
    const failsToEnforce = host !== undefined && isExpected && states.failsToEnforce(workload);
    this.agents.set(workload, isExpected ? host?.state : undefined);
    this.#set("offline", workload, isOffline && isExpected);
    this.#set("unfiltered", workload, isUnfiltered);
    this.#set("not-enforcing", workload, failsToEnforce);
  }

  /**
   * Counts the workloads that have had a condition for a heartbeat interval. In a large fleet, some
   * pod is always starting and some agent restarting, which must not keep an alert firing.
   */
  lasting(condition: FleetCondition): number {
    const { moment, heartbeatMs } = this.#context;
    const latestMs = moment().monotonicMs - heartbeatMs;
    let count = 0;
    for (const sinceMs of this.#sinceMs[condition].values()) if (sinceMs <= latestMs) count += 1;
    return count;
  }

  #set(condition: FleetCondition, workload: string, holds: boolean): void {
    const sinceMs = this.#sinceMs[condition];
    if (!holds) sinceMs.delete(workload);
    else if (!sinceMs.has(workload)) sinceMs.set(workload, this.#context.moment().monotonicMs);
  }
}
