import { createHash } from "node:crypto";

/** Maximum length of the `Rw-Auth` header. */
const AUTH_BYTES = 2048;

/** A user's JWT and the key that it was issued for. A key pair of the NATS client fits `key`. */
export interface Signer {
  readonly token: string;
  readonly key: { sign(bytes: Uint8Array): Uint8Array };
}

/** The parts of a request that its signature covers. */
export interface Request {
  readonly subject: string;
  readonly payload: Uint8Array;
  /** Signing time in Unix milliseconds. */
  readonly atMs: number;
}

/** The contents of a request's `Rw-Auth` header. */
export interface Auth {
  readonly token: string;
  readonly atMs: number;
  readonly signature: Uint8Array;
}

/** Signs a request and returns the value of its `Rw-Auth` header. */
export function signRequest({ token, key }: Signer, request: Request): string {
  const signature = Buffer.from(key.sign(signedBytes(request))).toString("base64url");
  return `${token} ${request.atMs} ${signature}`;
}

/** Parses an `Rw-Auth` header, or returns undefined if it is malformed. Does not verify it. */
export function readAuth(header: string): Auth | undefined {
  const [token = "", time = "", signature = "", ...more] = header.split(" ");
  return header.length > AUTH_BYTES || !/^\d{1,15}$/.test(time) || more.length > 0
    ? undefined
    : { token, atMs: Number(time), signature: Buffer.from(signature, "base64url") };
}

/**
 * Returns the bytes that a request signature covers. The leading byte 255 provides domain
 * separation: at login a client signs any nonce the server sends, with the same key. A nonce is
 * text, and UTF-8 never contains 255, so a server cannot obtain a request signature that way.
 */
export function signedBytes({ subject, payload, atMs }: Request): Uint8Array {
  const digest = createHash("sha256").update(payload).digest();
  return Buffer.concat([Uint8Array.of(255), Buffer.from(`${subject}\n${atMs}\n`), digest]);
}
