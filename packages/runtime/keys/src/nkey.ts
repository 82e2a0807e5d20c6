import {
  createPrivateKey,
  createPublicKey,
  type KeyObject,
  randomBytes,
  sign,
  verify,
} from "node:crypto";
import { base32nopad } from "@scure/base";
import { KeysError } from "./errors.ts";

/** The type of an NKey. Its encoded public key starts with the type's initial. */
export type KeyKind = "operator" | "account" | "user";

/** The prefix byte of a public key. Its top five bits encode the letter O, A or U in base32. */
const PREFIX: Readonly<Record<KeyKind, number>> = { operator: 14 << 3, account: 0, user: 20 << 3 };
const SEED_PREFIX = 18 << 3;

const KEY_BYTES = 32;
/** The DER prefixes of a raw 32-byte Ed25519 key in PKCS #8 and in SPKI. */
const PRIVATE_HEAD = Buffer.from("302e020100300506032b657004220420", "hex");
const PUBLIC_HEAD = Buffer.from("302a300506032b6570032100", "hex");

/**
 * A NATS NKey pair (Ed25519). Signs with node:crypto, about 20 times faster than pure JavaScript.
 */
export class KeyPair {
  readonly kind: KeyKind;
  readonly publicKey: string;
  readonly #seed: Uint8Array;
  readonly #key: KeyObject;

  private constructor(kind: KeyKind, seed: Uint8Array) {
    this.kind = kind;
    this.#seed = seed;
    const der = Buffer.concat([PRIVATE_HEAD, seed]);
    this.#key = createPrivateKey({ key: der, format: "der", type: "pkcs8" });
    const spki = createPublicKey(this.#key).export({ format: "der", type: "spki" });
    this.publicKey = encode([PREFIX[kind]], spki.subarray(PUBLIC_HEAD.length));
  }

  /** Generates a key pair from 32 random bytes. */
  static create(kind: KeyKind, random: Uint8Array = randomBytes(KEY_BYTES)): KeyPair {
    return new KeyPair(kind, random);
  }

  /**
   * Parses a seed (`SO…`, `SA…`, `SU…`). Throws KeysError `invalid-key`, which never quotes the
   * seed.
   */
  static fromSeed(text: string): KeyPair {
    const bytes = decode(text);
    const [first = 0, second = 0] = bytes ?? [];
    const prefix = ((first & 7) << 5) | (second >>> 3);
    const kind = kindOf(prefix);
    if (bytes?.length !== KEY_BYTES + 2 || (first & 0xf8) !== SEED_PREFIX || kind === undefined) {
      throw new KeysError("invalid-key", "not a valid NATS operator, account or user seed");
    }
    return new KeyPair(kind, bytes.slice(2));
  }

  /** The encoded private seed. Anyone who has it can sign as this key. */
  get seed(): string {
    const prefix = PREFIX[this.kind];
    return encode([SEED_PREFIX | (prefix >>> 5), (prefix & 31) << 3], this.#seed);
  }

  /** Returns the 64-byte Ed25519 signature of `bytes`. */
  sign(bytes: Uint8Array): Uint8Array {
    return sign(null, bytes, this.#key);
  }

  /** Keeps the seed out of logs and errors. */
  toJSON(): string {
    return this.publicKey;
  }
}

/** True if the text is a public key of this kind. */
export function isPublicKey(kind: KeyKind, text: string): boolean {
  const bytes = decode(text);
  return bytes?.length === KEY_BYTES + 1 && bytes[0] === PREFIX[kind];
}

/** Verifies a signature. Returns false if `publicKey` is not a valid key. */
export function isSignedBy(publicKey: string, bytes: Uint8Array, signature: Uint8Array): boolean {
  return signatureCheck(publicKey)(bytes, signature);
}

/**
 * A signature verifier for one public key. Worth reusing: parsing the key costs as much as one
 * check.
 */
export type SignatureCheck = (bytes: Uint8Array, signature: Uint8Array) => boolean;

/** Returns a verifier for a public key. If the key is invalid, the verifier rejects everything. */
export function signatureCheck(publicKey: string): SignatureCheck {
  const raw = decode(publicKey);
  if (raw?.length !== KEY_BYTES + 1 || kindOf(raw[0] ?? -1) === undefined) return () => false;
  const der = Buffer.concat([PUBLIC_HEAD, raw.subarray(1)]);
  const key = createPublicKey({ key: der, format: "der", type: "spki" });
  return (bytes, signature) => verify(null, bytes, key, signature);
}

function kindOf(prefix: number): KeyKind | undefined {
  return (Object.keys(PREFIX) as KeyKind[]).find((kind) => PREFIX[kind] === prefix); // PREFIX's keys
}

// Encodes prefix, key and a little-endian CRC-16 in base32.
function encode(prefix: readonly number[], key: Uint8Array): string {
  const bytes = Uint8Array.of(...prefix, ...key, 0, 0);
  const checksum = crc16(bytes.subarray(0, -2));
  bytes[bytes.length - 2] = checksum & 0xff;
  bytes[bytes.length - 1] = checksum >>> 8;
  return base32nopad.encode(bytes);
}

function decode(text: string): Uint8Array | undefined {
  // The library throws for any other text. These lengths are those of a public key and a seed.
  if (!/^[A-Z2-7]{56}(?:[A-Z2-7][AEIMQUY4])?$/.test(text)) return undefined;
  const bytes = base32nopad.decode(text);
  const body = bytes.subarray(0, -2);
  const [low = 0, high = 0] = bytes.subarray(-2);
  return crc16(body) === (low | (high << 8)) ? body : undefined;
}

/** CRC-16/XMODEM. */
function crc16(bytes: Uint8Array): number {
  let crc = 0;
  for (const byte of bytes) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit += 1) {
      crc = (crc & 0x8000) === 0 ? crc << 1 : (crc << 1) ^ 0x1021;
    }
    crc &= 0xffff;
  }
  return crc;
}
