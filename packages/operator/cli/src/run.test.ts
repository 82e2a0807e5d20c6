import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { OperatorError } from "@ringwall/basics";
import { describe, expect, it, onTestFinished } from "vitest";
import { runCli } from "./testing/index.ts";

const UNREACHABLE = new OperatorError("transport", "not reachable", { hint: "start it" });

const ringwall = (argv: readonly string[]) =>
  runCli(argv, { connect: () => Promise.reject(UNREACHABLE) });

describe("ringwall", () => {
  it("shows help with code 0 and lists every command", async () => {
    const { code, stdout } = await ringwall(["help", "--all"]);
    expect(code).toBe(0);
    for (const name of ["dev", "apply", "get", "label", "mode", "explain", "history", "watch"]) {
      expect(stdout).toContain(`\n  ${name}`);
    }
  });

  it("prints the same version for --version and `version`", async () => {
    const outcome = await ringwall(["--version"]);
    expect(outcome.stdout).toMatch(/^ringwall \d+\.\d+\.\d+/);
    expect(outcome).toEqual(await ringwall(["version"]));
  });

  it("shows help for a nested subcommand", async () => {
    const { code, stdout } = await ringwall(["help", "workload", "admit"]);
    expect(stdout).toContain("Usage: ringwall workload admit");
    expect(code).toBe(0);
  });

  it.each([
    [["nonsense"], "unknown command"],
    [["get", "nonsense"], "add --help for usage"],
    [["get", "worklods"], "Did you mean workloads?"],
    [["apply"], "ringwall apply rules.yaml"],
    [["mode", "a=b", "strict"], "Allowed choices"],
    [["explain", "a", "b", "80/http"], "5432/tcp"],
    [
      ["explain", "route", "a", "shop/b", "--expect-verdict", "allowed"],
      "--expect-verdict applies only to connections",
    ],
    [["mode", "a=", "enforced"], "selector"],
    [["topology", "diff", "--replicas", "2"], "1, 3 or 5"],
    [["dev", "--port", "70000"], "port"],
    [["history", "--limit", "0"], "1 or more"],
    [["matrix", "--group-by", "app,env"], "one label key"],
    [["operator", "add", "eve", "--expires", "0d"], "Write a time"],
    [["audit", "-n", "0"], "1 or more"],
    [
      ["pull", "--repo", "/nowhere", "--gateway", "../x", "--env", "prod"],
      "not a valid folder name",
    ],
  ])("exits with code 2 and a hint for %j", async (argv, hint) => {
    const { code, stdout, stderr } = await ringwall(argv);
    expect(code).toBe(2);
    expect(stdout).toBe("");
    expect(stderr).toContain(hint);
  });

  it("refuses to lint deeply nested annotations, with code 3", async () => {
    const folder = await mkdtemp(join(tmpdir(), "ringwall-lint-"));
    onTestFinished(() => rm(folder, { recursive: true }));
    const file = join(folder, "deep.yaml");
    await writeFile(file, "[".repeat(100_000));
    const { code, stderr } = await ringwall(["lint", "annotations", file]);
    expect(code).toBe(3);
    expect(stderr.replace(/\s+/g, " ")).toContain("nested deeper than 128 levels");
  });

  it("reports all invalid labels with code 3, before it connects", async () => {
    const { code, stderr } = await ringwall(["label", "web-1", "role=", "_x=y", "plain"]);
    expect(code).toBe(3);
    expect(stderr).toContain('"" is not a valid value for role');
    expect(stderr).toContain('"_x" is not a valid label key');
    expect(stderr).toContain('"plain": write key=value');
  });

  it("exits with code 4 and a short error when the control plane is unreachable", async () => {
    expect(await ringwall(["get", "workloads"])).toMatchObject({
      code: 4,
      stdout: "",
      stderr: "error: not reachable\n→ start it\n",
    });
    const { code, stdout } = await ringwall(["history", "--json"]);
    expect(code).toBe(4);
    expect(JSON.parse(stdout)).toMatchObject({ error: { code: "transport", exitCode: 4 } });
  });

  it.each([
    ["flows", "24h"],
    ["suggest", "7d"],
  ])("shows the default time span of %s as a duration, not in milliseconds", async (name, span) => {
    expect((await ringwall([name, "--help"])).stdout).toContain(`(default: ${span})`);
  });

  it("prints usage errors as JSON with --json", async () => {
    const { code, stdout, stderr } = await ringwall(["nonsense", "--json"]);
    expect({ code, stderr }).toEqual({ code: 2, stderr: "" });
    expect(JSON.parse(stdout)).toMatchObject({ error: { code: "usage", exitCode: 2 } });
  });

  it("names a missing file", async () => {
    const { code, stderr } = await ringwall(["apply", "-f", "/nowhere/a.yaml"]);
    expect(code).toBe(2);
    expect(stderr).toContain("/nowhere/a.yaml: no such file");
  });

  it("accepts label keys that are also properties of every object", async () => {
    const { stderr } = await ringwall(["label", "web-1", "constructor=x", "toString-"]);
    expect(stderr).toContain("not reachable");
    const twice = await ringwall(["label", "web-1", "constructor=x", "constructor=y"]);
    expect(twice.stderr).toContain("constructor is given twice");
  });

  it("refuses a label removal in a join token", async () => {
    const { code, stderr } = await ringwall(["token", "create", "--id", "a", "--labels", "env-"]);
    expect(stderr).toContain("a join token cannot remove labels");
    expect(code).toBe(2);
  });
});
