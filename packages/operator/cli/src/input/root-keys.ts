import { existsSync } from "node:fs";
import { join } from "node:path";
import { OperatorError } from "@ringwall/basics";
import { findDefaultKeys } from "@ringwall/installation";
import { isKeysDirectory, type Root, readRoot } from "@ringwall/keys";

/** Returns those that exist of ./keys and the keys directory of `ringwall server init`, in that order. */
export function defaultKeysDirectories(): string[] {
  const installed = findDefaultKeys();
  return [...(existsSync("keys") ? ["keys"] : []), ...(installed === undefined ? [] : [installed])];
}

/** Reads the root keys of a keys directory. Throws OperatorError `usage` that says how to provide them. */
export async function requireRoot(directory: string): Promise<Root> {
  const root = await readRoot(directory);
  if (root !== undefined) return root;
  if (!isKeysDirectory(directory)) throw notKeysDirectory(directory);
  const folder = join(directory, "root");
  throw new OperatorError("usage", `the root keys are offline: ${folder} is missing`, {
    lines: ["This command signs with the root keys. An admin context cannot sign."],
    hint: "copy or link `root` back, run the command again, then take `root` offline",
  });
}

/** Returns the error for a directory that holds no installation's keys. */
export function notKeysDirectory(directory: string): OperatorError {
  return new OperatorError("usage", `${directory} is not a keys directory`, {
    hint: "name the keys directory that `ringwall server init` or `keys init` wrote",
  });
}
