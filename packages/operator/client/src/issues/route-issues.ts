import type { RenderSummary, ServiceStatusResponse } from "@ringwall/wire";
import { count } from "../count.ts";
import { createIssue, type StatusIssue, type StatusIssueKind } from "./status-issue.ts";

/** Returns the renderer's findings about routes, one for each service or node, and about annotations. */
export function routeIssues(summary: RenderSummary | undefined): StatusIssue[] {
  if (summary === undefined) return [];
  const { routes, endpointProblems, endpointProblemCount } = summary;
  const each = (kind: StatusIssueKind, text: string, subjects: readonly string[] = []) =>
    subjects.map((subject) => createIssue(kind, subject, text));
  const unserved = routes?.empty.filter((service) => !routes.refusing.includes(service));
  const more = endpointProblemCount - endpointProblems.length;
  return [
    ...each("route-failing", "no endpoint", unserved),
    ...each("route-failing", "no healthy endpoint, calls refused", routes?.refusing),
    ...each("route", "too few healthy endpoints", routes?.panicking),
    ...each("route", "on a fallback", routes?.fallback),
    ...each("route", "a share is refused", routes?.refusedShares),
    ...each("route", "EndpointSlices not read", routes?.unknownSlices),
    ...each("route", "too large, left to kube-proxy", routes?.oversized),
    ...each("route", "agent too old for the cluster's routes", routes?.oldNodes),
    ...endpointProblems
      .map(({ workload, message }) => createIssue("annotation", workload, message))
      .sort((a, b) => (a.subject < b.subject ? -1 : 1)),
    ...(more > 0
      ? [createIssue("annotation", "", `and ${more} more: see \`ringwall get endpoints\``)]
      : []),
  ];
}

/** Returns the problems of the TCPRoutes and UDPRoutes that the registrar follows. */
export function followedRouteIssues(services: readonly ServiceStatusResponse[]): StatusIssue[] {
  const routes = services.find(({ followedRoutes }) => followedRoutes)?.followedRoutes;
  if (routes === undefined) return [];
  const { unavailable, problems, problemCount } = routes;
  if (unavailable !== "") {
    const text = "not followed, so kube-proxy takes their calls,";
    return [createIssue("routes-held", "", text, [`because ${unavailable}`])];
  }
  const more = problemCount - problems.length;
  const rest = `and ${count(more, "more problem")}; see the status of each route`;
  return [
    ...problems.map(({ object, message }) => createIssue("followed-route", object, message)),
    ...(more > 0 ? [createIssue("followed-route", "", rest)] : []),
  ];
}
