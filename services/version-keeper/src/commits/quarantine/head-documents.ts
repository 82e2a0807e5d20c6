import { type Task, yieldToMailbox } from "@ringwall/actor";
import type { Admission, HeadTree } from "@ringwall/config-tree";
import {
  type Configuration,
  isGrantPath,
  PolicyTree,
  quarantineKeyOfPath,
  setsLabelsOrModes,
} from "@ringwall/policy";
import { layerName } from "@ringwall/streams";
import type { KeeperLogs } from "../../context.ts";
import type { Fleet } from "../../fleet.ts";
import type { BlobStore } from "../blob-store.ts";

/** The parts of the keeper from which quarantines are read. */
export interface QuarantineDeps {
  readonly context: KeeperLogs;
  readonly blobs: BlobStore;
  readonly admission: Admission;
  readonly fleet: Fleet;
  readonly head: HeadTree;
}

/** True for the path of a ruleset that is named like those of a quarantine. */
export function isQuarantineRuleset(path: string): boolean {
  return quarantineKeyOfPath(path) !== undefined;
}

/**
 * Returns a configuration with at least the head's quarantines, grants and inventory. If the head is
 * damaged, its readable documents still count, so a repair is possible and lifts no quarantine.
 * Throws EffectFailed.
 */
export function* readHeadDocuments(deps: QuarantineDeps): Task<Configuration> {
  const { context, blobs, admission, head } = deps;
  if (head.configuration !== undefined) return head.configuration;
  const files = [...context.config.log.tree.sorted()];
  // Admitting the empty tree would drop the first commit's parsed documents.
  const result = files.length === 0 ? undefined : yield* admission.check(files);
  if (result?.kind === "admitted") return result.configuration;
  const tree = new PolicyTree();
  for (const file of files.filter(
    ({ path }) => isQuarantineRuleset(path) || isGrantPath(path) || setsLabelsOrModes(path),
  )) {
    const reading = yield* blobs.read(file.sha256);
    if (reading.ok) tree.put(layerName(file), file.path, new TextDecoder().decode(reading.bytes));
    yield* yieldToMailbox();
  }
  return tree.effective().configuration;
}
