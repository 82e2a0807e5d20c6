/**
 * A pack has manifests and sets of a snapshot of guests. Its frame holds each object's digest and
 * bytes, each after its length as a varint.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { messageOf, unwrap } from "@ringwall/basics";
import { unframe } from "@ringwall/files";
import { toHex } from "@ringwall/wire";

const PACK_MAGIC = "RWGPACK1";

/** Matches the names of packs, and of those that a killed process left unfinished. */
export const PACK_NAME = /^[0-9a-f]{32}\.pack(\.tmp)?$/;

/** Returns the objects of the packs among a directory's files, by hex digest. Damage is added to `faults`. */
export async function readPacks(
  directory: string,
  names: readonly string[],
  faults: string[],
): Promise<Map<string, Uint8Array>> {
  const objects = new Map<string, Uint8Array>();
  for (const name of names) {
    if (!PACK_NAME.test(name) || name.endsWith(".tmp")) continue;
    const path = join(directory, name);
    try {
      for (const [digest, bytes] of decodePack(await readFile(path))) objects.set(digest, bytes);
    } catch (thrown) {
      faults.push(`${path} is damaged: ${messageOf(thrown)}`);
    }
  }
  return objects;
}

/** Returns a pack's objects. Throws if it is invalid. */
function decodePack(bytes: Uint8Array): Map<string, Uint8Array> {
  const objects = new Map<string, Uint8Array>();
  const reader = new BinaryReader(unwrap(unframe(PACK_MAGIC, bytes)));
  // Copied, so that a body that is still in use does not keep the whole pack in memory.
  while (reader.pos < reader.len)
    objects.set(toHex(reader.bytes()), new Uint8Array(reader.bytes()));
  return objects;
}
