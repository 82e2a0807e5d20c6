import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type NatsServer, startNats } from "@ringwall/testkit";
import { NatsCluster } from "../chaos/nats-cluster.ts";
import { statusKiB } from "../process-figures.ts";
import { program } from "../programs.ts";
import type { Meter } from "./figures.ts";

const SAMPLE_MS = 20;

/**
 * Measures a backup of an idle store and one during `churn`, and restores the second into new servers.
 * The baseline is tar, whose copy of a running store is not consistent.
 */
export async function measureBackup(
  source: NatsServer,
  meter: Meter,
  churn: () => Promise<unknown>,
): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const directory = await mkdtemp(join(tmpdir(), "ringwall-backup-"));
  stack.defer(() => rm(directory, { recursive: true }));
  const [archive, tar] = [join(directory, "archive"), join(directory, "store.tar")];
  const ringwall = async (row: string, nats: NatsServer, command: string) => {
    const reach = ["--context", nats.keysOf("admin"), "--nats-url", nats.url];
    const { seconds, peakMiB } = await run(process.execPath, [
      program("ringwall"),
      ...reach,
      command,
      archive,
    ]);
    meter.record("backup and restore: time (s)", row, seconds);
    meter.record("backup and restore: the CLI's peak memory (MiB)", row, peakMiB);
  };
  const shell = async (row: string, script: string) => {
    const { seconds } = await run("sh", ["-c", script, "sh", tar, source.storeDir, directory]);
    meter.record("backup and restore: time (s)", row, seconds);
  };

  await ringwall("backup, idle", source, "backup");
  let isRunning = true;
  const keepChurning = async () => {
    while (isRunning) await churn();
  };
  const backup = ringwall("backup, under churn", source, "backup").finally(() => {
    isRunning = false;
  });
  await Promise.all([backup, keepChurning()]);
  // tar exits with 1 if a file changed while it was read.
  await shell(
    "tar of the store, synced",
    'tar -C "$2" -cf "$1" jetstream; [ $? -le 1 ] && sync "$1"',
  );
  await shell("unpacking the tar file, synced", 'tar -C "$3" -xf "$1" && sync -f "$3"');
  for (const [row, file] of Object.entries({ archive, tar })) {
    meter.record("backup and restore: size (MiB)", row, (await stat(file)).size / 2 ** 20);
  }

  const single = await startNats({ jetstream: "sync_interval: always" });
  await ringwall("restore, one server", single, "restore").finally(() => single.stop());
  const cluster = stack.adopt(await NatsCluster.start(), (each) => each.stop());
  for (const node of cluster.nodes.slice(0, 1))
    await ringwall("restore, three new servers", node, "restore");
}

async function run(
  file: string,
  args: readonly string[],
): Promise<{ seconds: number; peakMiB: number }> {
  const startMs = performance.now();
  const child = spawn(file, args, { stdio: ["ignore", process.stderr, process.stderr] });
  let peakKiB = 0;
  const sampler = setInterval(() => {
    // A process that has just exited reports no memory.
    if (child.pid !== undefined) peakKiB = statusKiB(child.pid, "VmHWM") || peakKiB;
  }, SAMPLE_MS);
  const [code] = await once(child, "exit").finally(() => clearInterval(sampler));
  if (code !== 0) throw new Error(`${args.join(" ")} ended with ${code}`);
  return { seconds: (performance.now() - startMs) / 1000, peakMiB: peakKiB / 1024 };
}
