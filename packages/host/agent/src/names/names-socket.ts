/**
 * Lets the CLI read what the running agent has learned from DNS. Names reveal what other users do,
 * so they are served only on a Unix socket in a private directory.
 */

import { once } from "node:events";
import { type FileHandle, open, rm } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import type { LearnedAddress, NameCounts } from "@ringwall/domain-names";

// An ESM import would load Node's WebSocket client too, which takes 11 MiB.
const { createServer, get } = process.getBuiltinModule("node:http");

const TIMEOUT_MS = 20_000;

/** The state of an agent's name learner. */
export interface NamesView {
  readonly resolvers: readonly string[];
  /** Why some of the host's resolvers may not be trusted. Absent or empty if all are. */
  readonly resolverProblem?: string;
  readonly observes: boolean;
  readonly graceSeconds: number;
  /** Why nothing is learned. Empty if there is no problem. */
  readonly problem: string;
  readonly counts: NameCounts;
  /** Empty in a summary. */
  readonly names: readonly LearnedAddress[];
}

export type NamesDetail = "summary" | "names";

/** Serves the view in a directory that the caller has locked. Returns a function that stops this. */
export async function serveNames(
  directory: string,
  view: (detail: NamesDetail) => Promise<NamesView>,
): Promise<() => Promise<void>> {
  const server = createServer(({ url }, response) => {
    view(url === "/names" ? "names" : "summary").then(
      (result) => response.end(JSON.stringify(result)),
      () => response.destroy(),
    );
  });
  const handle = await open(directory);
  const close = () => {
    server.close().closeAllConnections();
    return handle.close();
  };
  try {
    await handle.chmod(0o700);
    await rm(socketIn(handle), { force: true });
    await once(server.listen(socketIn(handle)), "listening");
    return close;
  } catch (error) {
    await close();
    throw error;
  }
}

/** Asks the running agent. Rejects with the system's error, such as ENOENT or EACCES. */
export async function requestNames(directory: string, detail: NamesDetail): Promise<NamesView> {
  const handle = await open(directory);
  try {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const options = { socketPath: socketIn(handle), path: `/${detail}`, agent: false, signal };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(options, resolve).on("error", reject);
    });
    return JSON.parse(await text(response));
  } finally {
    await handle.close();
  }
}

/** A socket's path is limited to 107 bytes, which the directory's own path may exceed. */
function socketIn(directory: FileHandle): string {
  return `/proc/self/fd/${directory.fd}/names.sock`;
}
