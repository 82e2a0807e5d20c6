import { type BodyDigest, fromHex, toHex } from "@ringwall/wire";

/** Converts a hex digest to its 32 bytes. */
export function digestBytes(digest: BodyDigest): Uint8Array {
  return fromHex(digest);
}

/** Converts a digest from the wire to hex. Returns undefined unless it has 32 bytes. */
export function digestToHex(bytes: Uint8Array): BodyDigest | undefined {
  if (bytes.length !== 32) return undefined;
  // 32 bytes in hex are exactly the text form of a body digest.
  return toHex(bytes) as BodyDigest;
}
