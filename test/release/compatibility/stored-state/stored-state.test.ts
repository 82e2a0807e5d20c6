import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePort } from "@ringwall/testkit";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { cleanEnvironment } from "../../../support/cli/command.ts";
import { ROOT } from "../../../support/plane/paths.ts";
import { program } from "../../../support/programs.ts";
import { listFixtures, reportState, type StateReport, unpackFixture } from "./fixture.ts";
import { startRelease } from "./release.ts";

/** The fixtures age, and by default the version-keeper trims version history after a week. */
const KEEP_HISTORY = { RINGWALL_KEEPER_TRIM_AFTER_MS: String(Number.MAX_SAFE_INTEGER) };

let stateDir: string;

beforeEach(async () => {
  stateDir = await mkdtemp(join(tmpdir(), "ringwall-stored-"));
});

afterEach(() => rm(stateDir, { recursive: true, force: true }));

function readPolicies({ workloads }: StateReport): Promise<Buffer[]> {
  return Promise.all(workloads.map(({ id }) => readFile(join(stateDir, "agents", id, "policy"))));
}

it("has a fixture for each released format", () => {
  expect(listFixtures()).toEqual(expect.arrayContaining(["format-1", "format-2"]));
});

describe.each(listFixtures())("state in %s", { timeout: 600_000 }, (fixture) => {
  it("opens with its history, versions and modes, and accepts new changes", async () => {
    const { commits, workloads } = await unpackFixture(fixture, stateDir);
    const expected = { commits, workloads };
    const policies = await readPolicies(expected);
    await using release = await startRelease(ROOT, stateDir, KEEP_HISTORY);

    expect(await reportState(release)).toMatchObject(expected);
    expect(await readPolicies(expected)).toEqual(policies);
    const migrated = release.steps.some((step) => step.startsWith("migrated"));
    expect(migrated).toBe(fixture === "format-1");

    // This commit passes through every service, so a version that was still pending would show.
    await release.read("label", "web-1", "role=web", "--wait=60");
    const after = await release.read<StateReport>("get", "workloads");
    expect(after.workloads).toMatchObject(
      workloads.map(({ id, mode, version }) => ({
        id,
        mode,
        version: id === "db-1" ? version + 1 : version,
      })),
    );
  });

  it("lets the agent enforce its stored policy without a control plane", async () => {
    await unpackFixture(fixture, stateDir);
    const directory = join(stateDir, "agents", "db-1");
    const policy = await readFile(join(directory, "policy"));
    const args = [
      program("agent"),
      "--workload",
      "db-1",
      "--state-dir",
      directory,
      "--backend",
      "file",
      "--keys",
      join(stateDir, "keys", "agents"),
      "--addresses",
      "192.0.2.21/24",
      "--nats-url",
      `nats://127.0.0.1:${await freePort()}`,
    ];
    const agent = spawn(process.execPath, args, { env: cleanEnvironment(), stdio: "ignore" });
    const closed = once(agent, "close");
    const readRules = () => readFile(join(directory, "ringwall.nft"), "utf8").catch(() => "");
    try {
      await eventually("the agent writes its rules", readRules, Boolean, 120_000);
    } finally {
      agent.kill();
      await closed;
    }

    const rules = await readRules();
    expect(rules).toContain('drop comment "denied"');
    expect(rules).toContain("5432");
    expect(rules).toContain("192.0.2.31");
    expect(await readFile(join(directory, "policy"))).toEqual(policy);
  });
});
