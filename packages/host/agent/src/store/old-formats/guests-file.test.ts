import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { parseGuestsFile } from "../../guests/guests-file.ts";
import { GuestsFileCopy } from "../guests-file-copy.ts";

const TEXT = "db-1:\n  addresses:\n    - 192.168.122.10\n";

it.each([
  ["tabs", Buffer.from(TEXT.replaceAll("  ", "\t"))],
  ["no-break spaces", Buffer.from(TEXT.replaceAll(" ", "\u00a0"))],
  ["UTF-16 without a mark", Buffer.from(TEXT, "utf16le")],
  ["UTF-32", Buffer.from(Uint32Array.from(`\ufeff${TEXT}`, (each) => each.codePointAt(0)).buffer)],
])("opens a copy with %s, which 0.8.0 took and stored", async (_, bytes) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), "ringwall-copy-"));
  expect(() => parseGuestsFile("guests", bytes)).toThrow(/line \d/);
  const copy = new GuestsFileCopy(folder.path);
  await copy.save(bytes);
  expect(await copy.load()).toEqual(parseGuestsFile("guests", Buffer.from(TEXT)));
});
