import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { OperatorError } from "@ringwall/basics";
import { isSidecarName } from "@ringwall/declared";

/**
 * Builds the error for a repo that has no target for `environment`. Lists the targets that exist,
 * or uses `hint` if there are none.
 */
export async function missingTargetError(
  root: string,
  environment: string,
  hint: string,
): Promise<OperatorError> {
  const declared = await listTargets(root);
  return new OperatorError("usage", `${join(root, "targets", environment)}.yaml does not exist`, {
    hint:
      declared.length === 0
        ? hint
        : `this repo is for ${declared.join(", ")}: select one with --env, or write the file`,
  });
}

/** Returns the environments for which a repo has a target file, sorted. */
export async function listTargets(root: string): Promise<string[]> {
  const all = await readdir(join(root, "targets")).catch(() => []);
  const names = all.filter((name) => !isSidecarName(name));
  return [...new Set(names.flatMap((name) => /^(.+)\.ya?ml$/.exec(name)?.[1] ?? []))].sort();
}
