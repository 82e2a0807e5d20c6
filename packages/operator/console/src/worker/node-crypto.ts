// Replaces node:crypto in the browser. Web Crypto is asynchronous only, but rule ids and partitions
// are computed in synchronous code.
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex } from "@noble/hashes/utils.js";

type Encoding = "hex" | "binary" | "buffer";

function encode(digest: Uint8Array, encoding: Encoding | undefined): string | Uint8Array {
  if (encoding === "binary") return String.fromCharCode(...digest);
  return encoding === "hex" ? bytesToHex(digest) : digest;
}

function bytesOf(input: string | Uint8Array): Uint8Array {
  return typeof input === "string" ? new TextEncoder().encode(input) : input;
}

function checkAlgorithm(algorithm: string): void {
  if (algorithm !== "sha256")
    throw new RangeError(`the browser build supports only sha256, not ${algorithm}`);
}

/** `hash` of node:crypto, for SHA-256. */
export function hash(
  algorithm: string,
  input: string | Uint8Array,
  encoding: Encoding = "hex",
): string | Uint8Array {
  checkAlgorithm(algorithm);
  return encode(sha256(bytesOf(input)), encoding);
}

/** `createHash` of node:crypto, for SHA-256. */
export function createHash(algorithm: string) {
  checkAlgorithm(algorithm);
  const state = sha256.create();
  const hasher = {
    update(input: string | Uint8Array) {
      state.update(bytesOf(input));
      return hasher;
    },
    digest(encoding?: Encoding): string | Uint8Array {
      return encode(state.digest(), encoding);
    },
  };
  return hasher;
}
