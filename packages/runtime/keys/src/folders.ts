import { existsSync } from "node:fs";
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { systemCode } from "@ringwall/basics";
import { createUser } from "./account.ts";
import { writeLogin } from "./context.ts";
import { parseCredentials } from "./credentials.ts";
import { KeysError } from "./errors.ts";
import { credentialsFile, SERVER_NAME } from "./login.ts";
import type { KeyPair } from "./nkey.ts";
import { roleTag } from "./people.ts";
import type { AccountName, RoleName } from "./roles.ts";
import { createRoot, type Plane, type Root, signerOf, withPlane } from "./root.ts";
import { formatRoot, parseRoot } from "./root-file.ts";
import { readRouteHosts, writeRouteCertificate } from "./route-certificate.ts";
import { writeSecret } from "./secret-file.ts";
import { nextIssueTime, preloadedAccounts, serverAccounts } from "./server-accounts.ts";
import { writeSigners } from "./signers.ts";

type Accounts = Readonly<Partial<Record<AccountName, RoleName>>>;

/** The control plane's services in startup order, with their role in each account. */
const SERVICES = {
  "version-keeper": { control: "version-keeper" },
  registrar: { control: "registrar" },
  renderer: { control: "renderer" },
  "agent-gateway": { control: "agent-gateway", agents: "relay" },
  "flow-keeper": { control: "flow-keeper" },
} satisfies Readonly<Record<string, Accounts>>;

/** The client folders that `ringwall keys init` writes, with each client's role in each account. */
const CLIENTS = {
  ...SERVICES,
  backup: { control: "backup" },
  monitor: { control: "monitor" },
  admin: { control: "admin" },
} satisfies Readonly<Record<string, Accounts>>;

/** A service's name, which also identifies its program, its keys folder and its part in `serve`. */
export type ServiceName = keyof typeof SERVICES;

/**
 * All control plane services. Code that runs, checks or creates keys for services uses this list.
 */
// The cast is safe: an object literal has exactly the keys of its type.
export const SERVICE_NAMES = Object.keys(SERVICES) as readonly ServiceName[];

/** The folder that holds the root signing keys. */
export const ROOT_FOLDER = "root";
/** The folder that holds the NATS servers' certificates and accounts. */
export const SERVER_FOLDER = "nats";
/** The folder with the keys of scheduled backups. */
export const BACKUP_FOLDER = "backup";
/** File in the servers' folder that lists the trusted operator and accounts. */
export const ACCOUNTS_FILE = "accounts.conf";
const ROOT_FILE = "keys.json";
const CERTIFICATE_DAYS = 825;

/** Options for `initKeys`. */
export interface InitOptions {
  /** Prefix of the control plane. */
  readonly prefix: string;
  /** Comma-separated NATS server URLs, as services and people reach them. */
  readonly url: string;
  readonly nowMs: number;
  /** The servers of a cluster. Default: those of the existing route certificate, if there is one. */
  readonly routeHosts?: readonly string[];
}

/**
 * Creates the keys for a NATS deployment and one control plane on it: a `root` folder with all
 * signing keys, a `nats` folder for the servers, and one folder per service. Existing keys are
 * kept, so a newer build can run it again to add what is missing. A role whose permissions changed
 * gets a new signing key.
 */
export async function initKeys(directory: string, options: InitOptions): Promise<Root> {
  const { prefix, url, nowMs } = options;
  const existing = await readRoot(directory);
  if (existing === undefined && isKeysDirectory(directory)) {
    // New root keys would replace every key in the directory and lock the whole fleet out.
    throw new KeysError(
      "invalid-folder",
      `${directory} holds keys, but its root keys are offline; put the folder \`root\` back first`,
    );
  }
  const root = withPlane(existing ?? (await createRoot(nowMs)), prefix);
  await writeKeys(directory, root, options);
  const plane = root.planes.get(prefix);
  if (plane !== undefined) {
    await writeClients(directory, plane, { url, nowMs, authority: root.authority.certificate });
  }
  return root;
}

/** Returns whether `initKeys` has written to a directory, even if its root keys are offline. */
export function isKeysDirectory(directory: string): boolean {
  return existsSync(join(directory, SERVER_FOLDER, ACCOUNTS_FILE));
}

/**
 * Reads the root keys in a keys directory, or returns undefined if there are none. Throws
 * KeysError.
 */
export async function readRoot(directory: string): Promise<Root | undefined> {
  const text = await readIfExists(join(directory, ROOT_FOLDER, ROOT_FILE));
  return text === undefined ? undefined : parseRoot(text);
}

/** Writes the root keys and the servers' folder. */
export async function writeKeys(
  directory: string,
  root: Root,
  { url, nowMs, routeHosts }: Omit<InitOptions, "prefix">,
): Promise<void> {
  const { createServerCertificate } = await import("./certificate.ts");
  const folder = join(directory, SERVER_FOLDER);
  await mkdir(join(directory, ROOT_FOLDER), { recursive: true, mode: 0o700 });
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await writeSecret(join(directory, ROOT_FOLDER, ROOT_FILE), formatRoot(root));
  // Ringwall's clients verify only SERVER_NAME. The other names are for tools that verify the host
  // name.
  const names = [SERVER_NAME, ...new Set(["localhost", "127.0.0.1", "::1", ...hostsOf(url)])];
  const validity = { nowMs, days: CERTIFICATE_DAYS };
  const { certificate, key } = createServerCertificate(root.authority, names, validity);
  await Promise.all([
    writeAccounts(directory, root, nowMs),
    writeSecret(join(folder, "server.pem"), certificate),
    writeSecret(join(folder, "server.key"), key),
  ]);
  const hosts = routeHosts ?? (await readRouteHosts(folder));
  if (hosts !== undefined) await writeRouteCertificate(folder, root.authority, hosts, validity);
}

/** Writes the accounts into the servers' folder, and returns their issue time. */
export async function writeAccounts(directory: string, root: Root, nowMs: number): Promise<number> {
  const file = join(directory, SERVER_FOLDER, ACCOUNTS_FILE);
  const previous = await readIfExists(file);
  const issuedMs = nextIssueTime(nowMs, previous);
  await writeSecret(file, serverAccounts(root, issuedMs, previous));
  return issuedMs;
}

/**
 * Replaces the accounts in one server's copy of the keys directory. Returns false, and changes
 * nothing, if that copy is not from these root keys.
 */
export async function replaceAccounts(
  directory: string,
  root: Root,
  issuedMs: number,
): Promise<boolean> {
  const file = join(directory, SERVER_FOLDER, ACCOUNTS_FILE);
  const previous = (await readIfExists(file)) ?? "";
  if (!preloadedAccounts(previous).has(root.system.key.publicKey)) return false;
  await writeSecret(file, serverAccounts(root, issuedMs, previous));
  return true;
}

interface ClientOptions {
  readonly url: string;
  readonly nowMs: number;
  readonly authority: string;
}

async function writeClients(directory: string, plane: Plane, parts: ClientOptions): Promise<void> {
  const { url, nowMs, authority } = parts;
  const writes = Object.entries(CLIENTS).map(async ([name, accounts]) => {
    const folder = join(directory, name);
    for (const [account, role] of Object.entries(accounts)) {
      // The cast is safe: the entries of CLIENTS are keyed by account name.
      const home = account as AccountName;
      const kept = await userKeyIn(credentialsFile(folder, home));
      const signer = signerOf(plane[home], role);
      const own = {
        name,
        nowMs,
        tags: [roleTag(role)],
        ...(kept === undefined ? {} : { key: kept }),
      };
      const user = createUser(plane[home].key.publicKey, signer, own);
      await writeLogin(folder, home, { ...user, authority }, url);
    }
  });
  await Promise.all(writes);
  await writeSigners(join(directory, "registrar"), plane);
}

function hostsOf(url: string): string[] {
  return url.split(",").flatMap((part) => {
    const parsed = URL.parse(part.includes("://") ? part.trim() : `nats://${part.trim()}`);
    return parsed === null || parsed.hostname === ""
      ? []
      : [parsed.hostname.replace(/^\[|\]$/g, "")];
  });
}

async function userKeyIn(file: string): Promise<KeyPair | undefined> {
  const text = await readIfExists(file);
  return text === undefined ? undefined : parseCredentials(text).key;
}

/** Reads a text file, or returns undefined if it does not exist. Throws KeysError. */
export async function readIfExists(file: string): Promise<string | undefined> {
  try {
    return await readFile(file, "utf8");
  } catch (error) {
    if (systemCode(error) === "ENOENT") return undefined;
    throw new KeysError("invalid-folder", `${file} can't be read`, { cause: error });
  }
}
