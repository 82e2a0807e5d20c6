import { cp, mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startNats } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { runCommand } from "../../../support/cli/command.ts";
import { ControlPlane } from "../../../support/plane/control-plane.ts";
import {
  BACKUP_FILE,
  CONTAINERS_FIXTURE,
  DELETED_FIXTURE,
  EARLY_BACKUP_FILE,
  FIXTURES,
  FOLLOWED_FIXTURE,
  IN_CORE,
  ONE_LOG_FIXTURE,
  OWNERS_FIXTURE,
  ROUTES_FIXTURE,
  readFollowedRoutes,
  reportRoutes,
  reportRules,
  reportState,
  SERVICES_FIXTURE,
  TAKEOVERS_FIXTURE,
  TEAMS_FIXTURE,
  unpackFixture,
} from "./fixture.ts";
import { REVOKED_HOST } from "./history.ts";
import { KEEP_HISTORY, openFixture } from "./open-fixture.ts";

/** Fixtures, each with a backup of it. */
const ARCHIVES = [
  [ONE_LOG_FIXTURE, join(FIXTURES, ONE_LOG_FIXTURE, BACKUP_FILE)],
  [OWNERS_FIXTURE, join(FIXTURES, OWNERS_FIXTURE, BACKUP_FILE)],
  [TEAMS_FIXTURE, join(FIXTURES, TEAMS_FIXTURE, BACKUP_FILE)],
  [FOLLOWED_FIXTURE, join(FIXTURES, FOLLOWED_FIXTURE, BACKUP_FILE)],
  [SERVICES_FIXTURE, join(FIXTURES, SERVICES_FIXTURE, BACKUP_FILE)],
  [CONTAINERS_FIXTURE, join(FIXTURES, CONTAINERS_FIXTURE, BACKUP_FILE)],
  [TAKEOVERS_FIXTURE, join(FIXTURES, TAKEOVERS_FIXTURE, BACKUP_FILE)],
  [ROUTES_FIXTURE, join(FIXTURES, ROUTES_FIXTURE, BACKUP_FILE)],
  ["format-2-journals", join(FIXTURES, "format-2-journals", BACKUP_FILE)],
  ["format-2", join(import.meta.dirname, "archives", "format-1.backup")],
  [DELETED_FIXTURE, join(FIXTURES, DELETED_FIXTURE, BACKUP_FILE)],
  ["format-2-marks", join(FIXTURES, "format-2-marks", BACKUP_FILE)],
] as const;

for (const [fixture, archive] of ARCHIVES) {
  it(`restores the archive of ${fixture} with its history, labels and versions`, {
    tags: fixture === IN_CORE.at(-1) ? "core" : [],
    timeout: 600_000,
  }, async () => {
    const stateDir = await mkdtemp(join(tmpdir(), "ringwall-stored-"));
    const { commits, workloads, rulesets, quarantines, endpoints, callers, followedRoutes } =
      await unpackFixture(fixture, stateDir);
    await using stack = new AsyncDisposableStack();
    const nats = stack.adopt(await startNats(), (each) => each.stop());
    const restore = ["--context", nats.keysOf("admin"), "--nats-url", nats.url, "restore", archive];
    expect(await runCommand(restore)).toMatchObject({
      code: 6,
      stderr: expect.stringContaining("another installation"),
    });
    expect(await runCommand([...restore, "--other-installation"])).toMatchObject({ code: 0 });

    const environment = { ...KEEP_HISTORY, RINGWALL_REVOCATIONS_DIR: stateDir };
    await using plane = await ControlPlane.start({ nats, environment });
    await plane.ready();
    const read = async (...args: readonly string[]) =>
      JSON.parse(await plane.must(["--json", ...args]));
    await expect
      .poll(() => reportState({ read }), { timeout: 120_000 })
      .toMatchObject({ commits, workloads });
    if (callers === undefined) return;
    expect(await reportRules({ read })).toMatchObject({ rulesets, quarantines });
    expect(await reportRoutes({ read })).toMatchObject({ endpoints, callers });
    // No cluster runs here, so these routes can come only from the stored pages.
    expect(await readFollowedRoutes({ read })).toMatchObject(followedRoutes ?? []);
    if (fixture !== TAKEOVERS_FIXTURE) return;
    // The command offers this step only if the record still has the revoked key.
    expect(await plane.must(["agent", "revoke", REVOKED_HOST.id])).toContain("--keys KEYS");
  });
}

for (const [release, fixture] of [
  ["0.6.2", ROUTES_FIXTURE],
  ["0.7.0", TEAMS_FIXTURE],
  ["0.8.0", OWNERS_FIXTURE],
  ["0.9.0", ONE_LOG_FIXTURE],
] as const) {
  it(`the journals of ${release} bring back the quarantines that its early archive lacks`, {
    tags: release === "0.6.2" ? "core" : [],
    timeout: 600_000,
  }, async () => {
    const stateDir = await mkdtemp(join(tmpdir(), "ringwall-stored-"));
    await unpackFixture(fixture, stateDir);
    const journals = join(stateDir, "journals");
    for (const service of ["registrar", "version-keeper"]) {
      await cp(join(stateDir, "keys", service), journals, { recursive: true });
    }
    await using stack = new AsyncDisposableStack();
    const nats = stack.adopt(await startNats(), (each) => each.stop());
    const archive = join(FIXTURES, fixture, EARLY_BACKUP_FILE);
    const reach = ["--context", nats.keysOf("admin"), "--nats-url", nats.url];
    const restored = await runCommand([...reach, "restore", archive, "--other-installation"]);
    expect(restored).toMatchObject({ code: 0 });

    const environment = { ...KEEP_HISTORY, RINGWALL_REVOCATIONS_DIR: journals };
    await using plane = await ControlPlane.start({ nats, environment });
    const list = async () => JSON.parse(await plane.must(["quarantine", "--list", "--json"]));
    await expect.poll(list, { timeout: 120_000, interval: 250 }).toMatchObject({
      quarantines: ["batch-1", "cache-1", "vm-1"].map((workload) => ({ workload })),
    });
    expect(await plane.operator.head()).toMatchObject({ author: "ringwall" });
  });
}

it("backs up with the keys that an earlier release issued", async () => {
  const stateDir = await mkdtemp(join(tmpdir(), "ringwall-stored-"));
  await using release = await openFixture(stateDir, await unpackFixture("format-2", stateDir));
  const file = join(stateDir, "archive");
  const written = await release.read<object>("backup", file, "--flows");
  const { stdout } = await runCommand(["restore", "--check", "--json", file]);
  expect(JSON.parse(stdout)).toMatchObject({ ...written, flows: true, restored: false });
}, 600_000);
