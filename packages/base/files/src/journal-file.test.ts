import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { decodeJournal, JournalFile } from "./journal-file.ts";

/** A seal is a frame without a payload. */
const SEAL_BYTES = 44;

let directory: string;
let path: string;
let journal: JournalFile;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-journal-"));
  path = join(directory, "journal");
  journal = await JournalFile.create(path, [Buffer.from("one"), Buffer.from("two")]);
});

afterEach(() => rm(directory, { recursive: true, force: true }));

const append = (text: string, sync: boolean) => journal.append(Buffer.from(text), { sync });

function decode(bytes: Uint8Array): object {
  const content = decodeJournal(Buffer.from(bytes));
  if (!content.ok) return { damage: content.reason };
  return { records: content.value.records.map(String), isSynced: content.value.isSynced };
}

describe("a journal", () => {
  it("returns its records in order, and says whether the last ones were synced", async () => {
    expect(decode(await readFile(path))).toEqual({ records: ["one", "two"], isSynced: true });
    await append("three", false);
    const records = ["one", "two", "three"];
    expect(decode(await readFile(path))).toEqual({ records, isSynced: false });
    await append("", true);
    const bytes = await readFile(path);
    expect(decode(bytes)).toEqual({ records: [...records, ""], isSynced: true });
    expect(journal.size).toBe(bytes.length);
  });

  it("loses only the last record if a crash tears it at any byte", async () => {
    const synced = journal.size;
    await append("three", false);
    const bytes = await readFile(path);
    for (let end = synced + 1; end < bytes.length; end += 1)
      expect(decode(bytes.subarray(0, end))).toEqual({ records: ["one", "two"], isSynced: false });
  });

  it("drops the unsynced records after one that a power cut has left blank", async () => {
    const synced = journal.size;
    await append("three", false);
    const end = journal.size;
    await append("four", false);
    const bytes = (await readFile(path)).fill(0, synced, end);
    expect(decode(bytes)).toEqual({ records: ["one", "two"], isSynced: false });
  });

  it("reports damage to any synced byte, and never takes it for the end", async () => {
    await append("three", true);
    const bytes = await readFile(path);
    for (const [at, byte] of bytes.subarray(0, -SEAL_BYTES).entries()) {
      expect(decode(bytes.with(at, byte ^ 1)), `byte ${at}`).toEqual({
        damage: expect.stringContaining("no valid record"),
      });
    }
  });

  it("reports a file that is cut before its first seal, but not one without records", async () => {
    const bytes = await readFile(path);
    for (let end = 0; end < bytes.length; end += 1)
      expect(decode(bytes.subarray(0, end)), `cut at ${end}`).toHaveProperty("damage");
    await JournalFile.create(path, []);
    expect(decode(await readFile(path))).toEqual({ records: [], isSynced: true });
  });

  it("fails to append after its file was deleted", async () => {
    await rm(path);
    await expect(append("three", true)).rejects.toMatchObject({ code: "ENOENT" });
  });
});
