/** Decides which endpoints a followed route uses, and which shares it refuses. */

import { isIpv6 } from "@ringwall/addresses";
import { type ClusterServiceSpec, clusterTakeover } from "@ringwall/policy";
import type { ClusterTakeover, Family } from "@ringwall/routes";
import { chooseEndpoints } from "./choose-endpoints.ts";
import { mayHaveUnknownEndpoints } from "./kube-proxy.ts";
import { nearestGroups } from "./nearest.ts";
import type { CandidateSplit, RoutePlan } from "./plan-route.ts";

/** Kubernetes decides which backends are ready, so an agent's restart changes no followed route. */
const RULES = { refusesFailing: true, keepsStopped: true };

/** Returns the Service's ports that a followed route takes over. Undefined if there is none. */
export function followedTakeover(
  splits: readonly CandidateSplit[],
  service: ClusterServiceSpec | undefined,
): ClusterTakeover | undefined {
  const dialled = new Set(splits.map(({ port }) => port?.dialled));
  const ports = service?.ports.filter((port) => dialled.has(port)) ?? [];
  const unknown = ports.filter((port) =>
    splits.some((split) => mayHaveUnknownEndpoints(split, port)),
  );
  return clusterTakeover(service && { ...service, ports }, unknown);
}

/**
 * Plans each split and family by itself, because no split takes another's share. The weights of endpoints
 * do not count, as in kube-proxy. The route offers no family, because it has no virtual address.
 */
export function planFollowedRoute<Candidate extends CandidateSplit>(
  candidates: readonly Candidate[],
  takeover: ClusterTakeover | undefined,
): RoutePlan<Candidate> {
  const families = [...new Set(takeover?.addresses.map((each): Family => (isIpv6(each) ? 6 : 4)))];
  const planned = candidates
    .filter(({ port }) => takeover?.ports.includes(port?.dialled ?? ""))
    .map((candidate) => ({
      candidate,
      choices: families.map((wanted) => {
        const groups = candidate.groups.filter(({ family }) => family === wanted);
        return chooseEndpoints([{ level: 0, groups }], RULES);
      }),
    }));
  const refused = planned.filter(({ choices }) => choices.includes(undefined));
  const all = planned.flatMap(({ choices }) => choices);
  const isEmpty = all.length > 0 && all.every((choice) => choice === undefined);
  return {
    splits: planned.map(({ candidate, choices }) => ({
      candidate,
      key: candidate.key,
      weight: candidate.weight,
      groups: nearestGroups(
        choices.flatMap((choice) => choice?.groups ?? []),
        candidate.near,
      ),
    })),
    families: [],
    isMixed: refused.some(({ choices }) => choices.some((choice) => choice !== undefined)),
    isWeighted: false,
    failsOver: false,
    refusedPorts: [...new Set(refused.flatMap(({ candidate }) => candidate.port?.dialled ?? []))],
    rivals: [],
    fallbackPorts: [],
    ambiguousPorts: [],
    state: isEmpty ? "empty" : all.some((choice) => choice?.isPanic) ? "panicking" : "healthy",
  };
}
