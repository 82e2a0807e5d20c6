/** What the port table takes from the guests' table. */
import { prefixMatcher } from "@ringwall/addresses";
import type { Bindings } from "../table/bindings.ts";
import { type EngineBridges, sharedBridges, subnetsOf } from "../table/engine-bridges.ts";

/** The guests, as the guests' table has them. */
export interface PortGuests {
  readonly bindings: Bindings;
  /** Ports are bound only while some guest can be denied traffic. */
  readonly isEnforcing: boolean;
  /** The CIDRs of other workloads, and the networks in which an unbound address is closed at every port. */
  readonly others: readonly string[];
  /** The closed subnets that enforced containers share with open ones. */
  readonly shared: readonly string[];
}

/**
 * Leaves out the containers without rules that have no address on a closed bridge. With a bound port, one that
 * restarts would have no network until the agent has seen it.
 */
export function portGuests(
  all: Bindings,
  bridges: EngineBridges,
): Pick<PortGuests, "bindings" | "shared"> {
  const isOnClosed = prefixMatcher(subnetsOf(bridges.closed));
  const kept = new Set<string>();
  for (const [address, { run, isWaiting, isClosed }] of all) {
    if (run !== undefined && (isClosed || !isWaiting || isOnClosed(address))) kept.add(run);
  }
  const entries = [...all].filter(([, { run }]) => run === undefined || kept.has(run));
  return {
    bindings: entries.length === all.size ? all : new Map(entries),
    shared: subnetsOf(sharedBridges(bridges)),
  };
}
