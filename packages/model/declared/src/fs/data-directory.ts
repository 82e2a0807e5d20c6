import { lstat, readdir } from "node:fs/promises";
import { DeclaredError } from "../errors.ts";
import { type Ledger, readLedger, writeLedger } from "../plan/ledger.ts";
import type { Plan } from "../plan/plan.ts";
import type { Content } from "../tree/content.ts";
import { sortPaths } from "../tree/path.ts";
import type { LiveTrees } from "../tree/tree.ts";
import { currentFolder, replaceFolder, type SwappedFolder, type SwapStep } from "./folder-swap.ts";
import { transportError } from "./fs-errors.ts";
import { folderFingerprint, readContentIfAny, readFolder } from "./read-folder.ts";

/** Name of the ledger file, at the root of an environment's collection. */
export const LEDGER_FILE = ".ringwall-ledger.json";

/** A snapshot of the configuration in a gateway's data directory. */
export interface DataSnapshot {
  readonly live: LiveTrees;
  readonly ledger?: Ledger;
  /** Names of all collections, in byte order. Only core and the environment's are read. */
  readonly collections: readonly string[];
  /** Fingerprint of the environment's collection, used to detect concurrent changes. */
  readonly fingerprint: string;
}

/** Read-only access to a gateway's data directory. */
export class DataDirectoryReader {
  readonly #root: string;
  readonly #environment: string;

  constructor(dataDirectory: string, environment: string) {
    this.#root = dataDirectory;
    this.#environment = environment;
  }

  /**
   * Reads both collections and the ledger. A missing collection counts as empty. Throws
   * DeclaredError `transport` for any other read failure, and `ledger` for an invalid ledger.
   */
  async read(observe?: (files: number) => void): Promise<DataSnapshot> {
    const resources = `${this.#root}/config/resources`;
    await checkFolder(resources);
    const collections = await foldersIn(resources);
    const options = observe === undefined ? {} : { observe };
    const core = await readFolder(`${resources}/core`, options);
    const place = await currentFolder(collectionFolder(this.#root, this.#environment));
    const environment = await readFolder(place, { ...options, leaveOut: isLedger });
    const ledger = readContentIfAny(`${place}/${LEDGER_FILE}`);
    return {
      live: { core: core.tree, environment: environment.tree },
      collections,
      fingerprint: environment.fingerprint,
      ...(ledger === undefined ? {} : { ledger: readLedger(ledger) }),
    };
  }
}

function collectionFolder(root: string, environment: string): SwappedFolder {
  // Stage outside resources/, where the gateway would mistake the copy for a collection.
  return {
    target: `${root}/config/resources/${environment}`,
    beside: `${root}/config/.${environment}.ringwall`,
  };
}

const isLedger = (path: string) => path === LEDGER_FILE;

async function foldersIn(path: string): Promise<string[]> {
  const entries = await readdir(path, { withFileTypes: true });
  const folders = entries.filter((entry) => entry.isDirectory() && !entry.name.startsWith("."));
  return sortPaths(folders.map(({ name }) => name));
}

async function checkFolder(path: string): Promise<void> {
  let isFolder: boolean;
  try {
    isFolder = (await lstat(path)).isDirectory();
  } catch (error) {
    throw transportError(path, error);
  }
  if (!isFolder) throw new DeclaredError("transport", `${path} is not a folder`);
}

/** A plan to apply to a data directory. */
export interface DataWrite {
  readonly plan: Plan;
  readonly ledger: Ledger;
  /** Fingerprint of the `DataSnapshot` that the plan was computed from. */
  readonly fingerprint: string;
  readonly observe?: (step: SwapStep) => void;
}

/**
 * Applies a plan to the environment's collection. The files and the ledger are staged, fsynced and
 * swapped in together. Throws DeclaredError `changed` if the collection changed since it was read.
 */
export async function writeDataDirectory(
  dataDirectory: string,
  environment: string,
  { plan, ledger, fingerprint, observe }: DataWrite,
): Promise<void> {
  await checkFolder(`${dataDirectory}/config/resources`);
  const folder = collectionFolder(dataDirectory, environment);
  const files = new Map<string, Content>(plan.puts.map(({ path, content }) => [path, content]));
  files.set(LEDGER_FILE, writeLedger(ledger));
  const deletes = new Set(plan.deletes);
  await replaceFolder(folder, {
    files,
    leaveOut: (path) => deletes.has(path),
    check: () => {
      if (folderFingerprint(folder.target, { leaveOut: isLedger }) === fingerprint) return;
      const message = `${folder.target} changed since it was read; nothing was written, plan again`;
      throw new DeclaredError("changed", message);
    },
    ...(observe === undefined ? {} : { observe }),
  });
}
