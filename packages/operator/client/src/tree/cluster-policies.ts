/** Reads the policies of the Kubernetes cluster that the registrar follows. */
import { create } from "@bufbuild/protobuf";
import { OperatorError } from "@ringwall/basics";
import {
  CLUSTER_FORMAT,
  type Configuration,
  configurationAt,
  listedDigests,
  NAMESPACE_LABEL,
  readsCluster,
  type StoredClusterPolicies,
  type StoredRuleset,
  type WorkloadSpec,
  withClusterPolicies,
} from "@ringwall/policy";
import { type ClusterPolicyIndex, ClusterPolicyIndexSchema } from "@ringwall/wire";
import { type CallOptions, type Operator, unwrapResponse } from "../operator.ts";

const DIGESTS_PER_REQUEST = 2_000;

/** Rulesets can be replaced while they are fetched. The read then starts over this many times. */
const READS_MAX = 3;

interface Workloads {
  readonly workloads: readonly Pick<WorkloadSpec, "labels">[];
}

/** The workloads that a caller reads anyway. Only among pods can there be followed routes. */
export type KnownWorkloads = Workloads | Promise<Workloads>;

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
 * Returns a function that turns any of these authored configurations into the one for analysis: as it
 * applies at a time, by default that of this call, and with the cluster's policies. Throws OperatorError.
 */
export async function analysisMerger(
  operator: Operator,
  configurations: readonly Configuration[],
  known?: KnownWorkloads,
): Promise<(authored: Configuration, unixMs?: number) => Configuration> {
  const merge = await clusterMerger(operator, configurations, known);
  const nowMs = operator.nowMs();
  return (authored, unixMs = nowMs) => merge(configurationAt(authored, unixMs));
}

/**
 * Returns a function that adds the cluster's policies to any of these configurations. They are read
 * if one has a KubernetesPolicies document or a route with `clusterIP`. If that read fails, they count as unavailable, so
 * that the configuration can still be inspected and changed without a registrar. For the same reason, followed
 * routes, which no document announces, are otherwise looked for only if `known` has a pod.
 */
async function clusterMerger(
  operator: Operator,
  configurations: readonly Configuration[],
  known?: KnownWorkloads,
): Promise<(configuration: Configuration) => Configuration> {
  if (!configurations.some(readsCluster)) {
    const hasPods = (await known)?.workloads.some(({ labels }) => NAMESPACE_LABEL in labels);
    return hasPods ? followedRouteMerger(operator) : (configuration) => configuration;
  }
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

/** Like `clusterMerger`, but reads the cluster's records only if they have followed routes. Throws OperatorError. */
export async function followedRouteMerger(
  operator: Operator,
  options?: CallOptions,
): Promise<(configuration: Configuration) => Configuration> {
  const summary = await query(operator, [], true, options);
  if (!summary?.index?.followedRoutes?.digests.length) return (configuration) => configuration;
  const stored = await readClusterPolicies(operator);
  return (configuration) => withClusterPolicies(configuration, stored);
}

/** Gives a parsed or live tree its configuration for analysis. See `analysisMerger`. */
export async function withLivePolicies<Tree extends { readonly configuration: Configuration }>(
  operator: Operator,
  tree: Tree,
  workloads?: KnownWorkloads,
  unixMs?: number,
): Promise<Tree> {
  const merge = await analysisMerger(operator, [tree.configuration], workloads);
  const configuration = merge(tree.configuration, unixMs);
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

async function query(
  operator: Operator,
  digests: string[],
  summary = false,
  options?: CallOptions,
) {
  const answer = await operator.call(
    "workload.list",
    { clusterPolicies: { digests, summary } },
    options,
  );
  return unwrapResponse("workload.list", answer).clusterPolicies;
}
