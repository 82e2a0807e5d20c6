import type { BinaryReader, BinaryWriter } from "@bufbuild/protobuf/wire";
import type { BodyWithSets } from "@ringwall/guest-tables";
import { encodeManifest } from "@ringwall/rendered";
import { toHex } from "@ringwall/wire";

/**
 * Writes a body's manifest as a patch of `base`, so that its size does not grow with the number of
 * rules. A patch names its base and the set digests to replace in it. Whatever still differs follows
 * as the lengths of the common prefix and suffix, and the bytes between them.
 */
export function writeManifestPatch(
  writer: BinaryWriter,
  body: BodyWithSets,
  base: BodyWithSets | undefined,
  replacedSets: ReadonlyMap<string, string>,
): void {
  const [before, after] = [bytesOf(base), bytesOf(body)];
  writer.bytes(Buffer.from(base?.digest ?? "", "hex")).uint32(replacedSets.size);
  for (const [fromDigest, toDigest] of replacedSets) {
    const [from, to] = [Buffer.from(fromDigest, "hex"), Buffer.from(toDigest, "hex")];
    writer.bytes(from).bytes(to);
    replaceAll(before, from, to);
  }
  const shorter = Math.min(before.length, after.length);
  let prefix = before.equals(after) ? shorter : 0;
  while (prefix < shorter && before[prefix] === after[prefix]) prefix += 1;
  let suffix = 0;
  // `Buffer.at` would take a twelfth of an agent's time for a rule of all guests.
  const [lastBefore, lastAfter] = [before.length - 1, after.length - 1];
  while (prefix + suffix < shorter && before[lastBefore - suffix] === after[lastAfter - suffix])
    suffix += 1;
  writer.uint32(prefix).uint32(suffix);
  writer.bytes(after.subarray(prefix, after.length - suffix));
}

/** Reads a patch and returns the encoded manifest. `bodies` holds its base, by digest. */
export function readManifestPatch(
  reader: BinaryReader,
  bodies: ReadonlyMap<string, BodyWithSets>,
): Uint8Array {
  const base = bytesOf(bodies.get(toHex(reader.bytes())));
  for (let left = reader.uint32(); left > 0; left -= 1) {
    replaceAll(base, reader.bytes(), reader.bytes());
  }
  const prefix = base.subarray(0, reader.uint32());
  const suffix = base.subarray(base.length - reader.uint32());
  return Buffer.concat([prefix, reader.bytes(), suffix]);
}

function replaceAll(bytes: Buffer, from: Uint8Array, to: Uint8Array): void {
  for (let at = bytes.indexOf(from); at >= 0; at = bytes.indexOf(from, at + to.length)) {
    bytes.set(to, at);
  }
}

function bytesOf(body: BodyWithSets | undefined): Buffer {
  const { buffer, byteOffset, byteLength } = encodeManifest(body?.policy);
  return Buffer.from(buffer, byteOffset, byteLength);
}
