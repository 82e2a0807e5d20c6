import { count, latestRenderSummary } from "@ringwall/client";
import type { ServiceStatusResponse } from "@ringwall/wire";
import { followedRouteStatus } from "../output/followed-routes.ts";
import { type Check, fail, listed, ok, warn } from "./check.ts";

const ENDPOINTS = "`ringwall get endpoints` shows the reasons";

/** Checks the TCPRoutes and UDPRoutes, if the registrar follows them. */
export function followedRouteChecks(services: readonly ServiceStatusResponse[]): Check[] {
  const subject = "gateway routes";
  const status = followedRouteStatus(services);
  if (status === undefined) return [];
  const { accepted, unavailable, problemCount } = status;
  if (unavailable !== "")
    return [fail(subject, unavailable, "kube-proxy takes their calls; see the registrar's log")];
  return problemCount === 0
    ? [ok(subject, `${accepted} followed`)]
    : [warn(subject, count(problemCount, "problem"), "`ringwall status` lists them")];
}

/** Checks what a renderer knows about routes. Returns no check for a fleet without such findings. */
export function routeChecks(services: readonly ServiceStatusResponse[]): Check[] {
  const summary = latestRenderSummary(services);
  if (summary === undefined) return [];
  const { routes, weightedServices, endpointProblems, endpointProblemCount } = summary;
  const { empty = [], panicking = [], refusing = [], fallback = [] } = routes ?? {};
  const { oversized = [], oldNodes = [], refusedShares = [], unknownSlices = [] } = routes ?? {};
  const unserved = empty.filter((service) => !refusing.includes(service));
  const invalid = `${count(endpointProblemCount, "workload")}, such as ${endpointProblems[0]?.workload}`;
  return [
    unserved.length > 0 && warn("routes", `no endpoint: ${listed(unserved)}`, ENDPOINTS),
    refusing.length > 0 &&
      warn("routes", `no healthy endpoint, calls refused: ${listed(refusing)}`, ENDPOINTS),
    panicking.length > 0 &&
      warn("routes", `too few healthy endpoints: ${listed(panicking)}`, ENDPOINTS),
    fallback.length > 0 && warn("routes", `on a fallback: ${listed(fallback)}`, ENDPOINTS),
    refusedShares.length > 0 &&
      warn(
        "routes",
        `a share is refused: ${listed(refusedShares)}`,
        "`ringwall explain route POD SERVICE` shows the reason",
      ),
    unknownSlices.length > 0 &&
      warn("routes", `EndpointSlices not read: ${listed(unknownSlices)}`, ENDPOINTS),
    oversized.length > 0 &&
      warn(
        "routes",
        `too large, left to kube-proxy: ${listed(oversized)}`,
        "use fewer backends or ports in that namespace's routes",
      ),
    oldNodes.length > 0 &&
      warn(
        "routes",
        `agent too old for the cluster's routes: ${listed(oldNodes)}`,
        "upgrade these agents; until then, their pods' calls stay with kube-proxy",
      ),
    endpointProblemCount > 0 &&
      warn("annotations", `problems on ${invalid}`, "`ringwall status` shows them"),
    weightedServices.length > 0 &&
      ok("endpoint weights", `unequal weights divide the calls to ${listed(weightedServices)}`),
  ].filter((check) => check !== false);
}
