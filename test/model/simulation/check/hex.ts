/** Encodes bytes as hex. */
export function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("hex");
}

/** Abbreviates a digest for messages. */
export function short(digest: string): string {
  return digest === "" ? "-" : digest.slice(0, 8);
}
