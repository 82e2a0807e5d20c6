/** The problems of following a Kubernetes cluster. */
import { count } from "@ringwall/basics";
import type { FollowedRoutes } from "@ringwall/wire";
import type { ClusterStatus, Facts } from "../facts.ts";
import { type Finding, type ProblemType, single, unlisted } from "../problem-type.ts";

export const KUBERNETES_PROBLEMS = {
  "pods-held": {
    title: "Pods not updated",
    topic: "kubernetes",
    component: "network policies",
    severity: "critical",
    find: ({ kubernetes }) =>
      because("pods in scope keep their version, and new ones get none", kubernetes?.heldReason),
    remedy: "fix that cause; the registrar's log has more",
    command: "status",
  },
  "cluster-policy": {
    title: "Network policy",
    topic: "kubernetes",
    component: "network policies",
    severity: "warning",
    find: ({ kubernetes }) => (kubernetes?.heldReason === "" ? objectFindings(kubernetes) : []),
    remedy: "see docs/kubernetes/network-policies.md; the registrar's log lists all of them",
    command: "status",
  },
  "routes-held": {
    title: "Routes not followed",
    topic: "gateway routes",
    severity: "critical",
    find: (facts) =>
      because("not followed, so kube-proxy takes their calls", followedRoutes(facts)?.unavailable),
    remedy: "fix that cause; the registrar's log has more",
    command: "status",
  },
  "followed-route": {
    title: "Gateway route",
    topic: "gateway routes",
    severity: "warning",
    find: (facts) => {
      const routes = followedRoutes(facts);
      return routes?.unavailable === "" ? objectFindings(routes) : [];
    },
    remedy: "correct the route; its status in the cluster has more",
    command: "status",
  },
  "missing-pods": {
    title: "Missing pods",
    topic: "missing pods",
    severity: "critical",
    find: missingPodFindings,
    remedy:
      "check the registrar's cluster and rights; if the pods are gone, pipe `kubectl get pods,svc -A -o json` into `ringwall import kubernetes --prune -f -`",
    command: "status",
  },
} as const satisfies Record<string, ProblemType>;

function because(effect: string, cause: string | undefined): Finding[] {
  return single(cause && `${effect},`, { details: [`because ${cause}`] });
}

function followedRoutes({ services }: Facts): FollowedRoutes | undefined {
  return services?.find((service) => service.followedRoutes)?.followedRoutes;
}

function objectFindings(status: Pick<ClusterStatus, "problems" | "problemCount">): Finding[] {
  const { problems, problemCount } = status;
  return [
    ...problems.map(({ object, message }) => ({ subject: object, text: message })),
    ...unlisted(problems, problemCount),
  ];
}

function missingPodFindings({ services }: Facts): Finding[] {
  const pods = services?.find(({ missingPods }) => missingPods)?.missingPods;
  if (pods === undefined) return [];
  const more = pods.count - pods.workloads.length;
  const ids = [...pods.workloads, ...(more > 0 ? [`and ${more} more`] : [])];
  return single(`still allowing ${count(pods.count, "pod")} that the cluster does not list,`, {
    details: [`because ${pods.reason}:`, ...ids.map((id) => `  ${id}`)],
  });
}
