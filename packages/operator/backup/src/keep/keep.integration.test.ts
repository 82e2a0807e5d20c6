import { copyFile, readdir, readFile, symlink, utimes, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { ensureTopology } from "@ringwall/bus";
import { names } from "@ringwall/streams";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { backUp } from "../capture/back-up.ts";
import { findUsedStreams } from "../store-state.ts";
import { newArchivePath, OPTIONS, TestStore } from "../testing/store.ts";
import { MAX_IRREPLACEABLE } from "./dated-files.ts";
import { recordBackup } from "./record-backup.ts";

const NAMES = names();
const WORKLOAD = NAMES.registryWorkload(0, "web-1");
let store: TestStore;
let path: string;
let directory: string;

beforeEach(async () => {
  [store, path] = await Promise.all([TestStore.start(), newArchivePath()]);
  directory = dirname(path);
});

afterEach(() => {
  vi.useRealTimers();
  return store[Symbol.asyncDispose]();
});

/** Deletes every stream, and creates it again as the services would. */
async function loseStore(): Promise<void> {
  const { streams } = store.bus.jsm;
  for (const name of await streams.names().next()) await streams.delete(name);
  await ensureTopology(store.bus);
}

describe("a file", () => {
  async function expectKept(message: string): Promise<void> {
    const [before, files] = [await readFile(path), await readdir(directory)];
    await expect(backUp(store.bus, path, OPTIONS)).rejects.toMatchObject({
      code: "refused",
      message: expect.stringContaining(message),
    });
    expect(await readFile(path)).toEqual(before);
    expect(await readdir(directory)).toEqual(files);
  }

  it.each([
    ["a token", NAMES.configCommit, [NAMES.token("t")]],
    ["as many commits", NAMES.configCommit, [NAMES.configCommit]],
    ["more commits", NAMES.configCommit, [NAMES.configCommit, NAMES.configCommit]],
    ["workloads, like the archive", WORKLOAD, [WORKLOAD, WORKLOAD]],
  ])("is not replaced by a lost store that has %s", async (_title, before, after) => {
    await store.put(before, "value");
    await backUp(store.bus, path, OPTIONS);
    await loseStore();
    for (const subject of after) await store.put(subject, "value");
    await expectKept("has history that this store lacks");
  });

  it.each([NAMES.configCommit, NAMES.audit])(
    "is not replaced after the restore of an older archive, however far %s grows",
    async (subject) => {
      await store.put(subject, "first");
      await backUp(store.bus, `${path}.older`, OPTIONS);
      await store.put(subject, "second");
      await backUp(store.bus, path, OPTIONS);
      await loseStore();
      await store.restore(`${path}.older`);
      for (let records = 1; records <= 3; records += 1) {
        await expectKept("has history that this store lacks");
        await store.put(subject, "second");
      }
      await backUp(store.bus, `${path}.older`, OPTIONS);
    },
  );

  it("is replaced by the store that was restored from it, and after its audit records expired", async () => {
    for (const subject of [NAMES.configCommit, NAMES.audit, WORKLOAD])
      await store.put(subject, "1");
    await backUp(store.bus, path, OPTIONS);
    await loseStore();
    await store.restore(path);
    for (const subject of [NAMES.audit, WORKLOAD]) await store.put(subject, "2");
    await store.bus.jsm.streams.update(NAMES.stream("AUDIT"), { max_msgs: 1 });
    await backUp(store.bus, path, OPTIONS);
    await loseStore();
    await store.restore(path);
    expect(await store.values("AUDIT")).toEqual(["2"]);
  });

  it("is replaced if it is empty, but not if it is damaged, too new or no archive", async () => {
    await store.put(NAMES.audit, "1");
    await writeFile(path, "");
    await backUp(store.bus, path, OPTIONS);
    await writeFile(path, (await readFile(path)).subarray(0, -1));
    await expectKept("is damaged");
    await writeFile(path, "ringwall-backup 99\n");
    await expectKept("has format 99");
    await writeFile(path, "kind: Ruleset\n");
    await expectKept("is not a Ringwall archive");
  });
});

describe("a directory", { timeout: 120_000 }, () => {
  const nameOf = (day: number, hour = 0) =>
    `ringwall-2030-01-${String(day).padStart(2, "0")}T0${hour}0000Z.backup`;
  const range = (first: number, last: number) =>
    Array.from({ length: last - first + 1 }, (_, index) => first + index);
  const list = async () => (await readdir(directory)).sort();

  function backUpAt(day: number, hour = 0, options = {}): ReturnType<typeof backUp> {
    vi.setSystemTime(Date.UTC(2030, 0, day, hour));
    return backUp(store.bus, directory, { ...OPTIONS, ...options });
  }

  beforeEach(() => store.put(NAMES.configCommit, "good"));

  it("keeps the last archive of 14 days, and the 5 newest", async () => {
    for (const day of range(1, 16)) await backUpAt(day);
    for (const hour of range(1, 7)) await backUpAt(16, hour);
    expect(await list()).toEqual([
      ...range(3, 15).map((day) => nameOf(day)),
      ...range(3, 7).map((hour) => nameOf(16, hour)),
    ]);
  });

  it("keeps the last archive of a lost store through weeks of backups, and names it", async () => {
    for (const day of [1, 2]) await backUpAt(day);
    await loseStore();
    await store.put(NAMES.configCommit, "new");
    for (const day of range(3, 19)) await backUpAt(day);
    const good = join(directory, nameOf(2));
    expect(await backUpAt(20)).toMatchObject({
      irreplaceable: [good],
      deleted: [join(directory, nameOf(6))],
    });
    expect(await list()).toEqual([2, ...range(7, 20)].map((day) => nameOf(day)));
    await loseStore();
    await store.restore(good);
    expect(await store.values("CONFIG")).toEqual(["good"]);
    expect((await backUpAt(21)).irreplaceable).toEqual([join(directory, nameOf(20))]);
  });

  it("refuses to grow, and deletes nothing, if the store is lost again and again", async () => {
    for (const day of range(1, MAX_IRREPLACEABLE + 1)) {
      await backUpAt(day);
      await loseStore();
      await store.put(NAMES.token("t"), "token");
    }
    const before = await list();
    await expect(backUpAt(30)).rejects.toThrow("lost or restored stores");
    expect(await list()).toEqual(before);
    expect(before).toHaveLength(MAX_IRREPLACEABLE + 1);
  });

  it("deletes only its own archives and abandoned drafts", async () => {
    const { path: first } = await backUpAt(5);
    await backUpAt(1, 0, { installation: "other" });
    await copyFile(first, join(directory, "before-upgrade.backup"));
    await symlink("before-upgrade.backup", join(directory, nameOf(2)));
    await writeFile(join(directory, nameOf(3)), "notes");
    const [abandoned, running] = [`${first}.0000aaaa.partial`, `${first}.0000bbbb.partial`];
    for (const file of [abandoned, running]) await writeFile(file, "");
    const later = new Date(Date.UTC(2030, 0, 5, 9));
    await utimes(running, later, later);
    for (const hour of range(1, 5)) await backUpAt(5, hour);
    expect((await backUpAt(5, 6)).warnings).toEqual([expect.stringContaining(nameOf(3))]);
    expect(await list()).toEqual([
      "before-upgrade.backup",
      ...[1, 2, 3].map((day) => nameOf(day)),
      basename(running),
      ...range(2, 6).map((hour) => nameOf(5, hour)),
    ]);
  });

  it("deletes nothing after a failed backup, and keeps the new one if the clock is behind", async () => {
    for (const hour of range(1, 5)) await backUpAt(9, hour);
    const before = await list();
    const abort = new AbortController();
    const interrupted = { signal: abort.signal, progress: () => abort.abort() };
    await expect(backUpAt(9, 6, interrupted)).rejects.toThrow("interrupted");
    expect(await list()).toEqual(before);
    await store.put(NAMES.configCommit, "later");
    await backUpAt(1);
    expect(await list()).toContain(nameOf(1));
  });
});

it("does not take the record of a backup for data, which would block a restore", async () => {
  await recordBackup(store.bus);
  expect(await findUsedStreams(store.bus)).toEqual([]);
});
