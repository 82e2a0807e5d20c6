import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

/** `e_machine` of each `process.arch`: https://refspecs.linuxfoundation.org/elf/gabi4+/ch4.eheader.html */
export const ELF_MACHINES: Readonly<Record<string, number>> = { x64: 62, arm64: 183 };

/** Returns the processor that a little-endian ELF file was built for. */
export function readElfMachine(file: string): number {
  const content = readFileSync(file);
  assert.equal(content.toString("latin1", 0, 4), "\x7fELF");
  return content.readUInt16LE(18);
}
