import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { openJournalFile } from "./json-lines-file.ts";

/** Returns a new file, and the number of times that a directory has been synced. */
function openWatched(failure?: string) {
  const directory = fs.mkdtempSync(join(tmpdir(), "ringwall-journal-"));
  const syncs = { count: 0 };
  const spy = vi.spyOn(fs, "fsyncSync").mockImplementation((descriptor) => {
    if (!fs.fstatSync(descriptor).isDirectory()) return;
    syncs.count += 1;
    if (failure !== undefined) throw Object.assign(new Error(failure), { code: failure });
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
    fs.rmSync(directory, { recursive: true });
  });
  return { file: openJournalFile(join(directory, "test.jsonl")), syncs };
}

it("syncs the directory only when it creates the file or replaces it durably", () => {
  const { file, syncs } = openWatched();
  file.append([1]);
  file.append([2]);
  expect(syncs.count).toBe(1);
  file.replace([3]);
  expect(syncs.count).toBe(2);
  file.replace([4], { flush: false });
  expect(syncs.count).toBe(2);
});

it("works on a file system that cannot sync a directory", () => {
  const { file } = openWatched("EINVAL");
  file.replace([1]);
  expect(file.read()).toEqual([1]);
});

it("reports any other failure to sync the directory", () => {
  expect(() => openWatched("EIO").file.replace([1])).toThrow("EIO");
});
