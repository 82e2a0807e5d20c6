/** Decides which endpoints a route uses, with which weights, and in which address families. */

import { compareBytes } from "@ringwall/byte-order";
import type { Route, SplitPort } from "@ringwall/routes";
import { chooseEndpoints, type PortPart } from "./choose-endpoints.ts";
import { type EndpointGroup, endpointsOf, type Place, portsMissingIn } from "./endpoint-groups.ts";
import { nearestGroups } from "./nearest.ts";
import { familiesOfSplits, familiesOfWorkloads, type OfferedFamilies } from "./offered-families.ts";
import type { SplitChecks } from "./replacements.ts";

/** A split with all endpoints that match its tags. */
export interface CandidateSplit {
  readonly key: string;
  readonly weight: number;
  /** A fallback's position, from 1. Absent for a weighted split. */
  readonly level?: number;
  readonly port?: SplitPort;
  /** The caller's node or zone, if the split prefers endpoints there. */
  readonly near?: Place;
  /** True if its Service may have hand-written endpoints that `groups` lacks. */
  readonly hasUnknownSlices?: boolean;
  readonly groups: readonly EndpointGroup[];
  readonly checks?: SplitChecks;
}

/** A split as it is rendered: a candidate's endpoints that are in use, or a part of them. */
export interface PlannedSplit<Candidate> extends Pick<CandidateSplit, "key" | "weight" | "groups"> {
  readonly candidate: Candidate;
}

export type RouteOptions = Pick<Route, "refuseFailing" | "resetConnections" | "singleEndpoint">;

/** A route panics if it uses endpoints that are not healthy, for lack of enough others. */
export type RouteState = "healthy" | "panicking" | "empty";

export interface RoutePlan<Candidate> extends OfferedFamilies {
  /** In byte order of their keys. */
  readonly splits: readonly PlannedSplit<Candidate>[];
  /** True if some split's endpoints have different weights. */
  readonly isWeighted: boolean;
  readonly state: RouteState;
  /** True if the route has a fallback or `refuseFailing`, so that some endpoints may stand by. */
  readonly failsOver: boolean;
  /** The ports, such as `tcp/80`, at which `refuseFailing` refuses calls now, or a followed route a share. */
  readonly refusedPorts: readonly string[];
  /** The endpoints for which `singleEndpoint` refuses calls, because they are several. */
  readonly rivals: readonly EndpointGroup[];
  /** The ports whose calls have moved to a fallback. */
  readonly fallbackPorts: readonly string[];
  /** The ports that lead elsewhere at some pod's Kubernetes Service than in the route. */
  readonly ambiguousPorts: readonly string[];
}

/** The sum of a level's weights, once a split is divided by its endpoints' weights. */
const WEIGHT_SCALE = 1e9;
/** A fallback is alone on its ports, so any weight above 0 gives it all their calls. */
const FALLBACK_WEIGHT = 100;

export function planRoute<Candidate extends CandidateSplit>(
  candidates: readonly Candidate[],
  { refuseFailing = false, resetConnections = false, singleEndpoint = false }: RouteOptions = {},
): RoutePlan<Candidate> {
  const hasFallback = candidates.some(({ level }) => level !== undefined);
  const rules = {
    refusesFailing: refuseFailing,
    keepsStopped: hasFallback || resetConnections,
    expectsOne: singleEndpoint,
    checks: candidates.flatMap(({ checks }) => checks ?? []),
  };
  const chosen = Array.from(byPort(candidates)).flatMap(([port, parts]) => {
    const choice = chooseEndpoints(parts, rules);
    return choice === undefined ? [] : { ...choice, port, parts };
  });
  const choices = chosen.filter(({ isContested }) => !isContested);
  const used = new Set(choices.flatMap(({ groups }) => groups));
  const splits = candidates.map((candidate) => ({
    candidate,
    key: candidate.key,
    weight: candidate.level === undefined ? candidate.weight : FALLBACK_WEIGHT,
    groups: nearestGroups(
      candidate.groups.filter((group) => used.has(group)),
      candidate.near,
    ),
  }));
  const isWeighted = splits.some(hasUnequalWeights);
  const isPanicking = choices.some(({ isPanic }) => isPanic);
  const failsOver = hasFallback || refuseFailing;
  const all = candidates.flatMap(({ groups }) => groups);
  const firstLevel = Math.min(...choices.map(({ level }) => level));
  // No failover has moved a port that only a fallback serves, while an earlier level gets other calls.
  const moved = choices.filter(
    ({ level, parts }) =>
      level > 0 && (level === firstLevel || parts.some((part) => part.level < level)),
  );
  return {
    splits: (isWeighted ? divideByWeight(splits) : splits).sort((a, b) =>
      compareBytes(a.key, b.key),
    ),
    ...(failsOver ? familiesOfWorkloads(partsOf(candidates)) : familiesOfSplits(partsOf(splits))),
    isWeighted,
    failsOver,
    refusedPorts: refuseFailing ? portsMissingIn(all, [...used]) : [],
    rivals: chosen.flatMap(({ isContested, groups }) => (isContested ? groups : [])),
    fallbackPorts: moved.map(({ port }) => port).sort(),
    ambiguousPorts: [...used].flatMap(({ port, isAmbiguous }) => (isAmbiguous ? port : [])),
    state: used.size === 0 ? "empty" : isPanicking ? "panicking" : "healthy",
  };
}

/** Returns, for each dialled port, the part of each split that serves it. */
function byPort(splits: readonly CandidateSplit[]): Map<string, PortPart[]> {
  const parts = splits.flatMap(({ groups: all, level = 0, checks }) =>
    Array.from(
      Map.groupBy(all, ({ port }) => port),
      ([port, groups]) => ({ port, level, groups, checks }),
    ),
  );
  return Map.groupBy(parts, ({ port }) => port);
}

function partsOf(splits: readonly CandidateSplit[]): PortPart["groups"][] {
  return [...byPort(splits).values()].flat().map(({ groups }) => groups);
}

/** Groups a split's endpoints by the port and family that a connection picks among. */
function bySocket({ groups }: CandidateSplit): Map<string, EndpointGroup[]> {
  return Map.groupBy(groups, ({ port, family }) => `${port}/ipv${family}`);
}

function hasUnequalWeights(split: CandidateSplit): boolean {
  return [...bySocket(split).values()].some((groups) =>
    groups.some(({ weight }) => weight !== groups[0]?.weight),
  );
}

/**
 * A rendered split spreads its share evenly, so endpoints of each weight get a split of their own.
 * Weights of endpoints in the policy would need a higher schema level, which freezes the agents below it.
 */
function divideByWeight<Candidate extends CandidateSplit>(
  splits: readonly PlannedSplit<Candidate>[],
): PlannedSplit<Candidate>[] {
  const weighted = splits.filter(({ candidate }) => candidate.level === undefined);
  const total = weighted.reduce((sum, { weight }) => sum + weight, 0);
  const scaled = ({ candidate, weight }: PlannedSplit<Candidate>, fraction: number) => {
    const whole = candidate.level === undefined ? (WEIGHT_SCALE * weight) / total : WEIGHT_SCALE;
    return Math.max(1, Math.round(whole * fraction));
  };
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
        Map.groupBy(alike, ({ weight }) => weight),
        ([weight, groups]) => ({ weight, groups, sum: weight * countEndpoints(groups) }),
      );
      const whole = parts.reduce((all, { sum }) => all + sum, 0);
      return parts.map(({ weight, groups, sum }) => ({
        candidate: split.candidate,
        key: claim(`${split.key}#${socket}/${weight}`),
        weight: scaled(split, sum / whole),
        groups,
      }));
    });
  return splits.flatMap((split) =>
    hasUnequalWeights(split) ? divide(split) : { ...split, weight: scaled(split, 1) },
  );
}

function countEndpoints(groups: readonly EndpointGroup[]): number {
  const [only] = groups;
  return only && groups.length === 1 ? only.endpoints.size : endpointsOf(groups).length;
}
