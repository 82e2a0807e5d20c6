import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startNats } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { runCommand } from "../../../support/cli/command.ts";
import { ControlPlane } from "../../../support/plane/control-plane.ts";
import { BACKUP_FILE, DELETED_FIXTURE, FIXTURES, reportState, unpackFixture } from "./fixture.ts";
import { KEEP_HISTORY, openFixture } from "./open-fixture.ts";

/** Fixtures, each with a backup of it. */
const ARCHIVES = [
  ["format-2-journals", join(FIXTURES, "format-2-journals", BACKUP_FILE)],
  ["format-2", join(import.meta.dirname, "archives", "format-1.backup")],
  [DELETED_FIXTURE, join(FIXTURES, DELETED_FIXTURE, BACKUP_FILE)],
  ["format-2-marks", join(FIXTURES, "format-2-marks", BACKUP_FILE)],
] as const;

it.each(ARCHIVES)(
  "restores the archive of %s with its history, labels and versions",
  async (fixture, archive) => {
    const stateDir = await mkdtemp(join(tmpdir(), "ringwall-stored-"));
    const { commits, workloads } = await unpackFixture(fixture, stateDir);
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
  },
  600_000,
);

it("backs up with the keys that an earlier release issued", async () => {
  const stateDir = await mkdtemp(join(tmpdir(), "ringwall-stored-"));
  await using release = await openFixture(stateDir, await unpackFixture("format-2", stateDir));
  const file = join(stateDir, "archive");
  const written = await release.read<object>("backup", file, "--flows");
  const { stdout } = await runCommand(["restore", "--check", "--json", file]);
  expect(JSON.parse(stdout)).toMatchObject({ ...written, flows: true, restored: false });
}, 600_000);
