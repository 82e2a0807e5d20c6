/** The problems of routes and their endpoints. */
import { type Finding, type ProblemType, unlisted } from "../problem-type.ts";

const ROUTE = { topic: "routes", about: "service", command: "get endpoints" } as const;

const REASONS = "`ringwall get endpoints` shows the reasons";

export const ROUTE_PROBLEMS = {
  "route-empty": {
    ...ROUTE,
    title: "Route has no endpoint",
    severity: "critical",
    find: ({ routes }) =>
      each(
        routes?.empty.filter((service) => !routes.refusing.includes(service)),
        "no endpoint",
      ),
    remedy: `start an endpoint, undo a drain or correct the route; ${REASONS}`,
    alert: "route-empty",
  },
  "route-refusing": {
    ...ROUTE,
    title: "Route refuses calls",
    severity: "critical",
    find: ({ routes }) =>
      each(
        routes?.refusing.filter((service) => !routes.contested.includes(service)),
        "no healthy endpoint, calls refused",
      ),
    remedy: `repair an endpoint; ${REASONS}`,
    alert: "route-empty",
  },
  "route-contested": {
    ...ROUTE,
    title: "Route has rival endpoints",
    severity: "critical",
    find: ({ routes }) => each(routes?.contested, "several endpoints pass, calls refused"),
    remedy: "demote or drain all but one; `ringwall get endpoints` shows which pass",
    alert: "route-empty",
  },
  "route-panicking": {
    ...ROUTE,
    title: "Route unhealthy",
    severity: "warning",
    find: ({ routes }) => each(routes?.panicking, "too few healthy endpoints"),
    remedy: `repair its endpoints; ${REASONS}`,
    alert: "route-panicking",
  },
  "route-fallback": {
    ...ROUTE,
    title: "Route on a fallback",
    severity: "warning",
    find: ({ routes }) => each(routes?.fallback, "on a fallback"),
    remedy: `repair its endpoints, and calls return by themselves; ${REASONS}`,
    alert: "route-fallback",
  },
  "route-share-refused": {
    ...ROUTE,
    title: "Route refuses a share",
    severity: "warning",
    find: ({ routes }) => each(routes?.refusedShares, "a share is refused"),
    remedy: "`ringwall explain route CALLER SERVICE` shows the reason",
    alert: "route-share-refused",
  },
  "route-slices": {
    ...ROUTE,
    title: "Route lacks slices",
    severity: "warning",
    find: ({ routes }) => each(routes?.unknownSlices, "EndpointSlices not read"),
    remedy: REASONS,
  },
  "route-oversized": {
    ...ROUTE,
    title: "Route too large",
    severity: "warning",
    find: ({ routes }) => each(routes?.oversized, "too large, left to kube-proxy"),
    remedy: "use fewer backends or ports in the routes that its callers get",
  },
  "route-old-agent": {
    ...ROUTE,
    title: "Node lacks routes",
    severity: "warning",
    about: "workload",
    find: ({ routes }) => each(routes?.oldNodes, "agent does not support the cluster's routes"),
    remedy: "upgrade these agents; until then, their pods' calls stay with kube-proxy",
  },
  annotation: {
    title: "Annotation",
    topic: "annotations",
    severity: "warning",
    about: "workload",
    find: ({ annotations }) => {
      const { endpointProblems = [], endpointProblemCount = 0 } = annotations ?? {};
      const findings = endpointProblems
        .map(({ workload, message }) => ({ subject: workload, text: message }))
        .sort((a, b) => (a.subject < b.subject ? -1 : 1));
      return [...findings, ...unlisted(endpointProblems, endpointProblemCount)];
    },
    remedy: "correct them at their source; `ringwall get endpoints` lists all of them",
  },
  "refused-row": {
    title: "Endpoint not used",
    topic: "endpoints",
    severity: "warning",
    about: "workload",
    find: ({ refusedRows = [] }) =>
      refusedRows.map(({ workload, row, reason }) => ({
        subject: workload,
        text: `its endpoint for ${row?.service ?? "a service"} is not used: ${reason}`,
      })),
    remedy: "register the workload again; `ringwall get rows` gives the reason",
    command: "get rows",
    runbook: "RingwallRefusedRows",
    shownBy: "console",
  },
} as const satisfies Record<string, ProblemType>;

function each(subjects: readonly string[] | undefined, text: string): Finding[] {
  return subjects?.map((subject) => ({ subject, text })) ?? [];
}
