import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { installedCommandName } from "./command-name.ts";

const root = mkdtempSync(join(tmpdir(), "ringwall-name-"));
const script = join(root, "my tools", "command.cjs");
for (const folder of ["my tools", "bin", "other", "project/node_modules/.bin"]) {
  mkdirSync(join(root, folder), { recursive: true });
}
writeFileSync(script, "");
writeFileSync(join(root, "other/ringwall"), "");
symlinkSync(script, join(root, "bin/ringwall"));
symlinkSync(script, join(root, "project/node_modules/.bin/ringwall"));

it.each([
  ["a global installation", ".", ["bin"], "ringwall"],
  ["a project's dependency", "project/sub", ["project/node_modules/.bin"], "npx ringwall"],
  ["a package in npx's cache", ".", ["project/node_modules/.bin"], `'${script}'`],
  ["an installation that another one shadows", ".", ["other", "bin"], `'${script}'`],
])("hints name the command of %s", (_, cwd, folders, expected) => {
  const path = folders.map((folder) => join(root, folder)).join(":");
  expect(installedCommandName({ script, cwd: join(root, cwd), path })).toBe(expected);
});
