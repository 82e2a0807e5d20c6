import type { Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import type { ProposedChange } from "@ringwall/config-tree";
import {
  type Configuration,
  effectiveWorkloads,
  indexInventory,
  QUARANTINE_UNIT_HEADER,
  type Quarantine,
  quarantineEdits,
  quarantineKey,
  quarantineKeyOfPath,
} from "@ringwall/policy";
import { abbreviate } from "../abbreviate.ts";
import { changedPaths } from "../permissions.ts";
import type { QuarantineDeps } from "../quarantine/head-documents.ts";
import { TreeDraft } from "../quarantine/tree-draft.ts";

/** A valid change, and the configuration that it results in. */
export interface ValidChange {
  readonly proposed: ProposedChange;
  readonly configuration: Configuration;
}

/**
 * Adds lost quarantines to a change, as `ringwall quarantine` would write them. Leaves out those that
 * the change writes itself. Throws ApiFailure and EffectFailed.
 */
export function* repeatQuarantines(
  deps: QuarantineDeps,
  valid: ValidChange,
  lost: readonly Quarantine[],
): Task<ValidChange> {
  const { proposed, configuration } = valid;
  const written = new Set(changedPaths(proposed.change).map(quarantineKeyOfPath));
  const added = lost.filter(({ workload }) => !written.has(quarantineKey(workload)));
  if (added.length === 0) return valid;
  const ids = new Set(added.map(({ workload }) => workload));
  const fleet = yield* deps.fleet.members();
  const members = fleet.filter(({ id }) => ids.has(id));
  const modes = new Map(
    effectiveWorkloads(configuration, members, fleet).map(({ workload, mode }) => [
      workload.id,
      mode,
    ]),
  );
  // A workload that the restored registry lacks must be enforced as soon as it is registered again.
  const { own } = indexInventory(configuration);
  const isUnenforced = (id: string) => (modes.get(id) ?? own.get(id)?.mode) !== "enforced";
  const edits = quarantineEdits(configuration, { added, released: [], isUnenforced });
  const draft = new TreeDraft(deps, { change: proposed.change, left: [] });
  for (const { path, text } of edits.rulesets) yield* draft.write(path, text);
  for (const path of edits.obsolete) draft.remove(path);
  for (const [id, edit] of edits.units) {
    yield* draft.editOwnUnit(configuration, id, edit, QUARANTINE_UNIT_HEADER);
  }
  const result = yield* draft.admit();
  if (result.kind === "admitted") {
    const { change, files } = draft;
    return { proposed: { ...proposed, change, files }, configuration: result.configuration };
  }
  const first = result.findings.find(({ warning }) => warning !== true);
  const message = `the quarantine of ${abbreviate([...ids])} was lost in a restore and cannot be repeated (${first?.file}: ${first?.message}); correct that file`;
  throw new ApiFailure("refused", message);
}
