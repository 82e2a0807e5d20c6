import { readFile, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { beforeEach, expect, it } from "vitest";
import { OPTIONS, writeArchive } from "../testing/store.ts";
import { Archive } from "./archive.ts";
import { ArchiveWriter } from "./archive-writer.ts";

let path: string;
let intact: Buffer;

beforeEach(async () => {
  path = await writeArchive({ CONFIG: [{}, {}], BLOBS: [{}] });
  intact = await readFile(path);
});

async function expectInvalid(bytes: Uint8Array, text = ""): Promise<void> {
  await writeFile(path, bytes);
  await expect(Archive.open(path, OPTIONS)).rejects.toMatchObject({
    code: "invalid",
    message: expect.stringContaining(text),
  });
}

it("refuses an archive that is cut short or altered at any byte", async () => {
  for (const [at, byte] of intact.entries()) {
    await expectInvalid(intact.subarray(0, at));
    await expectInvalid(intact.with(at, byte ^ 1));
  }
});

it("refuses an archive that lacks a whole block, or has data after its end", async () => {
  const before = intact.subarray(0, intact.indexOf("CONFIG"));
  await expectInvalid(
    Buffer.concat([before, intact.subarray(intact.indexOf("BLOBS"))]),
    "checksum",
  );
  await expectInvalid(Buffer.concat([intact, intact]), "after its end");
});

it("tells a newer format from a file that is no archive", async () => {
  await expectInvalid(Buffer.from("ringwall-backup 2\n"), "has format 2");
  await expectInvalid(Buffer.alloc(1024), "not a Ringwall archive");
});

it("notices an archive that changes after it was verified", async () => {
  await using archive = await Archive.open(path, OPTIONS);
  await writeFile(path, await readFile(await writeArchive({ CONFIG: [{}] })));
  const records = archive.records({
    name: "CONFIG",
    created: "",
    lastSequence: 2,
    firstSequences: {},
  });
  await expect(records.next()).rejects.toThrow("checksum");
});

it("reads and replaces only regular files", async () => {
  await expect(Archive.open(dirname(path), OPTIONS)).rejects.toThrow("not a regular file");
  await expect(ArchiveWriter.create(dirname(path))).rejects.toThrow("not a regular file");
});
