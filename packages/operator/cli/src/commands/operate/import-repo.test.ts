import { appendFile, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { readDocument } from "@ringwall/policy";
import { afterEach, beforeEach, expect, it } from "vitest";
import { runCli } from "../../testing/index.ts";

const WEB = "resources/policy/inventory/web-1/inventory.yaml";

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "import-repo-"));
  await runCli(["init", root, "--gateway", "main"]);
  await runCli(["init", root, "--env", "lab"]);
});
afterEach(() => rm(root, { recursive: true }));

const at = (path: string) => join(root, "gateways/main", path);
const list = async () => (await readdir(at(""), { recursive: true })).sort();
const specOf = async (path: string) =>
  readDocument(await readFile(at(path), "utf8"), "").document?.spec;

async function write(path: string, text: string): Promise<void> {
  await mkdir(dirname(at(path)), { recursive: true });
  await writeFile(at(path), text);
}

async function importCsv(text: string, ...options: readonly string[]) {
  const file = join(root, "hosts.csv");
  await writeFile(file, text);
  return runCli(["import", "csv", file, "--repo", root, "--env", "prod", ...options]);
}

it("imported hosts belong to one environment, and a second import changes nothing", async () => {
  const csv = "host,role\nweb-1,web\ndb-1,db\nTotal,2\n";
  expect((await importCsv(csv)).stdout).toContain("2 added, 0 changed, 0 the same");
  expect((await importCsv(csv)).stdout).toContain("0 added, 0 changed, 2 the same");
  const { stdout } = await runCli(["lint", "repo", root]);
  expect(stdout).toContain("lab: 2 documents: no problems found\nprod: 4 documents: no problems");
});

it("an import changes a file only with --replace, and keeps its mode and quarantine", async () => {
  const file = `modes/prod/${WEB}`;
  await importCsv("host,role,rack\nweb-1,web,a\n");
  await appendFile(at(file), "  ringwall/forensics: a\nmode: enforced # since May\n");
  const before = await list();
  const csv = "host,role\nweb-1,api\ndb-1,db\n";
  expect(await importCsv(csv)).toMatchObject({
    code: 6,
    stderr: expect.stringContaining("--replace"),
  });
  expect(await list()).toEqual(before);
  expect((await importCsv(csv, "--replace")).stdout).toContain("1 added, 1 changed");
  expect(await specOf(file)).toEqual({
    name: "web-1",
    workload: "web-1",
    labels: { role: "api", "ringwall/forensics": "a" },
    mode: "enforced",
  });
  expect(await readFile(at(file), "utf8")).toContain("# since May");
});

it("an import never hides a document of the base", async () => {
  await write(WEB, "kind: Inventory\nname: web-1\nworkload: web-1\nlabels: {role: web}\n");
  const before = await list();
  expect((await importCsv("host,role\nweb-1,web\n")).stdout).toContain("1 the same");
  const refused = await importCsv("host,role\nweb-1,api\n", "--replace");
  expect(refused).toMatchObject({ code: 6, stderr: expect.stringContaining(at(WEB)) });
  expect(await list()).toEqual(before);
});

it("a host gets another document name if a selector's document has its own", async () => {
  await write(WEB, "kind: Inventory\nname: web-1\nselector: role=web\nmode: enforced\n");
  await importCsv("host,role\nweb-1,web\n");
  const file = `modes/prod/${WEB.replace("web-1", "workload-web-1")}`;
  expect(await specOf(file)).toMatchObject({ workload: "web-1" });
});

it.each([
  ["types: [policy/ruleset, tests/connection-tests]", 6],
  [
    "types: [policy/ruleset, tests/connection-tests, policy/inventory]\nleave_out: [policy/inventory/web-1]",
    3,
  ],
])("an import writes nothing that the manifest excludes: %j", async (text, code) => {
  await write("manifest.yaml", `schema_version: 1\n${text}\n`);
  const before = await list();
  expect(await importCsv("host,role\nweb-1,web\n")).toMatchObject({ code });
  expect(await list()).toEqual(before);
});

it.each([["--apply"], ["--gateway", "other"], ["--env", "test"], ["--env", ""]])(
  "an import into a repo refuses %s %s",
  async (...options) => expect((await importCsv("host\nweb-1\n", ...options)).code).toBe(2),
);

it("translated network policies make a valid repo, but pods cannot go there", async () => {
  const file = join(root, "policies.json");
  const metadata = { name: "web", namespace: "shop" };
  await writeFile(
    file,
    JSON.stringify({ kind: "NetworkPolicy", metadata, spec: { ingress: [{}] } }),
  );
  const command = ["import", "kubernetes", "-f", file, "--repo", root, "--env", "prod", "--json"];
  expect((await runCli(command)).code).toBe(2);
  const { rulesets, written } = JSON.parse((await runCli([...command, "--policies"])).stdout);
  expect(rulesets).not.toEqual([]);
  expect(written.added).toHaveLength(rulesets.length);
  expect((await runCli(["lint", "repo", root])).code).toBe(0);
});
