/**
 * Decides in which address families a route's name has an address. A client prefers one family, and would
 * send all its calls to the endpoints that have it.
 */

import type { Family } from "@ringwall/routes";
import { type EndpointGroup, hasFamily } from "./endpoint-groups.ts";

export interface OfferedFamilies {
  /** The families that get a virtual address. */
  readonly families: readonly Family[];
  /** True if no family is good for all calls, so that a caller's family decides its shares. */
  readonly isMixed: boolean;
}

/** The groups that one split has on one port. */
type Part = readonly EndpointGroup[];

const FAMILIES: readonly Family[] = [4, 6];

/** Offers a family only if it reaches every split, on each of its ports. `parts` are those in use. */
export function familiesOfSplits(parts: readonly Part[]): OfferedFamilies {
  return offer(parts, hasFamily);
}

/**
 * Offers a family only if it reaches every workload, in use or not, so that no failover takes an address
 * away from the clients that have resolved it. A failing address counts only while its workload has no better one.
 */
export function familiesOfWorkloads(parts: readonly Part[]): OfferedFamilies {
  return offer(parts, (groups, family) => {
    const passing = groups.filter(({ health }) => health !== "failing");
    const own = groups.filter((group) => group.family === family);
    if (own.length === 0 || own.length === groups.length) return own.length > 0;
    const isIn = (some: Part, workload: unknown) => some.some((one) => one.workloads.has(workload));
    const ownPassing = own.filter((group) => passing.includes(group));
    return groups.every(({ workloads }) =>
      [...workloads.keys()].every((one) => isIn(isIn(passing, one) ? ownPassing : own, one)),
    );
  });
}

/** A route without endpoints keeps its IPv4 address, so that its name stays and calls are rejected. */
function offer(
  parts: readonly Part[],
  reaches: (part: Part, family: Family) => boolean,
): OfferedFamilies {
  if (parts.length === 0) return { families: [4], isMixed: false };
  const families = FAMILIES.filter((family) => parts.every((part) => reaches(part, family)));
  return families.length > 0 ? { families, isMixed: false } : { families: FAMILIES, isMixed: true };
}
