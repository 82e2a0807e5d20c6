import {
  type ContentSet,
  contentSets,
  namedNodeRoute,
  quarantineRole,
  wideSetNames,
} from "@ringwall/rendered";
import { fromHex } from "@ringwall/wire";
import type { Body } from "./body.ts";

/** A body as the content objects that a GuestPush carries. */
export interface BodyObjects {
  readonly digest: string;
  /** `digest` as bytes. */
  readonly digestBytes: Uint8Array<ArrayBuffer>;
  /** The encoded BodyManifest. */
  readonly manifest: Uint8Array;
  /** The result of `contentSets`. */
  readonly sets: ReadonlyMap<string, ContentSet>;
  /** The distinct digests of the manifest and the sets. */
  readonly digests: ReadonlySet<string>;
  /** True if a route takes over a ClusterIP. */
  readonly hasClusterRoutes: boolean;
  /** True if the node's policy holds such a route for it. */
  readonly namesNodeRoutes: boolean;
  /** The wide sets that the body names, separated by commas. */
  readonly wideNames: string;
  /** A text that changes with the quarantines' rules and their peers; empty if there are none. */
  readonly quarantines: string;
}

const cache = new WeakMap<Body, BodyObjects>();

/** Splits a body into its objects. The result is computed once for all guests with that body. */
export function objectsOf(body: Body): BodyObjects {
  const known = cache.get(body);
  if (known !== undefined) return known;
  const { digest, manifest } = body;
  const sets = contentSets(body.policy);
  const digests = new Set([digest, ...[...sets.values()].map((set) => set.digest)]);
  const routes = body.policy.outboundRoutes;
  const namesNodeRoutes = routes.some((route) => namedNodeRoute(route) !== undefined);
  const objects = {
    digest,
    digestBytes: fromHex(digest),
    manifest,
    sets,
    digests,
    hasClusterRoutes: namesNodeRoutes || routes.some(({ clusterService }) => clusterService),
    namesNodeRoutes,
    wideNames: wideSetNames(body.policy).toSorted().join(),
    quarantines: describeQuarantines(body),
  };
  cache.set(body, objects);
  return objects;
}

function describeQuarantines({ policy }: Body): string {
  return policy.orderedRules
    .flatMap(({ match }) =>
      match && quarantineRole({ id: match.ruleId }) ? [match.ruleId, ...match.peerCidrs] : [],
    )
    .join();
}
