import { andMore, OperatorError } from "@ringwall/basics";
import {
  type Change,
  Comparison,
  type Configurations,
  type ConnectionEffect,
  closedByBoth,
  closesAnything,
  computeConnectionEffect,
  count,
  effectSections,
  mergeBeforeAfter,
  type Put,
} from "@ringwall/client";
import type { Content, LiveTrees } from "@ringwall/declared";
import { workloadSpec } from "@ringwall/policy";
import { LAYERS } from "../owners/file-keys.ts";
import { localFilesOf } from "./live-documents.ts";
import type { PlanResult } from "./make-plan.ts";
import { meaningOf } from "./moved-documents.ts";

const MAX_LISTED = 20;

type Edits = Pick<Change, "puts" | "removals">;

/** A change in Git to a base document that an overlay hides. Undefined stands for no document. */
interface HiddenEdit {
  readonly path: string;
  readonly before: Content | undefined;
  readonly after: Content | undefined;
}

/** Returns the keys of the overlays that say the same as their base. */
export function findRedundantOverlays({ core, environment }: LiveTrees): string[] {
  return [...environment]
    .filter(([path, content]) => core.has(path) && isSameRules(path, content, core.get(path)))
    .map(([path]) => `environment/${path}`);
}

function isSameRules(path: string, a: Content | undefined, b: Content | undefined): boolean {
  const meaning = meaningOf(path, a);
  return meaning !== undefined && meaning === meaningOf(path, b);
}

/**
 * Returns the refusal of a plan whose change to the base would close connections that an overlay
 * keeps open, now or once their workloads are enforced. It is refused too if that cannot be told.
 */
export async function hiddenRevocationError(
  comparison: Comparison,
  planned: PlanResult,
): Promise<OperatorError | undefined> {
  const edits = await findHiddenEdits(planned);
  if (edits.length === 0) return undefined;
  const hidden = edits.map(({ path }) => `core/${path}`);
  const { environment } = planned.repo.target;
  const refusal = (why: string, lines: readonly string[]) =>
    new OperatorError(
      "refused",
      `the overlay of ${environment} hides ${count(hidden.length, "change")}, and ${why}`,
      {
        lines: [...hidden, ...lines],
        hint: `make the same change in modes/${environment}, or remove the overlay; if ${environment} is meant to differ, apply with --override REASON`,
        data: { hidden },
      },
    );
  try {
    const kept = await findKeptOpen(comparison, planned, edits);
    if (!closesAnything(kept)) return undefined;
    const connections = effectSections(kept, MAX_LISTED).flatMap(({ lines, more }) =>
      [...lines, ...andMore(more)].map((line) => `  ${line}`),
    );
    return refusal("keeps open what the base now closes", connections);
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    return refusal("may keep open what the base now closes", [error.message]);
  }
}

/** Returns what the edits would close without the overlays, and what stays open with them. */
async function findKeptOpen(
  comparison: Comparison,
  planned: PlanResult,
  edits: readonly HiddenEdit[],
): Promise<ConnectionEffect> {
  const { operator, change } = comparison;
  const known = { putLocal: localFilesOf(planned) };
  const uncovered = async (from: Edits, side: "before" | "after") => {
    const edited = { base: change.base, ...uncover(from, edits, side) };
    return new Comparison(operator, edited, known).documents();
  };
  const formerBase = await uncovered({ puts: [], removals: [] }, "before");
  const newBase = await uncovered(change, "after");
  const workloads = (await comparison.records()).map(workloadSpec);
  const toNewBase = async ({ after: before }: Configurations): Promise<ConnectionEffect> => {
    const sides = await mergeBeforeAfter(operator, { ...newBase, before });
    return computeConnectionEffect({ ...sides, workloads });
  };
  return closedByBoth(await toNewBase(formerBase), await toNewBase(await comparison.documents()));
}

/** The live base may have drifted, so the change is measured from the last apply. */
async function findHiddenEdits({ repo, lastApply }: PlanResult): Promise<HiddenEdit[]> {
  if (lastApply === undefined) return [];
  const { core, environment } = repo.rendered.layers;
  const edits: HiddenEdit[] = [];
  for (const [path, overlay] of environment) {
    const [digest, after] = [lastApply.files.get(`core/${path}`), core.get(path)];
    if (digest === after?.sha256) continue;
    const before = digest === undefined ? undefined : await lastApply.read(digest);
    // Copying the base into a new overlay keeps it for this environment on purpose.
    const isPinned =
      !lastApply.files.has(`environment/${path}`) && isSameRules(path, overlay, before);
    if (!isPinned) edits.push({ path, before, after });
  }
  return edits;
}

/** Adds to a change what puts one side of the edits in effect. */
function uncover(change: Edits, edits: readonly HiddenEdit[], side: "before" | "after"): Edits {
  const paths = new Set(edits.map(({ path }) => path));
  const puts = edits.flatMap(({ path, [side]: content }): Put[] =>
    content === undefined ? [] : [{ layer: "core", path, bytes: content.bytes }],
  );
  return {
    puts: [...change.puts.filter(({ path }) => !paths.has(path)), ...puts],
    removals: [
      ...change.removals,
      ...edits.flatMap(({ path }) => LAYERS.map((layer) => ({ layer, path }))),
    ],
  };
}
