import { parseCredentialsFile } from "@ringwall/wire/node";
import { KeysError } from "./errors.ts";
import { KeyPair } from "./nkey.ts";

/** A NATS user's JWT and key pair. */
export interface Credentials {
  readonly token: string;
  readonly key: KeyPair;
}

/** Formats credentials as a standard NATS `.creds` file. */
export function formatCredentials({ token, key }: Credentials): string {
  return [
    "-----BEGIN NATS USER JWT-----",
    token,
    "------END NATS USER JWT------",
    "",
    "-----BEGIN USER NKEY SEED-----",
    key.seed,
    "------END USER NKEY SEED------",
    "",
  ].join("\n");
}

/** Parses a `.creds` file. Throws KeysError `invalid-key`, which never quotes the secret input. */
export function parseCredentials(text: string): Credentials {
  const file = parseCredentialsFile(text);
  if (file === undefined) {
    throw new KeysError("invalid-key", "the credentials lack a NATS user JWT or seed");
  }
  return { token: file.token, key: KeyPair.fromSeed(file.seed) };
}

/** Returns a client's response to the server's login challenge: its JWT and the signed nonce. */
export function logIn({ token, key }: Credentials, nonce: string): { jwt: string; sig: string } {
  const signature = key.sign(Buffer.from(nonce));
  return { jwt: token, sig: Buffer.from(signature).toString("base64url") };
}
