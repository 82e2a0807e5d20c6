/** What the port table takes from the guests' table. */
import { isDeepStrictEqual } from "node:util";
import { prefixMatcher } from "@ringwall/addresses";
import type { GuestTable } from "../guest-backend.ts";
import { type Bindings, isSameBindings } from "../table/bindings.ts";
import { type EngineBridges, sharedBridges, subnetsOf } from "../table/engine-bridges.ts";

/** The guests, as the guests' table has them. */
export interface PortGuests {
  readonly bindings: Bindings;
  /** Ports are bound only while some guest can be denied traffic. */
  readonly isEnforcing: boolean;
  /** The CIDRs of other workloads, and the networks in which an unbound address is closed at every port. */
  readonly others: readonly string[];
  /** The subnets of an engine's closed bridges. */
  readonly closed: readonly string[];
  /** Those of them that enforced containers share with open ones. */
  readonly shared: readonly string[];
  /** The indexes of the links, listed after the engine's containers. Undefined if they are not known. */
  readonly links?: ReadonlySet<number> | undefined;
  readonly vms?: GuestTable["vms"];
  /** The bridges of engines and of `--guest-networks`, which have rules of their own for new ports. */
  readonly otherBridges?: readonly string[];
  /** See `EngineLayout.buildPorts`. */
  readonly buildPorts?: ReadonlyMap<string, number> | undefined;
}

/**
 * Leaves out the containers without rules that have no address on a closed bridge. With a bound port, one that
 * restarts would have no network until the agent has seen it.
 */
export function portGuests(
  all: Bindings,
  bridges: EngineBridges,
): Pick<PortGuests, "bindings" | "closed" | "shared"> {
  const closed = subnetsOf(bridges.closed);
  const isOnClosed = prefixMatcher(closed);
  const kept = new Set<string>();
  for (const [address, { run, isWaiting, isClosed }] of all) {
    if (run !== undefined && (isClosed || !isWaiting || isOnClosed(address))) kept.add(run);
  }
  const entries = [...all].filter(([, { run }]) => run === undefined || kept.has(run));
  return {
    bindings: entries.length === all.size ? all : new Map(entries),
    closed,
    shared: subnetsOf(sharedBridges(bridges)),
  };
}

/** True if only an engine's containers have come or gone. Their addresses are safe before their ports are known. */
export function differsInContainers(before: PortGuests, after: PortGuests): boolean {
  const others = ({ bindings }: PortGuests): Bindings =>
    new Map([...bindings].filter(([, { run }]) => run === undefined));
  return (
    after.closed.length > 0 &&
    hasSameNetworks(before, after) &&
    isSameBindings(others(before), others(after))
  );
}

/** True if both need the same port table. */
export function isSameGuests(before: PortGuests, after: PortGuests): boolean {
  return (
    before.others === after.others &&
    hasSameNetworks(before, after) &&
    isSameBindings(before.bindings, after.bindings)
  );
}

function hasSameNetworks(before: PortGuests, after: PortGuests): boolean {
  return (
    before.isEnforcing === after.isEnforcing &&
    isDeepStrictEqual(before.vms, after.vms) &&
    before.otherBridges?.join() === after.otherBridges?.join() &&
    before.closed.join() === after.closed.join() &&
    before.shared.join() === after.shared.join()
  );
}
