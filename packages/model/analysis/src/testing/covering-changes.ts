import { containsCidr, containsTraffic } from "@ringwall/policy";
import type { Protocol } from "@ringwall/wire";
import type { Callers } from "../connections/address-classes.ts";
import type { ConnectionChange, ConnectionSet } from "../connections/connection-changes.ts";

/** One concrete connection to check. */
export interface Probe {
  /** Source address. */
  readonly from: string;
  /** Id of the destination workload. */
  readonly to: string;
  readonly protocol: Protocol;
  readonly port: number;
}

/**
 * Counts the changes that cover a connection, which should be 0 or 1. `isHeld` is true if a
 * workload has the source address.
 */
export function countCoveringChanges(
  changes: readonly ConnectionChange[],
  { from, to, protocol, port }: Probe,
  isHeld: boolean,
): number {
  const isMeant = ({ callers, ports }: ConnectionSet) =>
    containsAddress(callers, from, isHeld) && containsTraffic(ports, protocol, port);
  return changes
    .filter(({ called }) => called.includes(to))
    .filter(({ kind, connections }) => connections.some(isMeant) === (kind === "these")).length;
}

/** True if a set of addresses contains one. `isHeld` is true if a workload has it. */
export function containsAddress(
  { prefixes, whole, addresses }: Callers,
  from: string,
  isHeld: boolean,
): boolean {
  return (
    addresses.includes(from) ||
    ((whole || !isHeld) &&
      prefixes.some(
        ({ prefix, without }) =>
          containsCidr(prefix, from) && !without.some((each) => containsCidr(each, from)),
      ))
  );
}
