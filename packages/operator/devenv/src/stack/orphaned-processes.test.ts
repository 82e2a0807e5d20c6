import { spawn } from "node:child_process";
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { ProcessRecords, stopOrphanedProcesses } from "./orphaned-processes.ts";

describe.skipIf(process.platform !== "linux")("endLeftovers", () => {
  let root: string;

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), "ringwall-leftovers-"));
  });

  afterEach(() => rm(root, { recursive: true }));

  it("terminates a recorded process that is still running", async () => {
    const child = spawn("sleep", ["61"]);
    const gone = new Promise<string | null>((resolve) =>
      child.once("exit", (_code, signal) => resolve(signal)),
    );
    // `spawn` returns during execve, possibly before the kernel shows the new command line.
    const commandLine = () => readFile(`/proc/${child.pid}/cmdline`, "utf8");
    await expect.poll(commandLine, { timeout: 30_000 }).toMatch(/^sleep/);
    const notes = new ProcessRecords(root);
    notes.record("sleeper", child.pid ?? 0, "sleep 61");
    await notes.flush();
    expect(await stopOrphanedProcesses(root)).toBe(1);
    expect(await gone).toBe("SIGTERM");
  });

  it("leaves a process alone if its PID was reused", async () => {
    const notes = new ProcessRecords(root);
    notes.record("other", process.pid, "nats-server -c nats.conf");
    await notes.flush();
    expect(await stopOrphanedProcesses(root)).toBe(0);
  });

  it("finds nothing after a clean stop", async () => {
    const notes = new ProcessRecords(root);
    notes.record("other", process.pid, process.argv.join(" "));
    await notes.clear();
    expect(await readdir(root)).toEqual([]);
    expect(await stopOrphanedProcesses(root)).toBe(0);
  });
});
