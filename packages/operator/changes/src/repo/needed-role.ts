import type { Configurations } from "@ringwall/client";
import {
  type DocumentVersions,
  findOperatorOnly,
  findOutOfScope,
  readVersions,
  type TreeFile,
} from "@ringwall/policy";
import type { ChangeContext } from "../context.ts";
import type { PlanResult } from "./make-plan.ts";

/** A document of a plan that not every author may apply. */
export interface RoleProblem {
  /** The document's path, without a layer. */
  readonly path: string;
  readonly needs: "operator" | "wider-scope";
  /** Names the document and why it is restricted, such as "the admin-tier ruleset guard". */
  readonly reason: string;
  /** Whether the command's credentials lack what is needed. Absent unless they can commit. */
  readonly isMissing?: boolean;
}

/**
 * Returns the documents of a plan that need the operator role, or a wider scope than the command's.
 * The version-keeper applies the same rules. It also knows the history, so it can refuse more: what
 * a pending rollback would restore, and another author's unused service or address group.
 */
export function findRoleProblems(
  context: ChangeContext,
  planned: PlanResult,
  sides: Configurations,
): RoleProblem[] {
  const { config } = planned.reading;
  const { puts, removals } = planned.change;
  const paths = [...new Set([...puts, ...removals].map(({ path }) => path))].sort();
  if (config === undefined || paths.length === 0) return [];
  const versions = readPlanVersions(planned, sides);
  const restricted = findOperatorOnly(paths, versions).map(
    (each): RoleProblem => ({ ...each, needs: "operator" }),
  );
  const { scope, commitRole: role } = context.access();
  if (scope !== undefined) {
    const taken = new Set(restricted.map(({ path }) => path));
    const others = paths.filter((path) => !taken.has(path));
    const outside = findOutOfScope(others, { scope, versions, ownsUnused: () => true }).map(
      (each): RoleProblem => ({ ...each, needs: "wider-scope" }),
    );
    return [...restricted, ...outside].map((each) => ({ ...each, isMissing: true }));
  }
  return restricted.map((each) => ({ ...each, ...(role && { isMissing: role === "author" }) }));
}

function readPlanVersions(
  planned: PlanResult,
  { before, after }: Configurations,
): DocumentVersions {
  const { core, environment } = planned.reading.live;
  const { puts } = planned.plan;
  const overlays = new Set([
    ...environment.keys(),
    ...puts.filter(({ layer }) => layer === "environment").map(({ path }) => path),
  ]);
  const hidden = [
    ...Array.from(core, ([path, content]) => ({ path, content })),
    ...puts.filter(({ layer }) => layer === "core"),
  ]
    .filter(({ path }) => overlays.has(path))
    .map(({ path, content }): TreeFile => ({ layer: "core", path, text: content.text() ?? "" }));
  return readVersions({ before, after, files: hidden });
}
