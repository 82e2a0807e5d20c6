/** Reads the documents that decide who may make or confirm a change. */
import type { Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import type { Admission, BlobSource, HeadTree } from "@ringwall/config-tree";
import {
  type Configuration,
  type DocumentVersions,
  isInventoryPath,
  readPath,
  readVersions,
  type TreeFile,
} from "@ringwall/policy";
import {
  type CommitEntry,
  type FileEntry,
  keyOf,
  layerName,
  planRevert,
  type TreeChange,
} from "@ringwall/streams";
import { Layer } from "@ringwall/wire";
import type { KeeperLogs } from "../context.ts";
import { changedPaths } from "./permissions.ts";

/** The parts of the keeper from which permissions are decided. */
export interface PermissionDeps {
  readonly context: KeeperLogs;
  readonly blobs: BlobSource;
  readonly admission: Admission;
  readonly head: HeadTree;
}

/**
 * Returns the versions that decide about `paths`, for a change that results in the configuration
 * `after`. Throws ApiFailure and EffectFailed.
 */
export function* versionsOfChange(
  deps: PermissionDeps,
  paths: readonly string[],
  change: TreeChange,
  after: Configuration,
): Task<DocumentVersions> {
  const { tree, unconfirmed } = deps.context.config.log;
  // Neither configuration shows a core file that an overlay hides, but deleting the overlay would.
  const overlays = new Set(change.puts.map(({ key }) => key));
  const isOverlaid = (key: string): boolean => overlays.has(key) || tree.get(key) !== undefined;
  const hidden = [
    ...change.puts.filter(({ layer }) => layer === Layer.CORE),
    ...paths.flatMap((path) => tree.get(keyOf(Layer.CORE, path)) ?? []),
  ].filter(({ path }) => isOverlaid(keyOf(Layer.ENVIRONMENT, path)));
  // A document that an unconfirmed commit removed stays protected, or its rollback would skip it.
  const former = unconfirmed === undefined ? [] : filesOfCommit(deps, unconfirmed.commit);
  return yield* read(deps, [...hidden, ...hiddenUsers(deps, paths), ...former], after);
}

/** Returns the versions that decide about a stored commit. Throws ApiFailure and EffectFailed. */
export function* versionsOfCommit(
  deps: PermissionDeps,
  commit: CommitEntry,
): Task<DocumentVersions> {
  const users = hiddenUsers(deps, changedPaths(commit.change));
  return yield* read(deps, [...filesOfCommit(deps, commit), ...users]);
}

/** Returns the core files that an overlay hides, if a hidden ruleset could name one of `paths`. */
function hiddenUsers({ context }: PermissionDeps, paths: readonly string[]): FileEntry[] {
  if (!paths.some(isDefinition)) return [];
  const { tree } = context.config.log;
  return tree
    .sorted()
    .filter(({ layer, path }) => layer === Layer.CORE && tree.get(keyOf(Layer.ENVIRONMENT, path)));
}

/** Returns the files that a commit's rollback would restore, and those now at the commit's paths. */
function filesOfCommit({ context }: PermissionDeps, commit: CommitEntry): FileEntry[] {
  const { log } = context.config;
  const present = changedPaths(commit.change).flatMap((path) =>
    [Layer.CORE, Layer.ENVIRONMENT].flatMap((layer) => log.tree.get(keyOf(layer, path)) ?? []),
  );
  return [...planRevert(log, commit).change.puts, ...present];
}

function isDefinition(path: string): boolean {
  const kind = readPath(path)?.kind;
  return kind === "Service" || kind === "AddressGroup";
}

function* read(
  deps: PermissionDeps,
  entries: readonly FileEntry[],
  after?: Configuration,
): Task<DocumentVersions> {
  const before = yield* headConfiguration(deps);
  const files: TreeFile[] = [];
  const lost: string[] = [];
  // The path of an inventory decides alone, and a commit can have thousands of them.
  for (const entry of entries.filter(({ path }) => !isInventoryPath(path))) {
    const reading = yield* deps.blobs.read(entry.sha256);
    if (reading.ok) {
      const text = new TextDecoder().decode(reading.bytes);
      files.push({ layer: layerName(entry), path: entry.path, text });
    } else lost.push(entry.path);
  }
  return readVersions({ before, after, files, lost });
}

function* headConfiguration({ context, head, admission }: PermissionDeps): Task<Configuration> {
  if (head.configuration !== undefined) return head.configuration;
  const result = yield* admission.check(context.config.log.tree.sorted());
  if (result.kind === "admitted") return result.configuration;
  const message =
    "the head commit can't be loaded, so its tiered rulesets are unknown; let an operator repair it";
  throw new ApiFailure("denied", message);
}
