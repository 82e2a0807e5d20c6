/** Keeps the names of outbound services in a marked block of a hosts file, such as /etc/hosts. */
import { constants } from "node:fs";
import { type FileHandle, open, readFile } from "node:fs/promises";
import { parseV4, parseV6 } from "@ringwall/addresses";
import { systemCode } from "@ringwall/basics";
import { VIRTUAL_V6_CIDR } from "@ringwall/routes";
import { NAMES_DOMAIN } from "../table/names-file.ts";

const BEGIN = "# BEGIN Ringwall routes: changes to these names are overwritten";
const END = "# END Ringwall routes";
const MAX_NAMES_BYTES = 4 * 1024 * 1024;
const ENTRY = /^([\da-f.:]+) [a-z0-9-]{1,63}\.[a-z0-9-]{1,63}\.(\S+)$/;
const V6_BLOCK = (parseV6(VIRTUAL_V6_CIDR.split("/")[0] ?? "") ?? 0n) >> 80n;
/** Maps each byte to one character, so that lines in any encoding stay as they are. */
const BYTES = "latin1";

/** True for a line that gives a virtual address a name in Ringwall's own domain. */
function isEntry(line: string): boolean {
  const [, address = "", domain] = ENTRY.exec(line) ?? [];
  if (domain !== NAMES_DOMAIN) return false;
  return parseV4(address) >= 0xf000_0000 || (parseV6(address) ?? 0n) >> 80n === V6_BLOCK;
}

/**
 * Returns a hosts file with the entries of `names` in its block, or without a block if there are none.
 * Any other line of `names` is dropped, because the agent that wrote them is less trusted than root. Any
 * other line of `hosts` stays, even one inside the block.
 */
export function withNames(hosts: string, names: string): string {
  const entries = names.split("\n").filter(isEntry);
  const kept: string[] = [];
  let blockAt: number | undefined;
  let isInside = false;
  for (const line of hosts.match(/[^\n]*\n|[^\n]+/g) ?? []) {
    const text = line.trimEnd();
    if (text === BEGIN) blockAt ??= kept.length;
    if (text === BEGIN || text === END) isInside = text === BEGIN;
    else if (!isInside || !isEntry(text)) kept.push(line);
  }
  if (entries.length === 0) return kept.join("");
  const [before, after] = [kept.slice(0, blockAt).join(""), kept.slice(blockAt ?? kept.length)];
  const separator = before === "" || before.endsWith("\n") ? "" : "\n";
  return `${before}${separator}${[BEGIN, ...entries, END].join("\n")}\n${after.join("")}`;
}

/**
 * Brings the block of a hosts file up to date. Returns false if it already was, and then opens nothing for
 * writing. The file is changed in place, because it may be a mount point or have a security label.
 */
export async function updateHostsFile(path: string, names: string): Promise<boolean> {
  const seen = await readFile(path, BYTES).catch((thrown: unknown) => {
    if (systemCode(thrown) === "ENOENT" && withNames("", names) === "") return "";
    throw thrown;
  });
  if (withNames(seen, names) === seen) return false;
  const file = await open(path, "r+");
  try {
    const before = await file.readFile(BYTES);
    await overwrite(file, before, withNames(before, names));
    await file.sync();
  } finally {
    await file.close();
  }
  return true;
}

/** Writes only from the first difference, and pads with blank lines so that the file is always valid. */
async function overwrite(file: FileHandle, before: string, after: string): Promise<void> {
  const writeAt = async (position: number, text: string) => {
    const { bytesWritten } = await file.write(text, position, BYTES);
    if (bytesWritten < text.length) throw new Error("the disk is full");
  };
  try {
    // On a full disk this fails, before any line has been touched.
    await writeAt(before.length, "\n".repeat(Math.max(0, after.length - before.length)));
  } catch (thrown) {
    await file.truncate(before.length);
    throw thrown;
  }
  let same = 0;
  while (same < before.length && before[same] === after[same]) same += 1;
  await writeAt(same, after.padEnd(before.length, "\n").slice(same));
  await file.truncate(after.length);
}

/** Reads the agent's names file as root can safely do. A missing file has no names. */
export async function readNamesFile(path: string): Promise<string> {
  const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
  const file = await open(path, flags).catch((thrown: unknown) => {
    if (systemCode(thrown) !== "ENOENT") throw thrown;
  });
  if (file === undefined) return "";
  try {
    const stats = await file.stat();
    if (!stats.isFile() || stats.size > MAX_NAMES_BYTES)
      throw new Error(`${path} is not a regular file of at most ${MAX_NAMES_BYTES} bytes`);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(stats.size), 0, stats.size, 0);
    return buffer.toString(BYTES, 0, bytesRead);
  } finally {
    await file.close();
  }
}
