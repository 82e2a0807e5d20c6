import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto";

/** What the console must remember while a browser is at the identity provider. */
export interface PendingSignIn {
  readonly state: string;
  readonly nonce: string;
  readonly codeVerifier: string;
  /** Query string of the view to open afterwards. */
  readonly search: string;
  /** True if the console started it after a session ended, without the user. */
  readonly isSilent: boolean;
}

export const SIGN_IN_TIMEOUT_MS = 600_000;

const CIPHER = "aes-256-gcm";
const IV_BYTES = 12;
const TAG_BYTES = 16;

/**
 * Encrypts pending sign-ins for a cookie. Anyone can start a sign-in, so the server stores nothing
 * for one: a flood of them can neither use up memory nor evict another user's.
 */
export class PendingSignIns {
  readonly #key = randomBytes(32);

  seal(pending: PendingSignIn, nowMs: number): string {
    const iv = randomBytes(IV_BYTES);
    const cipher = createCipheriv(CIPHER, this.#key, iv);
    const text = JSON.stringify([nowMs + SIGN_IN_TIMEOUT_MS, pending]);
    const encrypted = Buffer.concat([cipher.update(text), cipher.final()]);
    return Buffer.concat([iv, cipher.getAuthTag(), encrypted]).toString("base64url");
  }

  /** Returns undefined if the cookie has expired, was altered, or is from another process. */
  open(cookie: string, nowMs: number): PendingSignIn | undefined {
    const bytes = Buffer.from(cookie, "base64url");
    try {
      const iv = bytes.subarray(0, IV_BYTES);
      const cipher = createDecipheriv(CIPHER, this.#key, iv, { authTagLength: TAG_BYTES });
      cipher.setAuthTag(bytes.subarray(IV_BYTES, IV_BYTES + TAG_BYTES));
      const text = Buffer.concat([
        cipher.update(bytes.subarray(IV_BYTES + TAG_BYTES)),
        cipher.final(),
      ]);
      const [expiresMs, pending]: [number, PendingSignIn] = JSON.parse(text.toString());
      return nowMs < expiresMs ? pending : undefined;
    } catch {
      return undefined;
    }
  }
}
