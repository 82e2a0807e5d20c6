/**
 * An automatic rollback cannot be refused, so it is adjusted instead. The result is the tree that
 * `ringwall quarantine` would have written had it run after the rollback. The CLI can
 * therefore lift the quarantine, and the workload then gets the mode that the rollback restored.
 */

import { type Task, yieldToMailbox } from "@ringwall/actor";
import {
  type Configuration,
  differOnlyInQuarantineLabels,
  effectiveWorkloads,
  enforceUntilRelease,
  FORENSICS_LABEL,
  findQuarantines,
  hasQuarantineLabels,
  hasStandardRulesets,
  indexInventory,
  isEnforcedUntilRelease,
  isGrantPath,
  isInventoryPath,
  LIMITS,
  lengthenedGrants,
  pathOf,
  QUARANTINE_LABEL,
  quarantineKey,
  quarantineKeyOfPath,
  releaseEdit,
} from "@ringwall/policy";
import { type CommitEntry, type FileEntry, planRevert, type RevertPlan } from "@ringwall/streams";
import type { RegisteredWorkload } from "../../fleet.ts";
import { fitRollback, type History, type RollbackFit } from "../confirm/fit-rollback.ts";
import { findOtherOwnersPaths } from "../confirm/other-owners.ts";
import { releasedHosts } from "../confirm/released-hosts.ts";
import { changedPaths } from "../permissions.ts";
import { isQuarantineRuleset, type QuarantineDeps, readHeadDocuments } from "./head-documents.ts";
import { keysOf, TreeDraft } from "./tree-draft.ts";

/** The changes that roll back a commit. */
export interface RollbackPlan extends RevertPlan, RollbackFit {
  /** The configuration after the rollback. Undefined if it is invalid. */
  readonly restored: Configuration | undefined;
  /** Paths of the grants that the commit ended or shortened. They stay so. */
  readonly endedGrants: readonly string[];
  /** Workloads that stay enforced only because they are quarantined. */
  readonly keptEnforced: readonly string[];
  /** Returns the hosts that the rollback takes out of enforced mode. */
  readonly releases: (
    before: Configuration,
    after: Configuration,
    members: readonly RegisteredWorkload[],
  ) => readonly string[];
}

type StoredChange = History["commits"][number];

/** The state on which a rollback is made: the head, or what a proposed commit would make of it. */
export interface RollbackBase extends History {
  /** The configuration before the rollback. */
  readonly present: Configuration;
  readonly members: readonly RegisteredWorkload[];
}

/** A rollback that is being planned. */
interface Rollback extends RollbackBase {
  readonly commit: CommitEntry;
  /** The later commits that added, changed or lifted a quarantine. */
  readonly later: readonly StoredChange[];
  readonly draft: TreeDraft;
}

/** Returns the state of the head. Throws EffectFailed. */
export function* readRollbackBase(deps: QuarantineDeps): Task<RollbackBase> {
  const { commits, tree } = deps.context.config.log;
  const present = yield* readHeadDocuments(deps);
  return { commits, tree, present, members: yield* deps.fleet.members() };
}

/**
 * Plans the rollback of `commit`. It lifts the quarantines that the commit itself made, and keeps
 * all others whole and enforced. Throws ApiFailure and EffectFailed.
 */
export function* planRollback(
  deps: QuarantineDeps,
  commit: CommitEntry,
  base: RollbackBase,
): Task<RollbackPlan> {
  const plan = planRevert(base, commit);
  const later = base.commits.filter(
    ({ sequence, change }) =>
      sequence > commit.sequence && changedPaths(change).some(isQuarantineRuleset),
  );
  const draft = new TreeDraft(deps, plan, base.tree);
  const rollback = { ...base, commit, later, draft };
  const foreign = yield* findOtherOwnersPaths(deps.blobs, deps.context.config.log, commit);
  for (const path of foreign) draft.leave(path);
  const hasQuarantines =
    later.length > 0 ||
    [...base.tree.sorted(), ...plan.change.puts].some(({ path }) => isQuarantineRuleset(path));
  if (hasQuarantines) {
    leaveRewrittenQuarantines(rollback);
    yield* restoreLabelledUnits(rollback);
  }
  const fit = yield* fitRollback(base, commit, draft, foreign);
  const endedGrants = yield* leaveEndedGrants(rollback);
  if (hasQuarantines) yield* updateLabels(rollback);
  const keptEnforced = hasQuarantines ? yield* keepEnforced(rollback) : [];
  const enforcedByQuarantine = yield* findEnforcedByQuarantine(rollback);
  const releases: RollbackPlan["releases"] = (before, after, members) => {
    const quarantined = new Set(findQuarantines(after).map(({ workload }) => workload));
    const others = members
      .filter(({ id }) => !quarantined.has(id))
      // A lifted quarantine does not count as an earlier commit that enforced the host.
      .map((each) => (enforcedByQuarantine.has(each.id) ? { ...each, enforced: false } : each));
    return releasedHosts(before, after, others, commit);
  };
  const restored = yield* draft.configuration();
  const { change, left } = draft;
  return { ...fit, change, left, restored, endedGrants, keptEnforced, releases };
}

/** Takes out of the rollback the grants that it would bring back or extend, and returns their paths. */
function* leaveEndedGrants({ tree, present, draft }: Rollback): Task<string[]> {
  const restored = changedPaths(draft.change).some(isGrantPath) && (yield* draft.configuration());
  const paths = restored ? lengthenedGrants(present, restored) : [];
  for (const key of paths.flatMap(keysOf)) draft.restore(key, tree.get(key));
  return paths;
}

function unitPathsOf(commits: readonly StoredChange[]): ReadonlySet<string> {
  return new Set(commits.flatMap(({ change }) => changedPaths(change).filter(isInventoryPath)));
}

/** Returns the workloads that only a quarantine enforced before the commit, if it has changed since. */
function* findEnforcedByQuarantine(rollback: Rollback): Task<Set<string>> {
  const { commit, later, draft } = rollback;
  const ids = new Set<string>();
  for (const key of [...unitPathsOf(later)].flatMap(keysOf)) {
    const unit = yield* draft.readUnit(fileAt(rollback, key, commit.sequence - 1));
    if (unit?.workload !== undefined && isEnforcedUntilRelease(unit)) ids.add(unit.workload);
    yield* yieldToMailbox();
  }
  return ids;
}

/** A quarantine's rulesets belong together: if a later commit wrote one, none is rolled back. */
function leaveRewrittenQuarantines({ later, draft }: Rollback): void {
  const keys = new Set(
    later.flatMap(({ change }) => changedPaths(change).map(quarantineKeyOfPath)),
  );
  for (const path of changedPaths(draft.change).filter(isQuarantineRuleset)) {
    if (keys.has(quarantineKeyOfPath(path))) draft.leave(path);
  }
}

/** Rolls back the units that later commits only labelled or released. The next steps redo that. */
function* restoreLabelledUnits(rollback: Rollback): Task<void> {
  const { tree, commit, later, present, draft } = rollback;
  const left = new Set(draft.left);
  const restoredUnits = new Map<string | undefined, string>();
  for (const file of draft.change.puts.filter(({ path }) => isInventoryPath(path))) {
    restoredUnits.set((yield* draft.readUnit(file))?.workload, file.key);
    yield* yieldToMailbox();
  }
  const labelled = unitPathsOf(later);
  for (const spec of indexInventory(present).own.values()) {
    const path = pathOf({ kind: "Inventory", spec });
    if (!hasQuarantineLabels(spec) && !labelled.has(path)) continue;
    const key = keysOf(path).find((each) => tree.get(each));
    if (key === undefined) continue;
    // A unit that a quarantine created would hide or duplicate one that the rollback brings back.
    const isReplaced = (restoredUnits.get(spec.workload) ?? key) !== key;
    if (!left.has(key) && !isReplaced) continue;
    const written = yield* draft.readUnit(fileAt(rollback, key, commit.sequence));
    if (differOnlyInQuarantineLabels(written, spec))
      draft.restore(key, fileAt(rollback, key, commit.sequence - 1));
  }
}

/** Returns a file as it was after the CONFIG record `sequence`. */
export function fileAt(
  { commits }: Pick<RollbackBase, "commits">,
  key: string,
  sequence: number,
): FileEntry | undefined {
  const putOf = ({ change }: StoredChange) => change.puts.find((file) => file.key === key);
  const last = commits.findLast(
    (each) =>
      each.sequence <= sequence && (putOf(each) !== undefined || each.change.deletes.includes(key)),
  );
  return last && putOf(last);
}

/** Labels the workloads of the quarantines that remain, and releases those of the others. */
function* updateLabels({ commit, present, members, draft }: Rollback): Task<void> {
  const restored = yield* draft.configuration();
  if (restored === undefined) return;
  const [then, now] = [indexInventory(present).own, indexInventory(restored).own];
  // Without its label, a quarantine is listed under its key.
  const ids = [...then.keys(), ...members.map(({ id }) => id)];
  const idsByKey = new Map(ids.map((id) => [quarantineKey(id), id]));
  const idOf = (name: string) => idsByKey.get(name) ?? name;
  function* label(id: string, key: string, configuration: Configuration): Task<void> {
    if (now.get(id)?.labels?.[key] === quarantineKey(id)) return;
    yield* draft.editOwnUnit(configuration, id, { labels: { [key]: quarantineKey(id) } });
  }
  const remaining = new Set<string>();
  for (const quarantine of findQuarantines(restored)) {
    const id = idOf(quarantine.workload);
    remaining.add(id);
    const wasLabelled = then.get(id)?.labels?.[QUARANTINE_LABEL] !== undefined;
    // An operator's own ruleset can have a quarantine's name.
    if (!wasLabelled && !hasStandardRulesets(quarantine)) continue;
    yield* label(id, QUARANTINE_LABEL, restored);
    for (const name of quarantine.allowedWorkloads) {
      yield* label(idOf(name), FORENSICS_LABEL, restored);
    }
  }
  const paths = new Set(changedPaths(commit.change));
  for (const [id, spec] of now) {
    if (spec.labels?.[QUARANTINE_LABEL] === undefined || remaining.has(id)) continue;
    if (!paths.has(pathOf({ kind: "Inventory", spec }))) continue;
    yield* draft.editOwnUnit(restored, id, releaseEdit(spec));
  }
}

/** Enforces the quarantined workloads that would leave enforced mode, and returns their ids. */
function* keepEnforced({ commit, present, members, draft }: Rollback): Task<string[]> {
  const restored = yield* draft.configuration();
  if (restored === undefined) return [];
  const [then, now] = [indexInventory(present).own, indexInventory(restored).own];
  const quarantined = new Set(
    findQuarantines(restored)
      .map(({ workload }) => workload)
      .filter((id) => now.get(id)?.labels?.[QUARANTINE_LABEL] !== undefined),
  );
  const registered = members.filter(({ id }) => quarantined.has(id));
  const released = new Set(releasedHosts(present, restored, registered, commit, members));
  const modes = new Map(
    effectiveWorkloads(restored, registered, members).map(({ workload, mode }) => [
      workload.id,
      mode,
    ]),
  );
  const ids = [...quarantined].filter((id) =>
    modes.has(id)
      ? released.has(id) || modes.get(id) !== "enforced"
      : then.get(id)?.mode === "enforced" && now.get(id)?.mode !== "enforced",
  );
  for (const id of ids) {
    const own = now.get(id);
    // Without room for the label that records its mode, the workload stays enforced after a release.
    const hasRoom = Object.keys(own?.labels ?? {}).length < LIMITS.labelsPerWorkload;
    yield* draft.editOwnUnit(
      restored,
      id,
      hasRoom ? enforceUntilRelease(own) : { mode: "enforced" },
    );
  }
  return ids;
}
