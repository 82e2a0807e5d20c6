/**
 * A client's commit may lift or replace a quarantine only as `ringwall quarantine` does: as a whole,
 * and with no other change. Such a commit is recognized by its content, because a client need
 * not announce it. No commit may take a workload out of enforced mode while it stays quarantined.
 *
 * A check in the CLI would miss other clients of the protocol. A client sets `keep_quarantines` to rule
 * out a release; without it, exactly undoing a quarantine's commit counts as one.
 */

import { create } from "@bufbuild/protobuf";
import type { Task } from "@ringwall/actor";
import {
  type Configuration,
  differOnlyInQuarantineLabels,
  effectiveWorkloads,
  findQuarantines,
  hasStandardRulesets,
  indexInventory,
  isInventoryPath,
  pathOf,
  QUARANTINE_LABEL,
  quarantineKey,
  type StoredQuarantine,
  setsLabelsOrModes,
  type WorkloadSpec,
} from "@ringwall/policy";
import { keyOf, type TreeChange } from "@ringwall/streams";
import {
  type CommitRequest,
  type CommitResponse,
  CommitResponseSchema,
  Layer,
} from "@ringwall/wire";
import { failureCounter } from "../../failure-counter.ts";
import { abbreviate } from "../abbreviate.ts";
import { changedPaths } from "../permissions.ts";
import { isQuarantineRuleset, type QuarantineDeps, readHeadDocuments } from "./head-documents.ts";

/** The quarantines of one configuration. Everything is keyed by workload id. */
interface QuarantineState {
  readonly quarantines: ReadonlyMap<string, StoredQuarantine>;
  readonly labelOf: (id: string) => string | undefined;
  /** The quarantined workloads that are registered and not in enforced mode. */
  readonly unenforced: ReadonlySet<string>;
}

/**
 * Returns the refusal of a commit that breaks a quarantine, if it does. `after` is the configuration
 * that the change results in. Throws ApiFailure and EffectFailed.
 */
export function* guardQuarantines(
  deps: QuarantineDeps,
  request: CommitRequest,
  change: TreeChange,
  after: Configuration,
): Task<CommitResponse | undefined> {
  const paths = changedPaths(change);
  const changesModes = paths.some(setsLabelsOrModes) || request.weakens.length > 0;
  if (!paths.some(isQuarantineRuleset) && !(changesModes && findQuarantines(after).length > 0)) {
    return undefined;
  }
  const before = yield* readHeadDocuments(deps);
  const members = yield* deps.fleet.members();
  const [then, now] = [stateOf(before, members), stateOf(after, members)];
  const isDeliberate =
    !request.keepQuarantines &&
    request.ledgerSha256.length === 0 &&
    paths.every((path) => isQuarantineRuleset(path) || isInventoryPath(path)) &&
    changesOnlyQuarantineLabels(before, after, now, change);
  const weakened = new Set(request.weakens);
  const losesMode = (id: string) =>
    weakened.has(id) || (now.unenforced.has(id) && !then.unenforced.has(id));

  const broken = [...then.quarantines.keys()].filter((id) => {
    if (now.quarantines.has(id) && losesMode(id)) return true;
    return isAltered(id, then, now) && !(isDeliberate && isWholeOrGone(id, now));
  });
  if (broken.length > 0) return refusal(broken);

  const open = [...now.quarantines.keys()].filter(
    (id) => now.labelOf(id) !== undefined && losesMode(id),
  );
  if (open.length === 0) return undefined;
  const message = `this would quarantine ${abbreviate(open)} outside enforced mode; run \`ringwall quarantine ${open[0]}\`, or set the mode to enforced first`;
  failureCounter(deps.context)("config.commit", "refused");
  return create(CommitResponseSchema, {
    result: { case: "error", value: { code: "refused", message } },
    unenforced: open,
  });
}

function stateOf(configuration: Configuration, members: readonly WorkloadSpec[]): QuarantineState {
  const quarantines = new Map(findQuarantines(configuration).map((each) => [each.workload, each]));
  const { own } = indexInventory(configuration);
  const quarantined = members.filter(({ id }) => quarantines.has(id));
  const unenforced = effectiveWorkloads(configuration, quarantined, members)
    .filter(({ mode }) => mode !== "enforced")
    .map(({ workload }) => workload.id);
  return {
    quarantines,
    labelOf: (id) => own.get(id)?.labels?.[QUARANTINE_LABEL],
    unenforced: new Set(unenforced),
  };
}

function isAltered(id: string, then: QuarantineState, now: QuarantineState): boolean {
  const label = then.labelOf(id);
  if (label !== undefined && label !== now.labelOf(id)) return true;
  const kept = new Set(now.quarantines.get(id)?.rulesets.map((each) => JSON.stringify(each)));
  const former = then.quarantines.get(id)?.rulesets ?? [];
  return !former.every((ruleset) => kept.has(JSON.stringify(ruleset)));
}

function isWholeOrGone(id: string, { quarantines, labelOf }: QuarantineState): boolean {
  const key = quarantineKey(id);
  // Rulesets whose label is gone are listed under their key.
  const quarantine = quarantines.get(id) ?? quarantines.get(key);
  if (quarantine === undefined) return labelOf(id) === undefined;
  return labelOf(id) === key && hasStandardRulesets(quarantine);
}

function changesOnlyQuarantineLabels(
  before: Configuration,
  after: Configuration,
  { quarantines }: QuarantineState,
  { deletes }: TreeChange,
): boolean {
  const deleted = new Set(deletes);
  const byName = ({ inventory }: Configuration) =>
    new Map(inventory.map((unit) => [unit.name, unit]));
  const [then, now] = [byName(before), byName(after)];
  return [...new Set([...then.keys(), ...now.keys()])].every((name) => {
    // Deleting a unit that has only quarantine labels may uncover a copy that was applied during the quarantine.
    const key = keyOf(Layer.ENVIRONMENT, pathOf({ kind: "Inventory", spec: { name } }));
    if (deleted.has(key) && differOnlyInQuarantineLabels(then.get(name), undefined)) return true;
    const ignoreMode = quarantines.has(now.get(name)?.workload ?? "");
    return differOnlyInQuarantineLabels(then.get(name), now.get(name), { ignoreMode });
  });
}

function refusal(quarantines: string[]): CommitResponse {
  const message = `this would lift or change the quarantine of ${abbreviate(quarantines)}; to lift it, run \`ringwall quarantine ${quarantines[0]} --release\``;
  return create(CommitResponseSchema, {
    result: { case: "error", value: { code: "refused", message } },
    quarantines,
  });
}
