import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { type StateReport, UNCONFIRMED_FIXTURE, unpackFixture } from "./fixture.ts";
import { openFixture } from "./open-fixture.ts";
import type { Release } from "./release.ts";

const POLL = { timeout: 120_000, interval: 250 };

async function open(fixture: string): Promise<Release & { readonly stateDir: string }> {
  const stateDir = await mkdtemp(join(tmpdir(), "ringwall-stored-"));
  onTestFinished(() => rm(stateDir, { recursive: true, force: true }));
  return { ...(await openFixture(stateDir, await unpackFixture(fixture, stateDir))), stateDir };
}

async function readModes(release: Release): Promise<Record<string, string>> {
  const { workloads } = await release.read<StateReport>("get", "workloads");
  return Object.fromEntries(workloads.map(({ id, mode }) => [id, mode]));
}

it("a quarantine of 0ebe184 outlasts the rollback of the commit that enforced its host", async () => {
  await using release = await open(UNCONFIRMED_FIXTURE);
  const drops = async (id: string) =>
    (await readFile(join(release.stateDir, "agents", id, "ringwall.nft"), "utf8")).includes(
      'drop comment "denied"',
    );
  await expect.poll(() => drops("batch-2"), POLL).toBe(false);
  await release.read("label", "web-1", "role=web", "--wait=60");
  expect(await drops("batch-1")).toBe(true);
  expect(await release.read("quarantine", "--list")).toMatchObject({ unenforced: [] });

  await release.read("quarantine", "ringwall/quarantine=*", "--release", "--expect=3", "--wait=60");
  expect(await drops("batch-1")).toBe(false);
  await expect
    .poll(() => readModes(release), POLL)
    .toMatchObject({
      "batch-1": "simulation",
      "batch-2": "simulation",
      "cache-1": "simulation",
      "vm-1": "visibility",
    });
}, 600_000);

it("quarantines of 0ebe184 are guarded, and one that it switched off is reported", async () => {
  await using release = await open("format-2-guests");
  await expect(release.read("mode", "batch-1", "simulation")).rejects.toMatchObject({
    code: 6,
    stdout: expect.stringMatching(/"quarantines": ?\[\s*"batch-1"/),
  });
  expect(await release.read("quarantine", "--list")).toMatchObject({
    unenforced: [
      {
        workload: "cache-1",
        reason: "it is in simulation mode",
        command: "ringwall quarantine cache-1",
      },
    ],
  });
  await release.read("quarantine", "cache-1", "--wait=60");
  await expect
    .poll(() => release.read("quarantine", "--list"), POLL)
    .toMatchObject({ unenforced: [] });
}, 600_000);
