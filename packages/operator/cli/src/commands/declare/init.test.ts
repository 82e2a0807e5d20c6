import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { runCli } from "../../testing/index.ts";

const PUBLISHED_SCHEMA = new URL("../../../../../../docs/reference/schema.json", import.meta.url);

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "init-"));
});
afterEach(() => rm(root, { recursive: true }));

const ringwall = (...args: readonly string[]) => runCli(args);

it("init writes a valid repo beside other files, with hints that lead to the schema", async () => {
  await writeFile(join(root, "README.md"), "mine");
  const { output } = await ringwall("init", root, "--env", "lab", "--gateway", "site", "--json");
  const files: string[] = JSON.parse(output).files;
  const documents = files.filter((path) => path.startsWith("gateways/site/resources/"));
  expect(documents).toHaveLength(2);
  for (const path of documents) {
    const text = await readFile(join(root, path), "utf8");
    const [, hint = ""] = /^# yaml-language-server: \$schema=(.*)/.exec(text) ?? [];
    const schema = await readFile(join(root, dirname(path), hint), "utf8");
    expect(JSON.parse(schema)).toEqual(JSON.parse(await readFile(PUBLISHED_SCHEMA, "utf8")));
  }
  expect(await ringwall("lint", "repo", root, "--env", "lab")).toMatchObject({ code: 0 });
  expect(await readFile(join(root, "README.md"), "utf8")).toBe("mine");
});

it("init keeps its output within 80 columns, unless the path alone is longer", async () => {
  const repo = join(root, "a-folder-with-a-long-name", "policy");
  const lines = (await ringwall("init", repo)).output.split("\n");
  expect(lines).toContain(`    --repo ${repo}`);
  expect(lines.filter((line) => line.length > 80 && line !== `    --repo ${repo}`)).toEqual([]);
});

it.each([
  ["shop-policy", "shop-policy"],
  [".Team shop!", "Team-shop"],
  ["...", "main"],
])("init names a repo in the folder %j %s", async (folder, gateway) => {
  const { output } = await ringwall("init", `${join(root, folder)}/.`, "--json");
  expect(JSON.parse(output)).toMatchObject({ gateway });
  expect((await ringwall("lint", "repo", join(root, folder))).code).toBe(0);
});

it.each([
  ["ringwall.schema.json", (path: string) => writeFile(path, "mine")],
  ["targets", (path: string) => symlink("missing", path)],
  ["gateways", (path: string) => mkdir(path)],
])("init writes nothing if %s exists", async (name, create) => {
  await create(join(root, name));
  expect(await ringwall("init", root)).toMatchObject({
    code: 2,
    output: expect.stringContaining(name),
  });
  expect(await readdir(root, { recursive: true })).toEqual([name]);
});

it.each([
  ["a path as the gateway", "--gateway", "../up"],
  ["a path as the environment", "--env", "a/b"],
  ["a name that the file system refuses", "--gateway", "x".repeat(300)],
])("init leaves nothing behind for %s", async (_, ...args) => {
  expect((await ringwall("init", root, ...args)).code).toBe(2);
  expect(await readdir(root)).toEqual([]);
});

it("init adds an environment to a repo's only gateway, and changes no other file", async () => {
  await ringwall("init", root, "--gateway", "Search_2.");
  const { output } = await ringwall("init", root, "--env", "lab", "--json");
  expect(JSON.parse(output).files).toEqual([
    "gateways/Search_2./modes/lab/resources/.gitkeep",
    "targets/lab.yaml",
  ]);
  expect((await ringwall("lint", "repo", root)).output).toMatch(
    /^lab: 2 documents: no problems found\nprod: 2 documents/,
  );
});

it("init adds no environment that exists, was not named, or has no clear gateway", async () => {
  await ringwall("init", root, "--env", "lab");
  await ringwall("init", root, "--env", "test", "--gateway", "other");
  expect((await ringwall("lint", "repo", root)).code).toBe(0);
  const before = await readdir(root, { recursive: true });
  for (const args of [
    ["--gateway", "main"],
    ["--env", "lab", "--gateway", "main"],
    ["--env", "prod"],
  ]) {
    expect((await ringwall("init", root, ...args)).code).toBe(2);
  }
  expect((await ringwall("init", root, "--env", "prod", "--gateway", "x".repeat(300))).code).toBe(
    2,
  );
  expect(await readdir(root, { recursive: true })).toEqual(before);
});

it("the examples of two teams have different names", async () => {
  const rulesetsOf = async (team: string) => {
    await ringwall("init", join(root, team), "--gateway", team);
    return readdir(join(root, team, "gateways", team, "resources/policy/ruleset"));
  };
  expect([await rulesetsOf("shop"), await rulesetsOf("search")]).toEqual([
    ["example-shop"],
    ["example-search"],
  ]);
});
