import { appendFile } from "node:fs/promises";
import { join } from "node:path";
import { type AuthorScope, readScope } from "./author-scope.ts";
import { parseCredentials } from "./credentials.ts";
import { KeysError } from "./errors.ts";
import { ACCOUNTS_FILE, readIfExists, SERVER_FOLDER } from "./folders.ts";
import { credentialsFile } from "./login.ts";
import { type Claims, readToken } from "./token.ts";

/** One JSON object per line, `{ role, token }`. A token is useless without its holder's private key. */
const PEOPLE_FILE = "operators.jsonl";
/** `initKeys` makes credentials for these roles, each in a folder of the role's name. */
const BUILT_IN = ["admin", "monitor"];

/** Credentials that were issued to a person. */
export interface IssuedPerson {
  readonly name: string;
  readonly role: string;
  /** Set for an author with a scope. */
  readonly scope: AuthorScope | undefined;
  /** The person's public key. */
  readonly key: string;
  /** Unix ms. Undefined: the credentials do not expire. */
  readonly expiresMs: number | undefined;
  /** Credentials are also `revoked` when the role key that signed them has been removed. */
  readonly state: "active" | "expired" | "revoked";
}

interface PersonRecord {
  readonly role: string;
  readonly token: string;
}

/** Records newly issued credentials in a keys directory, for `listPeople`. */
export async function recordPerson(
  directory: string,
  { role, token }: PersonRecord,
): Promise<void> {
  // The leading newline separates this record from one that a crash cut short.
  const line = `\n${JSON.stringify({ role, token })}`;
  await appendFile(join(directory, PEOPLE_FILE), line, { mode: 0o600 });
}

/**
 * Lists the people of one control plane, oldest first, and counts the records that are unreadable.
 * Does not need the root keys. Throws KeysError `invalid-folder`.
 */
export async function listPeople(
  directory: string,
  prefix: string,
  nowMs: number,
): Promise<{ people: IssuedPerson[]; unreadable: number }> {
  const account = await readAccount(directory, prefix);
  const lines = (await readIfExists(join(directory, PEOPLE_FILE)))?.split("\n") ?? [];
  const records = [...(await builtInRecords(directory)), ...lines.filter(Boolean).map(parseRecord)];
  const readable = records.filter((record) => record !== undefined);
  const people = readable
    .filter(({ claims }) => claims.nats.issuer_account === account.sub)
    .map(({ role, claims }) => ({
      name: claims.name,
      role,
      scope: readScope(claims),
      key: claims.sub,
      expiresMs: claims.exp === undefined ? undefined : claims.exp * 1000,
      state: stateOf(claims, account, nowMs),
    }));
  return { people, unreadable: records.length - readable.length };
}

interface ParsedRecord {
  readonly role: string;
  readonly claims: Claims;
}

function parseRecord(line: string): ParsedRecord | undefined {
  try {
    const { role, token }: PersonRecord = JSON.parse(line);
    // At time 0, no token has expired.
    return { role, claims: readToken(token, 0) };
  } catch {
    return undefined;
  }
}

async function builtInRecords(directory: string): Promise<ParsedRecord[]> {
  const records: ParsedRecord[] = [];
  for (const role of BUILT_IN) {
    const text = await readIfExists(credentialsFile(join(directory, role), "control"));
    if (text !== undefined) {
      records.push({ role, claims: readToken(parseCredentials(text).token, 0) });
    }
  }
  return records;
}

/** Reads the control account from the servers' folder, which stays when the root keys go offline. */
async function readAccount(directory: string, prefix: string): Promise<Claims> {
  const file = join(directory, SERVER_FOLDER, ACCOUNTS_FILE);
  const tokens = (await readIfExists(file))?.match(/(?<=")[\w.-]+(?=")/g) ?? [];
  const accounts = tokens.map((token) => readToken(token, 0));
  const account = accounts.find(({ name }) => name === `${prefix}-control`);
  if (account !== undefined) return account;
  throw new KeysError("invalid-folder", `${file} has no account for prefix "${prefix}"`);
}

function stateOf(user: Claims, account: Claims, nowMs: number): IssuedPerson["state"] {
  const { signing_keys: signers, revocations } = account.nats;
  const isSigned = Array.isArray(signers) && signers.some(({ key }) => key === user.iss);
  const revokedAt: number | undefined = Object(revocations)[user.sub];
  if (!isSigned || (revokedAt !== undefined && user.iat <= revokedAt)) return "revoked";
  return user.exp !== undefined && user.exp * 1000 <= nowMs ? "expired" : "active";
}
