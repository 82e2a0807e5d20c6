import {
  type ConfigTree,
  effectSections,
  findCommit,
  fleetOfCommit,
  idOf,
  type LiveFile,
  type Operator,
  pastEffect,
  readConfigTree,
  readTexts,
} from "@ringwall/client";
import { ownerText } from "@ringwall/declared/ledger";
import { toHex } from "@ringwall/wire";
import type { Change, ChangeQueries, CommitAnswer, EffectAnswer } from "../../shared/changes.ts";
import { lineDiff } from "../line-diff.ts";
import { commitRow } from "./changes.ts";
import { readOwners } from "./owners.ts";

const FILES_SHOWN = 40;
const EFFECT_LINES_SHOWN = 20;
/** Above this many workloads, a commit's effect is computed only on request: it occupies the worker. */
const MAX_AUTOMATIC_WORKLOADS = 5_000;

/** Computes what `ringwall show --flows` prints for a commit. Throws OperatorError. */
export async function effectAnswer(
  operator: Operator,
  { sequence, isRequested }: ChangeQueries["effect"]["ask"],
): Promise<EffectAnswer> {
  const found = await findCommit(operator, `${sequence}`);
  const then = await fleetOfCommit(operator, found.commit);
  const fleetSize = then.fleet.workloads.length;
  if (fleetSize > MAX_AUTOMATIC_WORKLOADS && !isRequested)
    return { state: "on-request", fleetSize };
  const effect = await pastEffect(operator, found, then);
  return {
    state: "computed",
    sections: effectSections(effect, EFFECT_LINES_SHOWN),
    fleetSize: effect.fleetSize,
    fleetUnixMs: effect.fleetUnixMs,
  };
}

/** Reads a commit, by its number or id, with what it changed. Throws OperatorError. */
export async function commitAnswer(operator: Operator, name: string): Promise<CommitAnswer> {
  const { commit, parent } = await findCommit(operator, name);
  const [owners, after, before] = await Promise.all([
    // A commit is shown also if the store has lost a ledger.
    readOwners(operator, commit).catch(() => undefined),
    readConfigTree(operator, idOf(commit)),
    parent === undefined ? undefined : readConfigTree(operator, idOf(parent)),
  ]);
  const changes = changedFiles(before, after);
  const visible = changes.slice(0, FILES_SHOWN);
  const files = await Promise.all(
    visible.map(async ({ name, older, newer }) => ({
      path: name,
      owner: owners ? ownerText(owners.lastOwnerOf((newer ?? older)?.path ?? "")) : "unknown",
      change: changeOf(older, newer),
      diff: lineDiff(await textOf(operator, older), await textOf(operator, newer)),
    })),
  );
  return { commit: commitRow(commit), files, moreFiles: changes.length - visible.length };
}

async function textOf(operator: Operator, file: LiveFile | undefined): Promise<string> {
  return file === undefined ? "" : ((await readTexts(operator, [file]))[0]?.text ?? "");
}

function changedFiles(before: ConfigTree | undefined, after: ConfigTree) {
  const byName = (tree: ConfigTree | undefined) =>
    new Map(tree?.files.map((file) => [`${file.layer}/${file.path}`, file]));
  const [older, newer] = [byName(before), byName(after)];
  return [...new Set([...older.keys(), ...newer.keys()])]
    .map((name) => ({ name, older: older.get(name), newer: newer.get(name) }))
    .filter((each) => digestOf(each.older) !== digestOf(each.newer))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

function changeOf(older: LiveFile | undefined, newer: LiveFile | undefined): Change {
  if (older === undefined) return "added";
  return newer === undefined ? "removed" : "changed";
}

function digestOf(file: LiveFile | undefined): string {
  return file === undefined ? "" : toHex(file.sha256);
}
