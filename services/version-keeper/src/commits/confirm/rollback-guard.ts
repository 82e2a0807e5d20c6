/**
 * Nothing may keep an automatic rollback from undoing all of its commit. The guard plans the rollback
 * with and without a proposed commit, and compares the two plans.
 */
import { EffectFailed, type Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import {
  type Configuration,
  definitionPaths,
  documentText,
  effectiveWorkloads,
  type Finding,
  isQuarantineLabel,
  setsLabelsOrModes,
} from "@ringwall/policy";
import { type CommitEntry, LiveTree, type TreeChange } from "@ringwall/streams";
import type { RegisteredWorkload } from "../../fleet.ts";
import { abbreviate } from "../abbreviate.ts";
import { changedPaths, pathOfKey } from "../permissions.ts";
import type { QuarantineDeps } from "../quarantine/head-documents.ts";
import {
  fileAt,
  planRollback,
  type RollbackBase,
  type RollbackPlan,
  readRollbackBase,
} from "../quarantine/plan-rollback.ts";

/** A commit that is proposed while another awaits confirmation. */
export interface LaterCommit {
  readonly change: TreeChange;
  readonly weakens: readonly string[];
  /** The configuration that it results in. */
  readonly configuration: Configuration;
  readonly isQuarantine: boolean;
}

/** A head, and the rollback that would follow it. */
interface Future {
  readonly state: RollbackBase;
  readonly plan: RollbackPlan;
}

/**
 * Throws ApiFailure `refused` if the pending rollback would undo less after `next`, or would change
 * what `next` relies on. A quarantine and the repair of a damaged head always pass, with a warning
 * about what the rollback then keeps. Throws EffectFailed.
 */
export function* checkRollback(deps: QuarantineDeps, next: LaterCommit): Task<readonly Finding[]> {
  const waiting = deps.context.config.log.unconfirmed?.commit;
  if (waiting === undefined) return [];
  // While the head is damaged, the waiting commit cannot be confirmed.
  if (next.isQuarantine || deps.head.state.kind === "bad")
    return yield* warnAboutKeptFiles(deps, waiting, next);
  const reason = yield* findInterference(deps, waiting, next);
  if (reason === undefined) return [];
  const message = `commit ${waiting.sequence} by ${waiting.author} awaits confirmation, and ${reason}; first keep it with \`ringwall confirm\`, or roll it back now with \`ringwall confirm --reject\``;
  throw new ApiFailure("refused", message);
}

function* findInterference(
  deps: QuarantineDeps,
  waiting: CommitEntry,
  next: LaterCommit,
): Task<string | undefined> {
  const pending = new Set(changedPaths(waiting.change));
  const paths = changedPaths(next.change);
  // Either layer counts, because an overlay hides what the rollback restores.
  const shared = paths.filter((path) => pending.has(path));
  if (shared.length > 0) return `this would cancel its rollback of ${documentsText(shared)}`;
  const state = yield* readRollbackBase(deps);
  const used = newlyUsed(state.present, next.configuration).filter((path) => pending.has(path));
  if (used.length > 0) return `this would use ${documentsText(used)}, which its rollback changes`;
  const now = { state, plan: yield* planRollback(deps, waiting, state) };
  const later = yield* futureAfter(deps, waiting, state, next);
  const known = new Set(keptKeys(waiting, now));
  const kept = keptKeys(waiting, later).filter((key) => !known.has(key));
  if (kept.length > 0)
    return `this would cancel its rollback of ${documentsText(kept.map(pathOfKey))}`;
  const needed = later.plan.recreated.filter((key) => !now.plan.recreated.includes(key));
  if (needed.length > 0) return `its rollback needs ${documentsText(needed.map(pathOfKey))}`;
  if (later.plan.restored === undefined && now.plan.restored !== undefined)
    return "its rollback would fail after this change";
  if (next.weakens.length === 0 && !paths.some(setsLabelsOrModes)) return undefined;
  const hosts = affectedHosts(now, later);
  if (hosts.length === 0) return undefined;
  return `this would change labels or modes that its rollback restores on ${abbreviate(hosts)}`;
}

function* warnAboutKeptFiles(
  deps: QuarantineDeps,
  waiting: CommitEntry,
  next: LaterCommit,
): Task<readonly Finding[]> {
  const warning = (text: string): Finding[] => {
    const message = `commit ${waiting.sequence} awaits confirmation, and its rollback ${text}`;
    return [{ path: "", rule: "rollback-keeps", message, warning: true }];
  };
  try {
    const later = yield* futureAfter(deps, waiting, yield* readRollbackBase(deps), next);
    const kept = keptKeys(waiting, later).map(pathOfKey);
    return kept.length === 0 ? [] : warning(`will not undo its changes to ${documentsText(kept)}`);
  } catch (error) {
    if (!(error instanceof ApiFailure || error instanceof EffectFailed)) throw error;
    return warning(`can't be checked: ${error.message}`);
  }
}

function* futureAfter(
  deps: QuarantineDeps,
  waiting: CommitEntry,
  { commits, tree: former, members }: RollbackBase,
  { change, weakens, configuration }: LaterCommit,
): Task<Future> {
  const tree = new LiveTree();
  tree.apply({ puts: former.sorted(), deletes: [] });
  tree.apply(change);
  const weakened = new Set(weakens);
  const state = {
    commits: [...commits, { sequence: Number.MAX_SAFE_INTEGER, change }],
    tree,
    present: configuration,
    members: members.map((each) =>
      weakened.has(each.id) ? { ...each, enforced: false, enforcedAt: undefined } : each,
    ),
  };
  return { state, plan: yield* planRollback(deps, waiting, state) };
}

/** Returns the keys of the waiting commit's files that would not return to their former content. */
function keptKeys({ sequence }: CommitEntry, { state, plan }: Future): string[] {
  return [...plan.left, ...plan.needed].filter(
    (key) => state.tree.get(key)?.sha256 !== fileAt(state, key, sequence - 1)?.sha256,
  );
}

/** Returns the paths of the services and address groups that a ruleset starts to name. */
function newlyUsed(before: Configuration, after: Configuration): string[] {
  const former = new Map(before.rulesets.map((spec) => [spec.name, spec]));
  return after.rulesets.flatMap((spec) => {
    const was = former.get(spec.name);
    if (was === spec) return [];
    const known = new Set(was && definitionPaths(was));
    return definitionPaths(spec).filter((path) => !known.has(path));
  });
}

/**
 * Returns the hosts on which the rollback changes a label or the mode, if the later commit changes
 * that value too, either now or after the rollback.
 */
function affectedHosts(now: Future, later: Future): string[] {
  const [present, restored] = valuesOf(now);
  const [laterPresent, laterRestored] = valuesOf(later);
  const isAffected = (at: number, key: string): boolean =>
    present[at]?.get(key) !== restored[at]?.get(key) &&
    (laterPresent[at]?.get(key) !== present[at]?.get(key) ||
      laterRestored[at]?.get(key) !== restored[at]?.get(key));
  const keysAt = (at: number) => [...(present[at]?.keys() ?? []), ...(restored[at]?.keys() ?? [])];
  return now.state.members
    .filter((_, at) => keysAt(at).some((key) => isAffected(at, key)))
    .map(({ id }) => id);
}

/** Returns each host's labels and modes, before and after the rollback. */
function valuesOf({ state: { present, members }, plan }: Future) {
  const { restored = present } = plan;
  const released = new Set(plan.releases(present, restored, members));
  const after = members.map((each) =>
    released.has(each.id) ? { ...each, enforced: false } : each,
  );
  return [hostValues(present, members), hostValues(restored, after)] as const;
}

/** A label's key has no space, so the modes have keys of their own. */
function hostValues(configuration: Configuration, hosts: readonly RegisteredWorkload[]) {
  return effectiveWorkloads(configuration, hosts).map(
    ({ labels, mode, declaredMode }) =>
      new Map<string, string | undefined>([
        ...Object.entries(labels).filter(([key]) => !isQuarantineLabel(key)),
        ["effective mode", mode],
        ["declared mode", declaredMode],
      ]),
  );
}

function documentsText(paths: readonly string[]): string {
  return abbreviate([...new Set(paths)].map(documentText));
}
