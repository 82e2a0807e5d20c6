const DIGEST_BYTES = 32;
const SLOTS = 4096;

/**
 * Digests that were written out lately, each in the slot of its first bits. A wide change names the same few
 * thousands of times: as one text each they are kept once, hashed once and compared by reference.
 */
const recentBytes = new Uint8Array(SLOTS * DIGEST_BYTES);
const recentTexts = new Array<string>(SLOTS).fill("00".repeat(DIGEST_BYTES));

/** Made when it is needed: a browser imports this package, too, and has no Buffer. */
let digest: Buffer | undefined;

/** Bytes as lower-case hex digits. */
export function toHex(bytes: Uint8Array): string {
  if (bytes.length !== DIGEST_BYTES) {
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("hex");
  }
  const slot = (((bytes[0] ?? 0) << 8) | (bytes[1] ?? 0)) % SLOTS;
  const start = slot * DIGEST_BYTES;
  let same = 0;
  while (same < DIGEST_BYTES && recentBytes[start + same] === bytes[same]) same += 1;
  if (same < DIGEST_BYTES) {
    recentBytes.set(bytes, start);
    recentTexts[slot] = Buffer.from(recentBytes.buffer, start, DIGEST_BYTES).toString("hex");
  }
  return recentTexts[slot] ?? "";
}

/** Bytes of hex digits, as memory of their own; what is no hex ends them. */
export function fromHex(digits: string): Uint8Array<ArrayBuffer> {
  digest ??= Buffer.alloc(DIGEST_BYTES);
  const isDigest =
    digits.length === 2 * DIGEST_BYTES && digest.write(digits, "hex") === DIGEST_BYTES;
  return new Uint8Array(isDigest ? digest : Buffer.from(digits, "hex"));
}
