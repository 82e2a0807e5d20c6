// The one place that keeps private keys out of a Git repository that they were written into.
import {
  closeSync,
  constants,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { systemCode } from "@ringwall/basics";

/** The name of the file that `ignoreInGit` writes. */
export const IGNORE_FILE = ".gitignore";

/** The files that Ringwall itself puts into a keys folder, including the services' journals. */
const KEYS_FOLDER_FILE =
  /^((control|agents)\.creds|(ca|server|route)\.pem|(server|route|pending-join)\.key|(keys|context|signers|servers)\.json|accounts\.conf|(alerts|confirmations|quarantines|revocations|token-uses|workloads)\.jsonl)(\.tmp)?$/;
const CREDENTIALS_FILES = ["control.creds", "agents.creds"];

const { O_APPEND, O_CREAT, O_NOFOLLOW, O_WRONLY } = constants;

/**
 * Makes Git ignore these entries of a folder. A folder that holds nothing of the user's gets a
 * `.gitignore` with `*`. In any other, the names are appended to that file, so that Git still sees the
 * user's files. Synchronous, because the files of one folder are written concurrently.
 */
export function ignoreInGit(folder: string, names: readonly string[]): void {
  const file = join(folder, IGNORE_FILE);
  const present = readRules(file);
  if (present === undefined) return;
  const rules = present.split(/\r?\n/);
  if (rules.includes("*")) return;
  const isOurs = (name: string) => names.includes(name) || KEYS_FOLDER_FILE.test(name);
  const wanted = readdirSync(folder).every(isOurs) ? ["*"] : names.map((name) => `/${name}`);
  const missing = wanted.filter((rule) => !rules.includes(rule));
  if (missing.length === 0) return;
  // Root must not follow a link that the folder's owner has put there.
  const descriptor = openSync(file, O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW, 0o600);
  try {
    writeFileSync(descriptor, `${rules.at(-1) === "" ? "" : "\n"}${missing.join("\n")}\n`);
  } finally {
    closeSync(descriptor);
  }
}

/** Covers the logins in a directory's subfolders, such as those that an older release has written. */
export function ignoreLoginsInGit(directory: string): void {
  for (const name of readdirSync(directory)) {
    const folder = join(directory, name);
    const logins = CREDENTIALS_FILES.filter((file) => existsSync(join(folder, file)));
    if (logins.length > 0) ignoreInGit(folder, logins);
  }
}

/** Returns undefined for another user's file: root may have written it into a service's folder. */
function readRules(file: string): string | undefined {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    if (systemCode(error) === "ENOENT") return "";
    if (systemCode(error) === "EACCES") return undefined;
    throw error;
  }
}
