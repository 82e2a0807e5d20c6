import { readFileSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { systemCode } from "@ringwall/basics";
import { formatCredentials } from "./credentials.ts";
import { KeysError } from "./errors.ts";
import { AUTHORITY_FILE, credentialsFile, type Keys, keysOf, type Login } from "./login.ts";
import type { AccountName } from "./roles.ts";
import { writeSecret } from "./secret-file.ts";

/** NATS connection settings from a context file, in the format that `nats --context` also reads. */
export interface Context {
  readonly url: string;
  readonly keys: Keys;
  /** PEM files to present to a server that verifies client certificates. */
  readonly clientCertificate?: { readonly certFile: string; readonly keyFile: string };
  /** Prefix of inbox subjects. It is placed below the user's own `_INBOX.<key>`. */
  readonly inboxPrefix?: string;
  /** Where to remember the servers that the cluster announces. They are tried when `url` fails. */
  readonly serversFile?: string | undefined;
}

/** The server URL, credentials file and CA certificate file of a context. */
export interface ContextFiles {
  readonly url: string;
  readonly creds: string;
  readonly ca: string;
  readonly serversFile?: string;
}

const CONTEXT_FILE = "context.json";

/** Returns the path of the context file in a keys folder. */
export function contextFile(folder: string): string {
  return join(folder, CONTEXT_FILE);
}

/** Reads a context file. Throws KeysError `invalid-folder`. */
export function readContext(file: string): Context {
  const { url, creds, ca } = readContextFiles(file);
  return { url, keys: keysOf(creds, ca) };
}

/** Reads a context file without opening the files it names. Throws KeysError `invalid-folder`. */
export function readContextFiles(file: string): ContextFiles {
  let fields: Readonly<Record<string, unknown>>;
  try {
    fields = Object(JSON.parse(readFileSync(file, "utf8")));
  } catch (error) {
    const reason = systemCode(error) ?? "invalid JSON";
    throw new KeysError("invalid-folder", `cannot read context ${file}: ${reason}`, {
      cause: error,
    });
  }
  const { url, creds, ca } = fields;
  if (typeof url !== "string" || typeof creds !== "string" || typeof ca !== "string") {
    throw new KeysError("invalid-folder", `context ${file} must set url, creds and ca`);
  }
  const place = dirname(resolve(file));
  return { url, creds: resolve(place, creds), ca: resolve(place, ca) };
}

/** Writes a keys folder for one user: credentials, CA certificate and context file. */
export async function writeLogin(
  folder: string,
  account: AccountName,
  login: Login,
  url: string,
): Promise<void> {
  const place = resolve(folder);
  const creds = credentialsFile(place, account);
  const ca = join(place, AUTHORITY_FILE);
  await mkdir(place, { recursive: true, mode: 0o700 });
  const context = { url, creds, ca, inbox_prefix: `_INBOX.${login.key.publicKey}` };
  await Promise.all([
    writeSecret(ca, login.authority),
    writeSecret(contextFile(place), `${JSON.stringify(context, null, 2)}\n`),
  ]);
  // Write the credentials last, so that a reader that finds them also finds the other files.
  await writeSecret(creds, formatCredentials(login));
}
