import { realpath } from "node:fs/promises";
import { dirname, join } from "node:path";
import { messageOf, OperatorError } from "@ringwall/basics";
import { type AccountPush, pushAccounts } from "@ringwall/bus/client";
import {
  ACCOUNTS_FILE,
  keysSecretName,
  type Root,
  replaceAccounts,
  SERVER_FOLDER,
  writeAccounts,
} from "@ringwall/keys";
import { readClusterFolders } from "@ringwall/server-setup";
import { withKeyErrors } from "../input/key-errors.ts";
import type { Out } from "../output/out.ts";
import type { Session } from "../session.ts";
import { parseClusterUrl } from "./cluster-url.ts";
import { withNatsUrl } from "./open-tunnel.ts";

/** The accounts to distribute: those of the root keys in a keys directory. */
export interface AccountChange {
  readonly directory: string;
  readonly root: Root;
  readonly url: string;
  /** The servers that must confirm. Default: all. */
  readonly required?: readonly string[];
}

/**
 * Writes the accounts into the keys directory and the servers' folders beside it, and pushes them to
 * the running servers. Throws OperatorError unless every server confirms them: `not-converged` if
 * some do.
 */
export async function distributeAccounts(
  { globals, out }: Session,
  { directory, root, url, required }: AccountChange,
): Promise<AccountPush> {
  const { issuedMs, serverNames } = await writeFolders(out, directory, root);
  const options = { ...globals, issuedMs, serverNames };
  const push = await withKeyErrors(() =>
    withNatsUrl(url, (server) => pushAccounts(server, root, Date.now(), options)),
  );
  const { confirmed, unconfirmed } = push;
  const file = join(directory, SERVER_FOLDER, ACCOUNTS_FILE);
  const isChart = parseClusterUrl(url) !== undefined;
  const copy = isChart
    ? `${ACCOUNTS_FILE} in the Secret ${keysSecretName(SERVER_FOLDER)}`
    : `its ${ACCOUNTS_FILE}`;
  if (required?.every((name) => confirmed.includes(name)) ?? unconfirmed.length === 0) {
    if (isChart) out.note(`in case a server loses its volume, replace ${copy} with ${file}`);
    return push;
  }
  const total = confirmed.length + unconfirmed.length;
  const message = `only ${confirmed.length} of ${total} NATS servers confirmed the accounts`;
  throw new OperatorError("not-converged", message, {
    lines: [
      ...unconfirmed.map(({ name, reason }) => `${name || "another server"} ${reason}`),
      "Such a server accepts revoked keys until it has synced with the others.",
      `Before it starts, replace ${copy} with:`,
      `  ${file}`,
    ],
    hint: `once all servers run, check with: ringwall keys apply ${directory}`,
    data: { servers: { confirmed, unconfirmed } },
  });
}

/** Only warns on failure: a read-only folder must not keep a revocation from the running servers. */
async function writeFolders(
  out: Out,
  directory: string,
  root: Root,
): Promise<{ issuedMs: number; serverNames: string[] }> {
  const warn = (error: unknown): undefined => {
    out.warn(`a server's folder may keep its old accounts: ${messageOf(error)}`);
  };
  const issuedMs = (await writeAccounts(directory, root, Date.now()).catch(warn)) ?? Date.now();
  const folders = await readClusterFolders(dirname(await realpath(directory))).catch(warn);
  const serverNames: string[] = [];
  for (const { folder, name } of folders ?? []) {
    const isOurs = await replaceAccounts(join(folder, "keys"), root, issuedMs).catch(warn);
    if (isOurs) serverNames.push(name);
  }
  return { issuedMs, serverNames };
}
