import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type Bus, isDenied } from "@ringwall/bus/client";
import { count } from "@ringwall/client";
import { type Check, fail, warn } from "@ringwall/host-setup/check";
import { findDefaultKeys } from "@ringwall/installation";
import { ACCOUNT_LOOKUP, ACCOUNTS_FILE, missingRevocations, SERVER_FOLDER } from "@ringwall/keys";

const SUBJECT = "revocations";
const LOOKUP_MS = 3000;

/**
 * Reports the people and services that the keys directory on this machine has revoked, but that NATS
 * accepts, as after a disk snapshot. Checks nothing without such a directory, or for a role other than
 * admin.
 */
export async function revocationChecks(
  bus: Bus,
  account: string,
  context: string | undefined,
): Promise<Check[]> {
  for (const directory of [context && dirname(context), "keys", findDefaultKeys()]) {
    if (!directory) continue;
    const file = join(directory, SERVER_FOLDER, ACCOUNTS_FILE);
    const text = await readFile(file, "utf8").catch(() => "");
    if (text.includes(account)) return compare(bus, directory, text);
  }
  return [];
}

async function compare({ nc }: Bus, directory: string, text: string): Promise<Check[]> {
  let missing: string[] | undefined;
  try {
    const answer = await nc.request(ACCOUNT_LOOKUP, "", { timeout: LOOKUP_MS });
    missing = missingRevocations(text, answer.string());
  } catch (error) {
    if (isDenied(error)) return [];
  }
  const todo = `ringwall keys apply ${directory}`;
  if (missing === undefined) return [warn(SUBJECT, "not checked: NATS sent no account", todo)];
  if (missing.length === 0) return [];
  return [fail(SUBJECT, `NATS accepts ${count(missing.length, "revoked key")}`, todo)];
}
