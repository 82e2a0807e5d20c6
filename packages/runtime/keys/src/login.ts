import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Credentials, parseCredentials } from "./credentials.ts";
import { KeysError } from "./errors.ts";
import type { AccountName } from "./roles.ts";
import { readToken } from "./token.ts";

/** A user's credentials and the CA that it trusts. */
export interface Login extends Credentials {
  /** The PEM certificate of the CA that must have signed the server's certificate. */
  readonly authority: string;
}

/**
 * Returns the current login. It is called for each use, so renewed keys apply without a restart.
 */
export type Keys = () => Login;

/** Returns the public key of a login's NATS account, which identifies its installation. The token may have expired. */
export function accountOf({ token }: Credentials): string {
  const { nats, iss } = readToken(token, 0);
  return String(nats.issuer_account ?? iss);
}

/** File name of the CA certificate in every keys folder. */
export const AUTHORITY_FILE = "ca.pem";

/** The name in every server certificate, regardless of the address used to reach the server. */
export const SERVER_NAME = "ringwall-nats";

/** Returns the path of an account's credentials file in a keys folder. */
export function credentialsFile(folder: string, account: AccountName): string {
  return join(folder, `${account}.creds`);
}

/**
 * Returns a login loader for a keys folder. The loader throws KeysError `invalid-folder` if the
 * files are missing.
 */
export function keysIn(folder: string, account: AccountName = "control"): Keys {
  return keysOf(credentialsFile(folder, account), join(folder, AUTHORITY_FILE));
}

/** Returns a login loader for a credentials file and a CA certificate file. */
export function keysOf(credentials: string, authority: string): Keys {
  // Cache the parsed credentials: deriving a key from its seed takes longer than the rest of a
  // login.
  let last: { readonly text: string; readonly parsed: Credentials } | undefined;
  return () => {
    const text = readKeyFile(credentials);
    if (last?.text !== text) last = { text, parsed: parseCredentials(text) };
    return { ...last.parsed, authority: readKeyFile(authority) };
  };
}

/** Reads a credentials or certificate file. Throws KeysError `invalid-folder`. */
export function readKeyFile(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    const reason = error instanceof Error && "code" in error ? ` (${error.code})` : "";
    throw new KeysError("invalid-folder", `keys can't be read: ${file}${reason}`, { cause: error });
  }
}
