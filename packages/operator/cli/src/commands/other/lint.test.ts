import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { runCli } from "../../testing/index.ts";

const ruleset = (port) => `kind: Ruleset
name: web
scope: role=web
rules:
  - peers: [{ workloads: role=lb }]
    entries: [{ protocol: tcp, ports: [${port}] }]
`;
const USING_HTTP =
  "kind: Ruleset\nname: api\nscope: role=api\nrules:\n  - peers: [{ workloads: role=web }]\n    services: [http]\n";
const HTTP = "kind: Service\nname: http\nentries: [{ protocol: tcp, ports: [80] }]\n";

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "lint-"));
});
afterEach(() => rm(root, { recursive: true }));

async function write(name, text) {
  await mkdir(dirname(join(root, name)), { recursive: true });
  await writeFile(join(root, name), text);
  return join(root, name);
}

async function lint(...args) {
  const { code, stdout } = await runCli(["lint", ...args, "--json"]);
  const result = JSON.parse(stdout);
  return { code, ...(result.error ?? result) };
}

it("checks a file without a control plane, and gives the line in that file", async () => {
  expect(await lint(await write("good.yaml", ruleset(80)))).toMatchObject({
    documents: 1,
    findings: [],
  });
  const file = await write("bad.yaml", `${HTTP}---\n${ruleset(70_000)}`);
  expect(await lint(file)).toMatchObject({
    exitCode: 3,
    findings: [{ file, line: 10, warning: false }],
  });
});

it("only warns of a Service that the files lack", async () => {
  const file = await write("rules/api.yaml", USING_HTTP);
  expect(await lint(file)).toMatchObject({
    code: 0,
    findings: [{ rule: "service-unknown", warning: true }],
  });
  await write("rules/http.yaml", HTTP);
  expect(await lint(dirname(file))).toMatchObject({ code: 0, documents: 2, findings: [] });
});

it("refuses a missing file, an empty folder, and a name that two files use", async () => {
  expect((await runCli(["lint", join(root, "missing.yaml")])).code).toBe(2);
  expect((await runCli(["lint", root])).code).toBe(2);
  expect((await runCli(["lint"])).code).toBe(2);
  const files = [await write("a.yaml", HTTP), await write("b.yaml", HTTP)];
  expect(await lint(...files)).toMatchObject({
    exitCode: 3,
    findings: [{ rule: "duplicate-name" }],
  });
});

it("checks every target of a repo, unless --env selects one", async () => {
  await runCli(["init", root, "--env", "lab", "--gateway", "site"]);
  expect(await lint("repo", root)).toMatchObject({ code: 0, environments: ["lab"] });
  await write(
    "targets/prod.yaml",
    (await readFile(join(root, "targets/lab.yaml"), "utf8")).replaceAll("lab", "prod"),
  );
  expect(await lint(root)).toMatchObject({ code: 0, environments: ["lab", "prod"] });
  const file = await write("gateways/site/modes/prod/resources/rulesets/web.yaml", ruleset(70_000));
  expect(await lint("repo", root)).toMatchObject({
    exitCode: 3,
    findings: expect.arrayContaining([expect.objectContaining({ file })]),
  });
  expect(await lint("repo", root, "--env", "lab")).toMatchObject({ code: 0 });
});
