import {
  type Change,
  conflictError,
  count,
  effectivePuts,
  environmentFor,
  type FlowImpact,
  type LiveTree,
  modeLines,
  type NamedDocuments,
  type Operator,
  type Put,
  type Removal,
  submit,
} from "@ringwall/client";
import { connectionLines, connectionsJson } from "../../output/connections.ts";
import { flowVerdictJson, verdictLines } from "../../output/observed-flows.ts";
import { openConnectionLines } from "../../output/open-connections.ts";
import type { Session } from "../../session.ts";
import {
  type CommitOptions,
  type CommitResult,
  commitJson,
  commitText,
  confirmLines,
  convergedLines,
  namedDocuments,
  requireAccepted,
  showWarnings,
  toChangeOptions,
  waitIfRequested,
} from "../shared/commit-result.ts";
import {
  openConnectionNotice,
  previewConnectionChanges,
  previewDeniedFlows,
} from "../shared/preview-connections.ts";

/** Options of commands that edit the live tree directly, such as `label` and `mode`. */
export interface EditOptions extends CommitOptions {
  readonly message?: string;
  readonly dryRun?: boolean;
  readonly wait?: number | true;
  /** Window of observed flows in milliseconds; default seven days. */
  readonly since?: number;
}

/** The files that an edit writes, and the tree that it was based on. */
export interface Edit {
  readonly tree: LiveTree;
  readonly puts: readonly Put[];
  readonly removals?: readonly Removal[];
  /** True if the edit may lift or alter quarantines. */
  readonly editsQuarantines?: boolean;
  /** Callback that can veto the edit's effect on modes. See Change. */
  readonly checkModes?: Change["checkModes"];
  /** Hosts that the author explicitly takes out of enforced mode. */
  readonly weakened?: readonly string[];
  /** True if the edit could block traffic, so it should be checked against observed flows. */
  readonly asksSeen?: boolean;
}

/** An edit that was committed. */
export interface EditResult<Made extends Edit = Edit> extends CommitResult, Pick<Edit, "weakened"> {
  /** The edit of the attempt that was accepted. */
  readonly edit: Made;
  /** The files that changed. */
  readonly puts: readonly Put[];
  readonly removals: readonly Removal[];
  /** Observed flows that the edit denies. Undefined if not requested or unavailable. */
  readonly seen: FlowImpact | undefined;
}

const ATTEMPTS = 5;

/**
 * Runs a read-modify-write on the live tree with optimistic concurrency. On a conflict, `edit` runs
 * again on the new tree. That is safe because an edit sets values rather than replacing whole files
 * with stale copies.
 */
export async function commitEdit<Made extends Edit>(
  session: Session,
  options: EditOptions & { readonly message: string },
  edit: (operator: Operator) => Promise<Made>,
): Promise<EditResult<Made>> {
  const operator = await session.operator();
  for (let attempt = 1; ; attempt += 1) {
    const edited = await edit(operator);
    const { tree, puts, removals = [], checkModes, weakened = [], asksSeen = false } = edited;
    const changed = effectivePuts(tree, puts);
    const change: Change = {
      base: tree,
      puts: changed,
      removals,
      message: options.message,
      environment: await environmentFor(operator, tree, session.globals.environment),
      dryRun: options.dryRun === true,
      ...toChangeOptions(options),
      editsQuarantines: edited.editsQuarantines === true,
      ...(checkModes && { checkModes }),
    };
    // Check before committing: afterwards, no flow would count as newly denied.
    const seen =
      asksSeen && changed.length > 0
        ? await previewDeniedFlows(session, change, weakened, options.since)
        : undefined;
    const outcome = await submit(operator, change);
    if (outcome.kind !== "conflict") {
      const accepted = requireAccepted(outcome, () => undefined);
      return { ...accepted, edit: edited, puts: changed, removals, weakened, seen };
    }
    if (attempt === ATTEMPTS) throw conflictError(outcome.head);
  }
}

/** Returns the documents of an edit, whether or not it has changed them. */
export function editedDocuments({ edit }: EditResult): NamedDocuments {
  return namedDocuments(edit.tree, [...edit.puts, ...(edit.removals ?? [])]);
}

/** Prints the result of an edit, after waiting for convergence if `--wait` was given. */
export async function reportEdit(
  session: Session,
  edited: EditResult,
  options: EditOptions,
  done: () => string,
  data: Readonly<Record<string, unknown>> = {},
): Promise<void> {
  const { commit, warnings, puts, modes, weakened, seen } = edited;
  showWarnings(session, warnings);
  const dryRun = options.dryRun === true;
  const waited = dryRun
    ? undefined
    : await waitIfRequested(session, commit, options.wait, editedDocuments(edited));
  const flows = dryRun
    ? await previewConnectionChanges(session, { puts, removals: [] }, weakened)
    : undefined;
  const notice = dryRun ? [] : await openConnectionNotice(session, edited.edit.tree.head, commit);
  const document = {
    dryRun,
    commit: dryRun ? null : commitJson(commit),
    changed: puts.map(({ layer, path }) => `${layer}/${path}`),
    ...data,
    modes,
    warnings,
    ...(seen === undefined ? {} : { seen: flowVerdictJson(seen) }),
    ...(flows === undefined ? {} : { connections: connectionsJson(flows) }),
    ...(waited === undefined ? {} : { converged: waited }),
  };
  const verdict = seen === undefined ? [] : verdictLines(seen, session.out.paint);
  session.out.result(document, () => {
    if (dryRun) {
      return [
        `would have ${done()}: ${count(puts.length, "document")} to write`,
        ...modeLines(modes),
        ...(flows === undefined ? [] : connectionLines(flows, session.out.paint, {}, seen)),
        ...openConnectionLines(flows),
        ...verdict,
      ];
    }
    if (puts.length === 0 && modes.weakened.length === 0) {
      return [
        `nothing changed: already set as of ${commitText(commit)}`,
        ...convergedLines(waited),
      ];
    }
    return [
      `${done()}: ${commitText(commit)}`,
      ...modeLines(modes),
      ...verdict,
      ...confirmLines(commit),
      ...notice,
      ...convergedLines(waited),
    ];
  });
}
