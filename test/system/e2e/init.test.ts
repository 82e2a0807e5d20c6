import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { splitShellWords } from "../../../packages/base/text-formats/src/shell-words.ts";
import { shellEnvironment } from "../../support/cli/shell-command.ts";
import { commandBlocks } from "../../support/docs/commands.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";

it("the commands that init prints work on an empty control plane, and pull changes nothing", async () => {
  await using plane = await ControlPlane.start();
  const repo = join(plane.directory, "my policy");
  const output = (await plane.must(["init", repo])).replaceAll("\\\n", "");
  const [plan = [], apply = [], test = []] = [...output.matchAll(/ringwall\S* (\w+ --.*)/g)].map(
    ([, line = ""]) => splitShellWords(line).words,
  );
  expect(await plane.must(plan)).toContain("ruleset example");
  await plane.must(apply);

  const hosts = "id,address,role\nweb-1,10.0.0.1,web\napi-1,10.0.0.2,api\n";
  await plane.must(["import", "csv", "-", "--apply"], hosts);
  expect(await plane.must(test)).toContain("1 test: all passed");

  const ruleset = join(
    repo,
    "gateways/my-policy/resources/policy/ruleset/example-my-policy/ruleset.yaml",
  );
  const before = await readFile(ruleset, "utf8");
  await plane.must(["pull", "--repo", repo, "--env", "prod", "--yes"]);
  expect(await readFile(ruleset, "utf8")).toBe(before);
  await plane.must([...plan, "--check"]);
}, 180_000);

it("the commands of docs/policies/files.md start a repo as written", async () => {
  await using plane = await ControlPlane.start();
  const { text } = commandBlocks().find(({ name }) => name === "files=init");
  const options = { cwd: plane.directory, env: await shellEnvironment(plane) };
  await promisify(execFile)("bash", ["-ec", text], options);
  expect(await plane.must(["get", "rulesets"])).toContain("example");
}, 180_000);
