import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PREVIOUS_RELEASE } from "@ringwall/client";
import { expect, it, onTestFinished } from "vitest";
import { PREVIOUS_COMMIT, unpackRelease } from "../released-agent/unpack-release.ts";
import {
  PREVIOUS_FIXTURE,
  reportRoutes,
  reportRules,
  type StateReport,
  unpackFixture,
} from "./fixture.ts";
import { openFixture } from "./open-fixture.ts";
import type { Release } from "./release.ts";

const API_ADDRESS = "192.0.2.11";
/** The address of web-1, which may reach the database while it has the role `api`. */
const WEB_ADDRESS = "192.0.2.31";

/** Spellings that the store keeps as they were written. */
const PASTED = `kind: Ruleset
name: pasted
scope: role=nobody
rules:
  - name: office
    peers: [{ cidr: 10.8.0.0/255.255.0.0 }, { cidr: 10.9.0.5-10.9.0.20 }]
    entries: [{ protocol: tcp, ports: ["6000:6010"] }]
`;

const POLL = { timeout: 120_000, interval: 250 };

async function reportAll(release: Release) {
  const { commits } = await release.read<StateReport>("history");
  const { workloads } = await release.read<StateReport>("get", "workloads");
  return {
    commits,
    workloads: workloads.map(({ id, mode, labels }) => ({ id, mode, labels })),
    database: (
      await release.read<StateReport["workloads"][number]>("history", "db-1")
    ).versions.map(({ epoch, digest }) => ({ epoch, digest })),
    ...(await reportRules(release)),
    ...(await reportRoutes(release)),
  };
}

it("the previous release takes back the store and the agents that this release changed", async () => {
  const stateDir = await mkdtemp(join(tmpdir(), "ringwall-downgrade-"));
  const previous = await unpackRelease(PREVIOUS_COMMIT);
  onTestFinished(async () => {
    for (const folder of [stateDir, previous]) await rm(folder, { recursive: true, force: true });
  });
  const report = await unpackFixture(PREVIOUS_FIXTURE, stateDir);
  const rulesOf = (id: string) => readFile(join(stateDir, "agents", id, "ringwall.nft"), "utf8");
  const databaseCallers = async () => {
    const rules = await rulesOf("db-1");
    const [, set] = /ip saddr @(\w+) tcp dport 5432 counter accept/.exec(rules) ?? [];
    return new RegExp(`set ${set} .*elements = \\{ (.*?) \\}`).exec(rules)?.[1];
  };

  await using upgraded = await openFixture(stateDir, report);
  // No `--wait`: a quarantine changes every policy, and the fixture's failing endpoint has no agent.
  await upgraded.read("quarantine", "batch-2");
  await writeFile(join(stateDir, "pasted.yaml"), PASTED);
  await upgraded.read("apply", "-f", join(stateDir, "pasted.yaml"));
  await upgraded.read("label", "web-1", "role=web");
  await expect.poll(databaseCallers, POLL).toBe(API_ADDRESS);
  await expect.poll(() => rulesOf("batch-2"), POLL).toContain("chain quarantine_forward");
  const changed = await reportAll(upgraded);
  expect(changed.quarantines).toHaveLength(4);
  await upgraded[Symbol.asyncDispose]();

  await using downgraded = await openFixture(stateDir, report, previous);
  expect(await downgraded.read("version")).toMatchObject({ version: PREVIOUS_RELEASE });
  // The route for all pods moves from the node back into the pod's policy.
  const pod = changed.callers.shop_queue as { version: string };
  const callers = {
    ...changed.callers,
    shop_queue: { ...pod, version: `${Number(pod.version) + 1}` },
  };
  await expect.poll(() => reportAll(downgraded), POLL).toEqual({ ...changed, callers });
  expect(await rulesOf("batch-2")).toContain("chain quarantine_forward");
  expect(await databaseCallers()).toBe(API_ADDRESS);
  await downgraded.read("label", "web-1", "role=api");
  await expect.poll(databaseCallers, POLL).toBe(`${API_ADDRESS}, ${WEB_ADDRESS}`);
}, 900_000);
