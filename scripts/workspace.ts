// Finds the packages and services of a checkout.
import { globSync } from "node:fs";
import { basename, dirname, join } from "node:path";

/** A glob for the folders that can be a package or a service. */
export const PACKAGE_FOLDERS = "{packages/*,packages/*/*,services/*}";

/** Returns the folder of each package and service, relative to `root`. */
export function packageFolders(root: string): string[] {
  return globSync(`${PACKAGE_FOLDERS}/package.json`, { cwd: root }).map(dirname).sort();
}

/**
 * Returns the absolute path for one that starts with a package's name, such as `cli/src/main.ts`.
 * Throws if the checkout has no such package.
 */
export function packagePath(root: string, path: string): string {
  const [name] = path.split("/");
  const folder = packageFolders(root).find(
    (each) => each.startsWith("packages/") && basename(each) === name,
  );
  if (folder === undefined) throw new Error(`${root} has no package ${name}`);
  return join(root, dirname(folder), path);
}
