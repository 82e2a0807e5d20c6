import { readdir } from "node:fs/promises";
import { systemCode } from "@ringwall/basics";
import { DeclaredError } from "../errors.ts";
import { environmentProblem } from "../manifest/target.ts";
import { DOCUMENT_EXTENSION } from "../tree/document-file.ts";
import { transportError } from "./fs-errors.ts";
import { mayBeFolder } from "./read-folder.ts";
import { readRepoTarget } from "./repo.ts";

/** Returns the names below a gateway's `modes/` that no target uses, so that nothing applies them. */
export async function findUnusedOverlays(root: string, gateway: string): Promise<string[]> {
  const folder = `${root}/gateways/${gateway}/modes`;
  const entries = await readdir(folder, { withFileTypes: true }).catch((error: unknown) => {
    if (systemCode(error) === "ENOENT" || systemCode(error) === "ENOTDIR") return [];
    throw transportError(folder, error);
  });
  const names = entries
    .filter(
      (each) => mayBeFolder(`${folder}/${each.name}`, each) || DOCUMENT_EXTENSION.test(each.name),
    )
    .map(({ name }) => name);
  const unused: string[] = [];
  for (const name of names.filter((each) => !each.startsWith(".")).sort()) {
    if (!(await mayUseGateway(root, name, gateway))) unused.push(name);
  }
  return unused;
}

async function mayUseGateway(root: string, environment: string, gateway: string): Promise<boolean> {
  if (environmentProblem(environment) !== undefined) return false;
  try {
    return (await readRepoTarget(root, environment))?.gateway === gateway;
  } catch (error) {
    // An invalid target is reported when its own environment is read.
    if (error instanceof DeclaredError) return true;
    throw error;
  }
}
