import type { Configuration, Finding } from "@ringwall/policy";
import { type CommitSummary, memoize, toHex, type WaitingCommit } from "@ringwall/wire";
import type { Operator } from "../operator.ts";
import { type KnownWorkloads, withLivePolicies } from "./cluster-policies.ts";
import { readConfigTree } from "./config-tree.ts";
import type { LayerName, LiveFile } from "./live-file.ts";
import { downloadTexts, readParsedFiles } from "./tree-reader.ts";

/** The live tree at the head commit. Lists the files without their contents. */
export interface LiveTree {
  /** Undefined while CONFIG has no commit. */
  readonly head: CommitSummary | undefined;
  /** Environment that the control plane serves. */
  readonly environment: string;
  readonly files: readonly LiveFile[];
  /** The commit that will be rolled back unless it is confirmed, if any. */
  readonly waiting?: WaitingCommit | undefined;
}

/** Returns the path of an inventory document within a layer. */
export function inventoryPath(name: string): string {
  return `policy/inventory/${name}/inventory.yaml`;
}

const byPath = memoize((files: readonly LiveFile[]) => Map.groupBy(files, ({ path }) => path));

/** Returns the effective file for a path. The environment layer overrides the core layer. */
export function effectiveFile(tree: LiveTree, path: string): LiveFile | undefined {
  const copies = byPath(tree.files).get(path) ?? [];
  return copies.find((file) => file.layer === "environment") ?? copies[0];
}

/** Reads the list of files at the head, all pages from one commit. */
export async function readLiveTree(operator: Operator): Promise<LiveTree> {
  const { commit, environment, files, waiting } = await readConfigTree(operator);
  return { head: commit, environment, files, waiting };
}

/** Fetches the text of live files, downloading identical contents only once. */
export async function readTexts(
  operator: Operator,
  files: readonly LiveFile[],
): Promise<{ layer: LayerName; path: string; text: string }[]> {
  const texts = await downloadTexts(operator, files);
  return files.map(({ layer, path, sha256 }) => ({
    layer,
    path,
    text: texts.get(toHex(sha256)) ?? "",
  }));
}

function headId(tree: LiveTree): string {
  return toHex(tree.head?.inputs?.commitId ?? new Uint8Array());
}

/** The effective configuration, with the tree that it was read from. */
export interface LiveConfiguration {
  readonly tree: LiveTree;
  /** For analysis: as it applies now, and with the Kubernetes policies that it follows. */
  readonly configuration: Configuration;
  /** As the documents declare it, for listing and editing them. */
  readonly authored: Configuration;
  /** Validation findings. Empty unless a different Ringwall version admitted the tree. */
  readonly findings: readonly Finding[];
}

/**
 * Reads the effective configuration at the head, with the Kubernetes policies that it follows.
 * Reuses the documents in `known` if the head has not changed. Pass `workloads` to get followed routes too.
 */
export async function readConfiguration(
  operator: Operator,
  known?: LiveConfiguration,
  workloads?: KnownWorkloads,
): Promise<LiveConfiguration> {
  const tree = await readLiveTree(operator);
  const { configuration, findings } =
    known !== undefined && headId(tree) === headId(known.tree)
      ? { ...known, configuration: known.authored }
      : await readParsedFiles(operator, tree.files);
  return liveConfiguration(operator, { tree, authored: configuration, findings }, workloads);
}

/** Adds the configuration for analysis. A rule that the head commit has ended stays so, even if this clock is behind. */
export function liveConfiguration(
  operator: Operator,
  read: Omit<LiveConfiguration, "configuration">,
  workloads?: KnownWorkloads,
): Promise<LiveConfiguration> {
  const unixMs = Math.max(operator.nowMs(), Number(read.tree.head?.timeUnixMs ?? 0n));
  return withLivePolicies(operator, { ...read, configuration: read.authored }, workloads, unixMs);
}
