import { create } from "@bufbuild/protobuf";
import type { ClusterRecords } from "@ringwall/streams";
import {
  type ClusterPolicyQuery,
  type ClusterPolicyRecords,
  ClusterPolicyRecordsSchema,
  type FollowedRoutes,
} from "@ringwall/wire";
import { PAGE_BYTES } from "./page.ts";

/** Returns the index, or as many of the requested rulesets as fit in a response. */
export function answerClusterQuery(
  cluster: ClusterRecords,
  { digests, summary }: ClusterPolicyQuery,
): ClusterPolicyRecords {
  const omitted = summary && {
    rulesets: [],
    selectorlessServices: {},
    namespaces: [],
    servicePages: undefined,
  };
  const index = cluster.index && { ...cluster.index, ...omitted };
  if (digests.length === 0) return create(ClusterPolicyRecordsSchema, index && { index });
  const found = digests.flatMap((digest) => cluster.rulesets.get(digest) ?? []);
  let bytes = 0;
  const end = found.findIndex(({ digest, text }, at) => {
    bytes += digest.length + Buffer.byteLength(text);
    return at > 0 && bytes > PAGE_BYTES;
  });
  return create(ClusterPolicyRecordsSchema, { rulesets: end < 0 ? found : found.slice(0, end) });
}

/** Describes the followed routes for `service.status`. `isFollowing` is what the nodes' lease depends on. */
export function summarizeRoutes(
  { index }: ClusterRecords,
  isFollowing: boolean,
): FollowedRoutes | undefined {
  const routes = index?.followedRoutes;
  if (routes === undefined) return undefined;
  const isBehind = !isFollowing && routes.digests.length > 0;
  const behind = isBehind ? "the registrar is not up to date with the cluster" : "";
  return { ...routes, digests: [], unavailable: routes.unavailable || behind };
}
