import { lstat, mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { IGNITION, RINGWALL } from "../profile/profiles.ts";
import { EMPTY_TREE } from "../tree/tree.ts";
import { hasDeclaredFiles, readRepo, writeRepo } from "./repo.ts";
import { findUnusedOverlays } from "./unused-overlays.ts";

const TARGET = {
  gateway: "main",
  environment: "prod",
  os: "linux",
  nodes: [],
  excludeTagProviders: [],
} as const;
const UNIT = "resources/policy/ruleset/db";
const NAMES = [".ruleset.yaml.swp", "ruleset.yaml~", "ruleset.yaml.orig", "#ruleset.yaml#"].concat([
  "._ruleset.yaml",
  ".DS_Store",
  "README.md",
  "ruleset.md",
  "OWNERS",
]);
const FOLDERS = [".", "modes", "resources", "resources/policy/ruleset", UNIT, `modes/prod/${UNIT}`];
const IGNORED = FOLDERS.flatMap((folder) => NAMES.map((name) => join(folder, name)));

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "ignored-"));
});
afterEach(() => rm(root, { recursive: true }));

const at = (path: string) => join(root, "gateways/main", path);
const read = async (profile = RINGWALL) => [
  ...(await readRepo(root, TARGET, undefined, profile)).tree.keys(),
];

async function write(paths: readonly string[], text = "x"): Promise<void> {
  for (const path of paths) {
    await mkdir(dirname(at(path)), { recursive: true });
    await writeFile(at(path), text);
  }
}

it("files that cannot be documents are not read, counted or deleted", async () => {
  await write(IGNORED);
  await symlink("ann@laptop.42", at(`${UNIT}/.#ruleset.yaml`));
  await symlink("README.md", at(`${UNIT}/NOTES`));
  expect(await hasDeclaredFiles(root, "main", "prod", RINGWALL)).toBe(false);
  await write([`${UNIT}/ruleset.yaml`]);
  expect(await hasDeclaredFiles(root, "main", "prod", RINGWALL)).toBe(true);
  expect(await read()).toEqual([`${UNIT}/ruleset.yaml`]);
  expect(await findUnusedOverlays(root, "main")).toEqual(["prod"]);
  await writeRepo(root, { ...TARGET, profile: RINGWALL, tree: EMPTY_TREE });
  expect(await read()).toEqual([]);
  for (const path of [...IGNORED, `${UNIT}/.#ruleset.yaml`, `${UNIT}/NOTES`]) await lstat(at(path));
});

it.each([
  "resources/policy/ruleset/db.yaml",
  `${UNIT}/other.JSON`,
  `${UNIT}/.ruleset.yaml`,
  `${UNIT}/ruleset`,
  `${UNIT}/ruleset.yam`,
  `${UNIT}/Ruleset.yaml.txt`,
  "resources/policy/signing-key/a/key.pem",
])("%s is read, so that validation can refuse it", async (path) => {
  await write([path]);
  expect(await read()).toEqual([path]);
});

it.each([".", "missing"])("a link to the folder %s is refused", async (target) => {
  await write([`${UNIT}/ruleset.yaml`]);
  await symlink(target, at("resources/policy/ruleset/shared"));
  await expect(read()).rejects.toThrow("symbolic link");
});

it("types that are not documents keep their files", async () => {
  const manifest = "schema_version: 1\ntypes: []\ntype_rules: {a/b: {class: named-no-uuid}}\n";
  await write(["manifest.yaml"], manifest);
  await write(["resources/a/b/c/README.md", "resources/a/b/c/.DS_Store"]);
  expect(await read()).toEqual(["manifest.yaml", "resources/a/b/c/README.md"]);
  expect(await read(IGNITION)).toHaveLength(3);
});
