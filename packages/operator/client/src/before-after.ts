import type { FleetModel } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import {
  type Configuration,
  type ParsedTree,
  PolicyTree,
  type WorkloadSpec,
  workloadSpec,
} from "@ringwall/policy";
import { mapParallel } from "./blobs.ts";
import { textOf } from "./bytes.ts";
import type { Change } from "./change.ts";
import { clusterMerger, type KnownWorkloads } from "./cluster-policies.ts";
import { readFleetModel } from "./fleet.ts";
import type { LiveFile } from "./live-file.ts";
import type { Operator } from "./operator.ts";
import { listWorkloads } from "./registry.ts";
import { readLiveTree, readTexts } from "./tree.ts";

/** The configuration before and after a change, with the current workloads. */
export interface BeforeAfter {
  readonly before: Configuration;
  readonly after: Configuration;
  /** The parsed documents after the change, with their source locations. */
  readonly tree: ParsedTree;
  readonly workloads: readonly WorkloadSpec[];
  /** Live files whose contents the blob store has lost. Both configurations omit them. */
  readonly lost: readonly string[];
  /** For an edit of a cluster's policies, the ids of the pods whose rules it changes. */
  readonly edited?: readonly string[];
  /** Absent if the agents' statuses were not read. */
  readonly model?: FleetModel;
}

/**
 * Loads the live tree and the registry, and computes the configuration before and after a change.
 */
export async function readBeforeAfter(
  operator: Operator,
  change: Pick<Change, "puts" | "removals">,
  withModel = false,
): Promise<BeforeAfter> {
  const listing = listWorkloads(operator);
  const [configurations, { workloads }] = await Promise.all([
    readConfigurations(operator, change, listing),
    listing,
  ]);
  const sides = { ...configurations, workloads: workloads.map(workloadSpec) };
  if (!withModel) return sides;
  return { ...sides, model: await readFleetModel(operator, workloads) };
}

/** Like `readBeforeAfter`, without reading the registry. */
export async function readConfigurations(
  operator: Operator,
  change: Pick<Change, "puts" | "removals">,
  workloads?: KnownWorkloads,
): Promise<Omit<BeforeAfter, "workloads" | "model">> {
  const { files } = await readLiveTree(operator);
  const texts = (await mapParallel(files, (file) => readTextIfStored(operator, file))).flat();
  const held = new Set(texts.map(({ layer, path }) => `${layer}/${path}`));
  const documents = new PolicyTree();
  for (const { layer, path, text } of texts) documents.put(layer, path, text);
  const lost = files.map(({ layer, path }) => `${layer}/${path}`).filter((name) => !held.has(name));
  const sides = computeBeforeAfter(documents, change);
  return { ...(await mergeBeforeAfter(operator, sides, workloads)), lost };
}

/** Adds the Kubernetes policies that each side follows. */
export async function mergeBeforeAfter(
  operator: Operator,
  sides: Pick<BeforeAfter, "before" | "after" | "tree">,
  workloads?: KnownWorkloads,
): Promise<Pick<BeforeAfter, "before" | "after" | "tree">> {
  const merge = await clusterMerger(operator, [sides.before, sides.after], workloads);
  const after = merge(sides.after);
  return { before: merge(sides.before), after, tree: { ...sides.tree, configuration: after } };
}

/**
 * Applies a change to `documents` in place and returns the configuration before and after.
 * Untouched documents are parsed only once.
 */
export function computeBeforeAfter(
  documents: PolicyTree,
  { puts, removals }: Pick<Change, "puts" | "removals">,
): Pick<BeforeAfter, "before" | "after" | "tree"> {
  const before = documents.effective().configuration;
  for (const { layer, path } of removals) documents.remove(layer, path);
  for (const { layer, path, bytes } of puts) documents.put(layer, path, textOf(bytes));
  const tree = documents.effective();
  return { before, after: tree.configuration, tree };
}

/** Reads a file's text. Returns nothing if the store has lost it, so it can still be replaced. */
async function readTextIfStored(operator: Operator, file: LiveFile): ReturnType<typeof readTexts> {
  try {
    return await readTexts(operator, [file]);
  } catch (error) {
    // A missing blob is the only refusal of `config.get-blob`.
    if (error instanceof OperatorError && error.code === "refused") return [];
    throw error;
  }
}
