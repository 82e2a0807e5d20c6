import { expect, it, onTestFinished, vi } from "vitest";
import { kubectl } from "./harness/kubectl.ts";
import { acceptHeldState, assertEnforced } from "./harness/recovery.ts";
import { ringwall } from "./harness/ringwall.ts";
import { retry, run, runDocumented } from "./harness/shell.ts";

const shell = (script: string): Promise<string> => run("bash", ["-euo", "pipefail", "-c", script]);
const readLog = (): Promise<string> => kubectl("-n", "ringwall", "logs", "backup-0");
const untilWritten = (): Promise<void> =>
  retry(async () => expect(await readLog()).toMatch(/^wrote /m), 1000);

it("the chart's own backup outlasts its pod, and is restored", { timeout: 900_000 }, async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  await untilWritten();
  const history = await ringwall("history", "--json");
  // A new pod backs up at once, which spares the test a day.
  await kubectl("-n", "ringwall", "delete", "pod", "backup-0");
  await untilWritten();
  await runDocumented("copy-backups");
  const archives = (await shell("ls ringwall-backups/*.backup")).trim().split("\n");
  expect(archives.length).toBeGreaterThan(1);

  await ringwall("token", "create", "--id", "after-backup", "--agents-url", "nats://nats:4222");
  vi.stubEnv("BACKUP", archives.at(-1));
  vi.stubEnv("PROFILE", process.env.RINGWALL_TEST_PROFILE || "small");
  vi.stubEnv("STORE", `daily-${Date.now()}`);
  await runDocumented("restore");
  await retry(async () => expect(await ringwall("history", "--json")).toBe(history), 1000);
  expect(await ringwall("token", "list")).not.toContain("after-backup");
  // A node is held only if its policy has changed since the backup, as the new pod can cause.
  await retry(async () => {
    const workloads = await ringwall("get", "workloads");
    if (workloads.includes("HELD")) await acceptHeldState();
    await ringwall("status", "--check");
  }, 1000);
  await assertEnforced();
});
