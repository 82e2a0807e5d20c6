/** Reads the policies of the Kubernetes cluster that the registrar follows. */
import { create } from "@bufbuild/protobuf";
import { OperatorError } from "@ringwall/basics";
import {
  CLUSTER_FORMAT,
  type Configuration,
  listedDigests,
  readsCluster,
  type StoredClusterPolicies,
  type StoredRuleset,
  withClusterPolicies,
} from "@ringwall/policy";
import { type ClusterPolicyIndex, ClusterPolicyIndexSchema } from "@ringwall/wire";
import { type Operator, unwrapResponse } from "./operator.ts";

const DIGESTS_PER_REQUEST = 2_000;

/** Rulesets can be replaced while they are fetched. The read then starts over this many times. */
const READS_MAX = 3;

/** The rulesets that each connection fetched last. Their content never changes. */
const fetched = new WeakMap<Operator, ReadonlyMap<string, StoredRuleset>>();

/** Reads the list of the cluster's rulesets and their problems. Undefined if there is none. */
export async function readClusterIndex(
  operator: Operator,
): Promise<ClusterPolicyIndex | undefined> {
  return (await query(operator, []))?.index;
}

/** Like `readClusterIndex`, but without the lists that grow with the cluster. */
export async function readClusterSummary(
  operator: Operator,
): Promise<
  Pick<ClusterPolicyIndex, "policies" | "problems" | "problemCount" | "hasDomainRules"> | undefined
> {
  return (await query(operator, [], true))?.index;
}

/** Reads the index and the rulesets that it lists. Throws OperatorError. */
export async function readClusterPolicies(operator: Operator): Promise<StoredClusterPolicies> {
  const known = new Map(fetched.get(operator));
  for (let reads = 1; ; reads += 1) {
    const index = await readClusterIndex(operator);
    const digests = listedDigests(index);
    if (!(await fetchRulesets(operator, digests, known)) && reads < READS_MAX) continue;
    const listed = digests.flatMap((digest) => known.get(digest) ?? []);
    const rulesets = new Map(listed.map((ruleset) => [ruleset.digest, ruleset]));
    fetched.set(operator, rulesets);
    return { index, rulesets };
  }
}

/**
 * Returns a function that adds the cluster's policies to any of these configurations. They are read
 * only if one has a KubernetesPolicies document or a route with `clusterIP`. If the read fails, they count as unavailable, so
 * that the configuration can still be inspected and changed without a registrar.
 */
export async function clusterMerger(
  operator: Operator,
  ...configurations: readonly Configuration[]
): Promise<(configuration: Configuration) => Configuration> {
  if (!configurations.some(readsCluster)) return (configuration) => configuration;
  const stored = await readClusterPolicies(operator).catch((error: unknown) => {
    if (!(error instanceof OperatorError)) throw error;
    const index = create(ClusterPolicyIndexSchema, {
      format: CLUSTER_FORMAT,
      unavailable: error.message,
    });
    return { index, rulesets: new Map() };
  });
  return (configuration) => withClusterPolicies(configuration, stored);
}

/** Adds the cluster's policies to the configuration of a parsed or live tree. */
export async function withLivePolicies<Tree extends { readonly configuration: Configuration }>(
  operator: Operator,
  tree: Tree,
): Promise<Tree> {
  const configuration = (await clusterMerger(operator, tree.configuration))(tree.configuration);
  return configuration === tree.configuration ? tree : { ...tree, configuration };
}

/** Adds the missing rulesets to `known`. Returns false if the registrar lacks some. */
async function fetchRulesets(
  operator: Operator,
  digests: readonly string[],
  known: Map<string, StoredRuleset>,
): Promise<boolean> {
  for (;;) {
    const missing = digests.filter((digest) => !known.has(digest));
    if (missing.length === 0) return true;
    const { size } = known;
    const answer = await query(operator, missing.slice(0, DIGESTS_PER_REQUEST));
    for (const ruleset of answer?.rulesets ?? []) known.set(ruleset.digest, ruleset);
    if (known.size === size) return false;
  }
}

async function query(operator: Operator, digests: string[], summary = false) {
  // An older registrar ignores the query and lists workloads, so the limit keeps its answer small.
  const answer = await operator.call("workload.list", {
    clusterPolicies: { digests, summary },
    limit: 1,
  });
  return unwrapResponse("workload.list", answer).clusterPolicies;
}
