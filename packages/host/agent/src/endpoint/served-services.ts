/** The file that tells `ringwall agent drain` which services the agent can drain by themselves. */
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { systemCode } from "@ringwall/basics";
import { isServiceKey } from "@ringwall/endpointmeta";
import { replaceFile } from "@ringwall/files";
import { STATE_LOCK_FILE } from "../store/state-lock.ts";

/** The content of the agent's lock, and then one service on each line. */
const SERVICES = "drain.services";

/** Keeps the file current. A host that serves nothing has none. */
export class ServedServicesFile {
  readonly #stateDir: string;
  #written: string | undefined;

  constructor(stateDir: string) {
    this.#stateDir = stateDir;
  }

  async update(services: readonly string[]): Promise<void> {
    const list = services.join("\n");
    if (list === this.#written) return;
    const path = join(this.#stateDir, SERVICES);
    if (list === "") await rm(path, { force: true });
    else await replaceFile(path, Buffer.from(`${await readLock(this.#stateDir)}\n${list}\n`));
    this.#written = list;
  }
}

/**
 * Returns the services of the running agent, or of the last one if none runs. Returns undefined if that
 * agent has listed none.
 */
export async function readServedServices(stateDir: string): Promise<readonly string[] | undefined> {
  const text = await readIfPresent(join(stateDir, SERVICES));
  const [writer, ...services] = text.split("\n");
  const holder = await readLock(stateDir);
  if (text === "" || (holder !== "" && holder !== writer)) return undefined;
  return services.filter((each) => isServiceKey(each));
}

async function readLock(stateDir: string): Promise<string> {
  return (await readIfPresent(join(stateDir, STATE_LOCK_FILE))).trim();
}

function readIfPresent(path: string): Promise<string> {
  return readFile(path, "utf8").catch((thrown: unknown) => {
    if (systemCode(thrown) === "ENOENT") return "";
    throw thrown;
  });
}
