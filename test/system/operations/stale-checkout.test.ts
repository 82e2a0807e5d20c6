import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { createTestPerson } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";

const run = promisify(execFile);

let plane: ControlPlane;
let directory = "";

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-stale-"));
  plane = await ControlPlane.start({ workloads: ["web-1"] });
  await plane.must(["workload", "admit", "web-1", "role=web"]);
  await plane.must(
    ["apply", "-f", "-"],
    [group("one"), group("two"), group("three")].join("---\n"),
  );
  const at = ["--repo", join(directory, "origin"), "--gateway", "site", "--env", "prod"];
  await plane.must(["pull", ...at]);
  await git("origin", "init", "-q", "-b", "main");
  await commit("origin", "what is live");
  await clone("anna");
  await clone("ben");
}, 240_000);

afterAll(async () => {
  await plane?.[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true });
}, 60_000);

function group(name: string, net = "10.1.0.0/16"): string {
  return `kind: AddressGroup\nname: ${name}\ncidrs: [${net}]\n`;
}

async function git(who: string, ...args: string[]): Promise<string> {
  const identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
  return (await run("git", ["-C", join(directory, who), ...identity, ...args])).stdout;
}

async function clone(who: string, ...options: string[]): Promise<void> {
  const origin = `file://${join(directory, "origin")}`;
  await run("git", ["clone", "-q", ...options, origin, join(directory, who)]);
}

const fileOf = (who: string, name: string) =>
  join(directory, who, "gateways/site/resources/policy/address-group", name, "address-group.yaml");

async function edit(who: string, name: string, net: string): Promise<void> {
  const text = await readFile(fileOf(who, name), "utf8");
  await writeFile(fileOf(who, name), text.replace(/10\.\d+\.0\.0/, net));
}

async function commit(who: string, message: string): Promise<void> {
  await git(who, "add", "-A");
  await git(who, "commit", "-qm", message);
}

/** Returns the CLI options to act as `who`, with the author role. */
const as = async (who: string) => [
  "--context",
  await createTestPerson(plane.nats.url, who, "author"),
];

const apply = async (who: string, ...more: string[]) =>
  plane.ringwall([
    ...(await as(who)),
    "apply",
    "--repo",
    join(directory, who),
    "--env",
    "prod",
    "--json",
    ...more,
  ]);

async function head(): Promise<number> {
  return JSON.parse(await plane.must(["history", "--json"])).commits[0].sequence;
}

describe("a stale checkout", () => {
  it("cannot undo a colleague's commit without --undo, and the error names that commit", {
    tags: "core",
  }, async () => {
    await edit("anna", "one", "10.2.0.0");
    await commit("anna", "wider");
    expect(await apply("anna", "-m", "wider")).toMatchObject({ code: 0 });
    const undone = await head();
    const revision = (await git("anna", "rev-parse", "HEAD")).trim();
    expect(await plane.must(["history"])).toContain(`wider (Git ${revision.slice(0, 12)})`);
    expect(await plane.must(["show", `${undone}`])).toContain(`\ngit     ${revision}\n`);
    expect(JSON.parse(await plane.must(["history", "--json"])).commits[0].revision).toBe(revision);
    const { code, stdout } = await apply("ben");
    expect(code).toBe(6);
    expect(JSON.parse(stdout).error.undone).toMatchObject([
      {
        sequence: undone,
        author: "anna",
        message: "wider",
        files: [expect.stringContaining("one")],
      },
    ]);
    const plan = ["plan", "--repo", join(directory, "ben"), "--env", "prod"];
    expect(await plane.ringwall(plan)).toMatchObject({
      code: 6,
      stderr: expect.stringContaining(`this undoes commit ${undone} by anna "wider"`),
    });
    expect(await head()).toBe(undone);
    expect(await apply("ben", "--undo", `${undone}`)).toMatchObject({ code: 0 });
    // Anna's checkout contains the git commit that Ben applied.
    expect(await apply("anna")).toMatchObject({ code: 0 });
  });

  it("may change files that the colleague did not touch", async () => {
    await edit("ben", "two", "10.3.0.0");
    await commit("ben", "two");
    const file = fileOf("ben", "two");
    const args = [...(await as("ben")), "apply", "-f", file];
    expect(await plane.ringwall(args)).toMatchObject({ code: 0 });
  });

  it("cannot undo a live change made since its last apply", async () => {
    await clone("carl");
    await git("anna", "push", "-q", "origin", "HEAD:trunk");
    await git("carl", "pull", "-q", "origin", "trunk");
    await edit("carl", "three", "10.4.0.0");
    await commit("carl", "three");
    const file = fileOf("carl", "three");
    expect(await plane.ringwall(["apply", "-f", file])).toMatchObject({ code: 0 });
    await plane.must(
      [...(await as("dora")), "apply", "-f", "-", "-m", "at night"],
      group("three", "10.9.0.0/16"),
    );
    const outcome = await plane.ringwall(["apply", "-f", file]);
    expect(outcome).toMatchObject({
      code: 6,
      stderr: expect.stringMatching(/undoes commit \d+ by dora "at night"/),
    });
  });

  it("is accepted once the applied change was squash-merged into it", async () => {
    await git("origin", "reset", "-q", "--hard", "main");
    await edit("origin", "one", "10.2.0.0");
    await commit("origin", "squashed");
    await edit("origin", "one", "10.5.0.0");
    await commit("origin", "wider still");
    const args = ["apply", "-f", fileOf("origin", "one")];
    expect(await plane.ringwall(args)).toMatchObject({ code: 0 });
  });

  it("is told how to fetch the history that a shallow clone lacks", async () => {
    await git("origin", "commit", "-q", "--allow-empty", "-m", "docs");
    await clone("ci", "--depth", "1");
    await edit("ci", "two", "10.6.0.0");
    const outcome = await plane.ringwall(["apply", "-f", fileOf("ci", "two")]);
    expect(outcome).toMatchObject({ code: 6, stderr: expect.stringContaining("--unshallow") });
  });
});
