// Browser replacement for node:crypto: SHA-256 as in FIPS 180-4. Web Crypto is asynchronous only,
// but rule ids and partitions are computed in synchronous code.

const INITIAL = [
  0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19,
];
const BLOCK_BYTES = 64;
const LENGTH_BYTES = 8;

/** Round constants: the first 32 fractional bits of the cube roots of the first 64 primes. */
const CONSTANTS = Uint32Array.from(primes(64), (prime) => {
  const root = Math.cbrt(prime);
  return Math.floor((root - Math.floor(root)) * 2 ** 32);
});

function primes(count: number): number[] {
  const found: number[] = [];
  for (let candidate = 2; found.length < count; candidate += 1) {
    if (found.every((prime) => candidate % prime !== 0)) found.push(candidate);
  }
  return found;
}

/** SHA-256 of bytes. */
export function sha256(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  const blocks = Math.ceil((bytes.length + 1 + LENGTH_BYTES) / BLOCK_BYTES);
  const padded = new Uint8Array(blocks * BLOCK_BYTES);
  padded.set(bytes);
  padded[bytes.length] = 0x80;
  const view = new DataView(padded.buffer);
  view.setBigUint64(padded.length - LENGTH_BYTES, BigInt(bytes.length) * 8n);
  const state = Uint32Array.from(INITIAL);
  const words = new Uint32Array(BLOCK_BYTES);
  for (let at = 0; at < padded.length; at += BLOCK_BYTES) {
    for (let word = 0; word < 16; word += 1) words[word] = view.getUint32(at + word * 4);
    compress(state, words);
  }
  const digest = new Uint8Array(32);
  const out = new DataView(digest.buffer);
  for (const [at, word] of state.entries()) out.setUint32(at * 4, word);
  return digest;
}

function compress(state: Uint32Array, words: Uint32Array): void {
  const word = (at: number) => words[at] ?? 0;
  for (let at = 16; at < BLOCK_BYTES; at += 1) {
    const [near, far] = [word(at - 2), word(at - 15)];
    const low = rotate(far, 7) ^ rotate(far, 18) ^ (far >>> 3);
    const high = rotate(near, 17) ^ rotate(near, 19) ^ (near >>> 10);
    words[at] = word(at - 16) + low + word(at - 7) + high;
  }
  let [a = 0, b = 0, c = 0, d = 0, e = 0, f = 0, g = 0, h = 0] = state;
  for (let at = 0; at < BLOCK_BYTES; at += 1) {
    const mixed = rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25);
    const chosen = (e & f) ^ (~e & g);
    const first = (h + mixed + chosen + (CONSTANTS[at] ?? 0) + word(at)) | 0;
    const turned = rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22);
    const second = (turned + ((a & b) ^ (a & c) ^ (b & c))) | 0;
    [h, g, f, e, d, c, b, a] = [g, f, e, (d + first) | 0, c, b, a, (first + second) | 0];
  }
  for (const [at, value] of [a, b, c, d, e, f, g, h].entries()) {
    state[at] = (state[at] ?? 0) + value;
  }
}

function rotate(value: number, bits: number): number {
  return (value >>> bits) | (value << (32 - bits));
}

type Encoding = "hex" | "binary" | "buffer";

function encode(digest: Uint8Array, encoding: Encoding | undefined): string | Uint8Array {
  if (encoding === "binary") return String.fromCharCode(...digest);
  if (encoding !== "hex") return digest;
  return Array.from(digest, (byte) => byte.toString(16).padStart(2, "0")).join("");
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
  const parts: Uint8Array[] = [];
  const hasher = {
    update(input: string | Uint8Array) {
      parts.push(bytesOf(input));
      return hasher;
    },
    digest(encoding?: Encoding): string | Uint8Array {
      const all = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
      let at = 0;
      for (const part of parts) {
        all.set(part, at);
        at += part.length;
      }
      return encode(sha256(all), encoding);
    },
  };
  return hasher;
}
