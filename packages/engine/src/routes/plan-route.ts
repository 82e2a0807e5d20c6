/** Decides which endpoints a route uses, with which weights, and in which address families. */

import { groupBy } from "@ringwall/basics";
import { compareBytes } from "@ringwall/byte-order";
import type { Health } from "@ringwall/policy";
import type { Family } from "@ringwall/routes";
import { type EndpointGroup, endpointsOf } from "./endpoint-groups.ts";

/** A split with all endpoints that match its tags. */
export interface CandidateSplit {
  readonly key: string;
  readonly weight: number;
  readonly groups: readonly EndpointGroup[];
}

/** A split as it is rendered: a candidate's endpoints that are in use, or a part of them. */
export interface PlannedSplit<Candidate> extends CandidateSplit {
  readonly candidate: Candidate;
}

/** A route panics if it uses endpoints that are not healthy, for lack of enough others. */
export type RouteState = "healthy" | "panicking" | "empty";

export interface RoutePlan<Candidate> {
  /** In byte order of their keys. */
  readonly splits: readonly PlannedSplit<Candidate>[];
  /** The families that get a virtual address. */
  readonly families: readonly Family[];
  /** True if no family reaches every split, so that a caller's family decides its shares. */
  readonly isMixed: boolean;
  /** True if some split's endpoints have different weights. */
  readonly isWeighted: boolean;
  readonly state: RouteState;
  /** The ports that lead elsewhere at some pod's Kubernetes Service than in the route. */
  readonly ambiguousPorts: readonly string[];
}

const FAMILIES: readonly Family[] = [4, 6];
/** The sum of a route's weights, once a split is divided by its endpoints' weights. */
const WEIGHT_SCALE = 1e9;
const UNHEARD: readonly Health[] = ["stopped", "silent"];

/** For one port: the groups of each split that serves it. */
type PortGroups = readonly (readonly EndpointGroup[])[];

export function planRoute<Candidate extends CandidateSplit>(
  candidates: readonly Candidate[],
): RoutePlan<Candidate> {
  const ports = byPort(candidates);
  const choices = ports.map(chooseByHealth);
  const used = new Set(choices.flatMap(({ groups }) => groups));
  const splits = candidates.map((candidate) => {
    const { key, weight, groups } = candidate;
    return { candidate, key, weight, groups: groups.filter((group) => used.has(group)) };
  });
  const isWeighted = splits.some(hasUnequalWeights);
  const isPanicking = choices.some(({ isPanic }) => isPanic);
  return {
    splits: isWeighted ? divideByWeight(splits) : splits,
    ...offeredFamilies(byPort(splits).flat()),
    isWeighted,
    ambiguousPorts: [...used].flatMap(({ port, isAmbiguous }) => (isAmbiguous ? port : [])),
    state: used.size === 0 ? "empty" : isPanicking ? "panicking" : "healthy",
  };
}

function byPort(splits: readonly CandidateSplit[]): PortGroups[] {
  const parts = splits.flatMap(({ groups }) => [...groupBy(groups, ({ port }) => port)]);
  const ports = groupBy(parts, ([port]) => port);
  return Array.from(ports.values(), (same) => same.map(([, groups]) => groups));
}

/**
 * The panic rule. It spans all splits, so that a split whose endpoints are down gives up its share.
 * It applies to each port by itself, so that bad health leaves no port without endpoints.
 */
function chooseByHealth(splits: PortGroups): { groups: EndpointGroup[]; isPanic: boolean } {
  const all = splits.flat();
  const having = (healths: readonly Health[]) =>
    all.filter(({ health }) => healths.includes(health));
  const [healthy, unheard] = [having(["healthy"]), having(UNHEARD)];
  if (healthy.length === 0) return { groups: unheard.length > 0 ? unheard : all, isPanic: true };
  if (unheard.length === 0) return { groups: healthy, isPanic: false };
  // So many hosts rarely die at once. More likely, they cannot reach the control plane.
  if (2 * countWorkloads(unheard) > countWorkloads(having(["healthy", "failing", ...UNHEARD])))
    return { groups: [...healthy, ...unheard], isPanic: true };
  // An agent's restart must not take an address family away from the callers that use it.
  const restarting = splits.flatMap((groups) => {
    const own = groups.filter(({ health }) => health === "healthy");
    const others = own.length > 0 ? own : healthy;
    return groups.filter(({ health, family }) => health === "stopped" && !has(others, family));
  });
  return { groups: [...healthy, ...restarting], isPanic: false };
}

function countWorkloads(groups: readonly EndpointGroup[]): number {
  return new Set(groups.flatMap(({ workloads }) => [...workloads.keys()])).size;
}

function has(groups: readonly EndpointGroup[], wanted: Family): boolean {
  return groups.some(({ family }) => family === wanted);
}

/**
 * A client prefers one family, and would send all its calls to the splits that have it. So a family is
 * offered only if it reaches every split, on each of its ports. An empty route keeps its IPv4 address,
 * so that its name stays and calls are rejected.
 */
function offeredFamilies(parts: PortGroups): Pick<RoutePlan<never>, "families" | "isMixed"> {
  if (parts.length === 0) return { families: [4], isMixed: false };
  const families = FAMILIES.filter((family) => parts.every((groups) => has(groups, family)));
  return families.length > 0 ? { families, isMixed: false } : { families: FAMILIES, isMixed: true };
}

/** Groups a split's endpoints by the port and family that a connection picks among. */
function bySocket({ groups }: CandidateSplit): Map<string, EndpointGroup[]> {
  return groupBy(groups, ({ port, family }) => `${port}/ipv${family}`);
}

function hasUnequalWeights(split: CandidateSplit): boolean {
  return [...bySocket(split).values()].some((groups) =>
    groups.some(({ weight }) => weight !== groups[0]?.weight),
  );
}

/**
 * A rendered split spreads its share evenly, so endpoints of each weight get a split of their own.
 * Weights of endpoints in the policy would need a higher schema level, which freezes older agents.
 */
function divideByWeight<Candidate>(
  splits: readonly PlannedSplit<Candidate>[],
): PlannedSplit<Candidate>[] {
  const total = splits.reduce((sum, { weight }) => sum + weight, 0);
  const scaled = (weight: number, fraction: number) =>
    Math.max(1, Math.round(((WEIGHT_SCALE * weight) / total) * fraction));
  // A tag's value can contain any text, so a key with a suffix could be that of another split.
  const taken = new Set(splits.map(({ key }) => key));
  const claim = (key: string): string => {
    if (taken.has(key)) return claim(`${key}'`);
    taken.add(key);
    return key;
  };
  const divide = (split: PlannedSplit<Candidate>) =>
    [...bySocket(split)].flatMap(([socket, alike]) => {
      const parts = Array.from(
        groupBy(alike, ({ weight }) => weight),
        ([weight, groups]) => ({ weight, groups, sum: weight * countEndpoints(groups) }),
      );
      const whole = parts.reduce((all, { sum }) => all + sum, 0);
      return parts.map(({ weight, groups, sum }) => ({
        candidate: split.candidate,
        key: claim(`${split.key}#${socket}/${weight}`),
        weight: scaled(split.weight, sum / whole),
        groups,
      }));
    });
  return splits
    .flatMap((split) =>
      hasUnequalWeights(split) ? divide(split) : { ...split, weight: scaled(split.weight, 1) },
    )
    .sort((a, b) => compareBytes(a.key, b.key));
}

function countEndpoints(groups: readonly EndpointGroup[]): number {
  const [only] = groups;
  return only && groups.length === 1 ? only.endpoints.size : endpointsOf(groups).length;
}
