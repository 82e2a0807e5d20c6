import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { acquireLock, LockHeldError } from "./lock-file.ts";
import { isRunning, processIdentity } from "./process-identity.ts";

let directory: string;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-lock-"));
});

afterEach(async () => {
  await rm(directory, { recursive: true });
});

const BOOT = readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
const lockFile = () => join(directory, "lock");

describe("a lock file", () => {
  it("has one holder at a time and leaves no files behind", { tags: "core" }, async () => {
    const unlock = await acquireLock(lockFile());
    await expect(acquireLock(lockFile())).rejects.toMatchObject({ holder: process.pid });
    expect(await readdir(directory)).toEqual(["lock"]);
    await unlock();
    expect(await readdir(directory)).toEqual([]);
    await (await acquireLock(lockFile()))();
  });

  it("names the process that holds it", { tags: "core" }, async () => {
    await writeFile(lockFile(), await processIdentity(process.ppid));
    await expect(acquireLock(lockFile())).rejects.toThrow(`is held by process ${process.ppid}`);
  });

  it("counts as held if it contains only the PID of a running process", {
    tags: "core",
  }, async () => {
    await writeFile(lockFile(), `${process.ppid}\n`);
    await expect(acquireLock(lockFile())).rejects.toMatchObject({ holder: process.ppid });
  });

  it.each([
    ["another boot", `${process.pid} 1 00000000-0000-0000-0000-000000000000`],
    ["a process that is gone", "4194304 1 x"],
    ["a process whose id was given again", `${process.ppid} 1 ${BOOT}`],
    ["nothing, written by half", ""],
  ])("is taken over from %s", { tags: "core" }, async (_, holder) => {
    await writeFile(lockFile(), holder);
    const unlock = await acquireLock(lockFile());
    expect(await readFile(lockFile(), "utf8")).toMatch(new RegExp(`^${process.pid} `));
    await unlock();
  });

  it("is taken over by exactly one of many concurrent callers when it is stale", async () => {
    for (let round = 0; round < 100; round += 1) {
      await writeFile(lockFile(), `4194304 ${round} x`);
      const takers = Array.from({ length: 20 }, () => acquireLock(lockFile()));
      const results = await Promise.allSettled(takers);
      const taken = results.filter((result) => result.status === "fulfilled");
      expect(taken, `round ${round}`).toHaveLength(1);
      for (const result of results) {
        if (result.status === "rejected") expect(result.reason).toBeInstanceOf(LockHeldError);
      }
      expect(await readdir(directory)).toEqual(["lock"]);
      await taken[0]?.value();
    }
  });

  it("is taken over even if another process died while taking it over", {
    tags: "core",
  }, async () => {
    const gone = "4194304 1 x";
    await writeFile(lockFile(), gone);
    const name = createHash("sha256").update(gone).digest("hex").slice(0, 16);
    await writeFile(`${lockFile()}.${name}`, "4194304 2 x");
    const unlock = await acquireLock(lockFile());
    expect(await readdir(directory)).toEqual(["lock"]);
    await unlock();
  });

  it("fails with ENOENT if its directory is missing", { tags: "core" }, async () => {
    await expect(acquireLock(join(directory, "none", "lock"))).rejects.toMatchObject({
      code: "ENOENT",
    });
  });
});

describe("isRunning", () => {
  it("is true only for the name of a running process", { tags: "core" }, async () => {
    expect(await isRunning(await processIdentity(process.pid))).toBe(true);
    expect(await isRunning("0 1 x")).toBe(false);
    expect(await isRunning("")).toBe(false);
  });
});
