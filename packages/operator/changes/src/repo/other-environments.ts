import { DeclaredError, type Target } from "@ringwall/declared";
import { readRepoTarget } from "@ringwall/declared/fs";
import { listTargets } from "./missing-target.ts";

/** Returns the other environments that use a target's base. One with an invalid target counts. */
export async function findOtherEnvironments(root: string, target: Target): Promise<string[]> {
  const found: string[] = [];
  for (const name of await listTargets(root)) {
    const other = await readRepoTarget(root, name).catch((error: unknown) => {
      if (error instanceof DeclaredError) return target;
      throw error;
    });
    if (name !== target.environment && other?.gateway === target.gateway) found.push(name);
  }
  return found;
}
