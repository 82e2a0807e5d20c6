// The `prepare` script of the root package.json.
//
// After an install in a checkout, it links `ringwall` into node_modules/.bin. When npm installs
// from a git URL, it runs twice in a temporary clone: after `npm install` there, and again when npm packs
// the clone. The second run builds the npm package into dist/npm, which `files` in package.json lists.
// https://docs.npmjs.com/cli/v11/using-npm/scripts#life-cycle-scripts
import "./require-node.mjs";
import { execFileSync } from "node:child_process";
import { existsSync, lstatSync, mkdirSync, realpathSync, unlinkSync } from "node:fs";
import { dirname, isAbsolute, join } from "node:path";
import { fileURLToPath } from "node:url";
import { installDependencies } from "./dependencies.mjs";

const root = dirname(dirname(fileURLToPath(import.meta.url)));

/** npm sets this variable to the absolute path of the folder that it packs (pacote, lib/dir.js). */
function isBeingPacked() {
  const folder = process.env.npm_package_resolved ?? "";
  return isAbsolute(folder) && existsSync(folder) && realpathSync(folder) === root;
}

/**
 * With --global, npm passes that option on to its `npm install` in the clone. That replaces the folder
 * that the package is about to be unpacked into with a link to the clone, which npm then deletes.
 * Puts the empty folder back. https://github.com/npm/cli/issues/8440
 */
function undoGlobalLink() {
  const { npm_config_global_prefix: prefix, npm_config_global, npm_config_location } = process.env;
  if (npm_config_global !== "true" && npm_config_location !== "global") return;
  const target = join(prefix, process.platform === "win32" ? "" : "lib", "node_modules/ringwall");
  if (!existsSync(target) || !lstatSync(target).isSymbolicLink()) return;
  if (realpathSync(target) !== root) return;
  unlinkSync(target);
  mkdirSync(target);
}

async function buildPackage() {
  // The package managers that the build runs must work in this folder, not globally.
  delete process.env.npm_config_global;
  delete process.env.npm_config_location;
  installDependencies(root, (text) => process.stderr.write(`${text}\n`), ["--ignore-scripts"]);
  const { buildUnpacked } = await import("./release/unpacked-package.ts");
  await buildUnpacked(root, join(root, "dist", "npm"));
}

if (isBeingPacked()) {
  undoGlobalLink();
  await buildPackage();
} else if (process.env._PACOTE_NO_PREPARE_ === undefined) {
  // That variable marks the first run in a temporary clone.
  execFileSync(process.execPath, [join(root, "scripts/bootstrap.mjs"), "link"], {
    stdio: "inherit",
  });
}
