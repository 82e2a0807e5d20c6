import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { GuestFileStore } from "@ringwall/agent";
import { nameSetName } from "@ringwall/domain-names";
import { eventually, freePort } from "@ringwall/testkit";
import { EnforcementMode } from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { cleanEnvironment } from "../../../support/cli/command.ts";
import { program } from "../../../support/programs.ts";
import { awaitJobVersions, jobPods } from "./deleted-pods.ts";
import {
  CONTAINERS_FIXTURE,
  DELETED_FIXTURE,
  FOLLOWED_FIXTURE,
  IN_CORE,
  listFixtures,
  listReported,
  ONE_LOG_FIXTURE,
  OWNERS_FIXTURE,
  ROUTES_FIXTURE,
  reportRules,
  reportState,
  SERVICES_FIXTURE,
  type StateReport,
  TAKEOVERS_FIXTURE,
  TEAMS_FIXTURE,
  UNCONFIRMED_FIXTURE,
  unpackFixture,
} from "./fixture.ts";
import { readHostPolicies } from "./host-policies.ts";
import { openFixture } from "./open-fixture.ts";

const SETTLED = listFixtures().filter((name) => name !== UNCONFIRMED_FIXTURE);

/** The Kubernetes node of the fixtures with guests. */
const NODE = "node-1";

/** Fixtures with rules by name. Their releases already have the prefixes and the decision of `afterUpgrade`. */
const WITH_NAMES = [
  "format-2-names",
  DELETED_FIXTURE,
  "format-2-marks",
  "format-2-journals",
  ROUTES_FIXTURE,
  TAKEOVERS_FIXTURE,
  CONTAINERS_FIXTURE,
  SERVICES_FIXTURE,
  FOLLOWED_FIXTURE,
  TEAMS_FIXTURE,
  OWNERS_FIXTURE,
  ONE_LOG_FIXTURE,
];

let stateDir: string;

beforeEach(async () => {
  stateDir = await mkdtemp(join(tmpdir(), "ringwall-stored-"));
});

afterEach(() => rm(stateDir, { recursive: true, force: true }));

/**
 * A workload keeps its history. It gets one more version if the ids of its quarantine rules gain their
 * prefix, if it is a Kubernetes node that gains the decision for new pods, or if a route for all pods
 * moves from the pods to their node.
 */
function afterUpgrade(
  workload: StateReport["workloads"][number],
  fixture: string,
  report: StateReport,
) {
  const isOld = !WITH_NAMES.includes(fixture);
  const [isNode, isPod] = [workload.id === NODE, workload.id.startsWith("shop_")];
  const movesRoute = [FOLLOWED_FIXTURE, TEAMS_FIXTURE].includes(fixture);
  const added = [
    ...(isOld && isNode ? ["new-pods:enforced"] : []),
    ...(isOld && report.quarantines?.length ? ["quarantine"] : []),
    ...(movesRoute && isNode ? ["upsert route node:shop/archive"] : []),
    ...(movesRoute && isPod ? ["via=node:shop/service:archive"] : []),
  ];
  if (added.length === 0) return workload;
  const version = workload.version + 1;
  const changes = expect.arrayContaining(added.map((text) => expect.stringContaining(text)));
  return { ...workload, version, versions: [{ version, changes }, ...workload.versions] };
}

/** Returns the digests, addresses and comments of an nft script. */
function meaningOf(script: string): string[] {
  return [...new Set(script.match(/body_\w+|\d+(\.\d+){3}|comment "[^"]*"/g))];
}

it("has a fixture for each released format", { tags: "core" }, () => {
  expect(listFixtures()).toEqual(
    expect.arrayContaining(["format-1", "format-2", "format-2-guests", ...WITH_NAMES]),
  );
});

for (const fixture of ["format-2-guests", ...WITH_NAMES]) {
  it(`opens the guests' policies in ${fixture}`, {
    tags: IN_CORE.includes(fixture) ? "core" : [],
  }, async () => {
    await unpackFixture(fixture, stateDir);
    const store = new GuestFileStore("node-1", join(stateDir, "agents", "node-1"));
    const { saved, isLost, faults } = await store.load();
    expect({ isLost, faults }).toEqual({ isLost: false, faults: [] });
    const body = { policy: { mode: EnforcementMode.ENFORCED } };
    expect(Object.fromEntries(saved.guests)).toMatchObject({
      shop_queue: { instance: "uid-1", body },
      "vm-1": { body },
    });
  });
}

it("gives higher versions to returning pods that an earlier release deleted", async () => {
  const report = await unpackFixture(DELETED_FIXTURE, stateDir);
  await using release = await openFixture(stateDir, report);
  const pods = jobPods(3);
  for (const pod of pods) release.cluster?.put(pod);
  for (const [id, version] of Object.entries(await awaitJobVersions(release, pods.length)))
    expect(version, id).toBeGreaterThan(report.deleted?.[id] ?? Number.NaN);
}, 600_000);

describe.each(SETTLED)("state in %s", { timeout: 600_000 }, (fixture) => {
  it("opens with its history, versions and modes, and accepts new changes", {
    tags: ["format-1", ...IN_CORE].includes(fixture) ? "core" : [],
  }, async () => {
    const report = await unpackFixture(fixture, stateDir);
    const { commits, rulesets, quarantines } = report;
    const hasQuarantines = (quarantines ?? []).length > 0;
    const workloads = report.workloads.map((each) => afterUpgrade(each, fixture, report));
    const policies = readHostPolicies(stateDir, NODE);
    await using release = await openFixture(stateDir, report);

    await expect
      .poll(() => reportState(release), { timeout: 120_000 })
      .toMatchObject({ commits, workloads });
    if (rulesets !== undefined) {
      expect(await reportRules(release)).toMatchObject({ rulesets, quarantines });
    }
    if (hasQuarantines) {
      const rules = () => readFile(join(stateDir, "agents", "batch-1", "ringwall.nft"), "utf8");
      await expect.poll(rules, { timeout: 120_000 }).toContain("chain quarantine_forward");
    } else expect(readHostPolicies(stateDir, NODE)).toEqual(policies);
    const migrated = release.steps.some((step) => step.startsWith("migrated"));
    expect(migrated).toBe(fixture === "format-1");

    // This commit passes through every service, so a version that was still pending would show.
    await release.read("label", "web-1", "role=web", "--wait=60");
    expect(await listReported(release)).toMatchObject(
      workloads.map(({ id, mode, version }) => ({
        id,
        mode,
        version: id === "db-1" ? version + 1 : version,
      })),
    );
  });

  it("lets the agent enforce its stored policy without a control plane", {
    tags: IN_CORE.includes(fixture) ? "core" : [],
  }, async () => {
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
    if (WITH_NAMES.includes(fixture)) {
      expect(rules).toContain('iifname "tailscale*"');
      expect(rules).toContain(`@${nameSetName("*.example.net", "ip")}`);
    }
    if (fixture === "format-2") {
      const golden = await readFile(new URL("db-1.golden.nft", import.meta.url), "utf8");
      // Today's table has no sets of connections to cut, which were no part of the policy.
      const kept = meaningOf(golden).filter((each) => each !== 'comment "cut off"');
      expect(meaningOf(rules)).toEqual(expect.arrayContaining(kept));
    }
    expect(await readFile(join(directory, "policy"))).toEqual(policy);
  });
});
