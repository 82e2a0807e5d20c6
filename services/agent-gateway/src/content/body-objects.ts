import { type Canonical, namedNodeRoute, quarantineRole, wideSetNames } from "@ringwall/rendered";
import { fromHex, memoize, type WorkloadPolicy } from "@ringwall/wire";
import type { Body } from "./body.ts";

/** What the delivery to guests needs to know about a body. */
export interface BodyObjects {
  readonly digest: string;
  /** `digest` as bytes. */
  readonly digestBytes: Uint8Array<ArrayBuffer>;
  readonly policy: Canonical<WorkloadPolicy>;
  /** True if a route takes over a ClusterIP. */
  readonly hasClusterRoutes: boolean;
  /** True if the node's policy holds such a route for it. */
  readonly namesNodeRoutes: boolean;
  /** The wide sets that the body names, separated by commas. */
  readonly wideNames: string;
  /** A text that changes with the quarantines' rules and their peers; empty if there are none. */
  readonly quarantines: string;
}

/** The result is computed once for all guests with that body. */
export const objectsOf: (body: Body) => BodyObjects = memoize((body: Body) => {
  const { digest, policy } = body;
  const routes = policy.outboundRoutes;
  const namesNodeRoutes = routes.some((route) => namedNodeRoute(route) !== undefined);
  return {
    digest,
    digestBytes: fromHex(digest),
    policy,
    hasClusterRoutes: namesNodeRoutes || routes.some(({ clusterService }) => clusterService),
    namesNodeRoutes,
    wideNames: wideSetNames(policy).toSorted().join(),
    quarantines: describeQuarantines(body),
  };
});

function describeQuarantines({ policy }: Body): string {
  return policy.orderedRules
    .flatMap(({ match }) =>
      match && quarantineRole({ id: match.ruleId }) ? [match.ruleId, ...match.peerCidrs] : [],
    )
    .join();
}
