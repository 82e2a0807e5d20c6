/** What an agent remembers of its containers when it restarts. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { create, toJsonString } from "@bufbuild/protobuf";
import { systemCode } from "@ringwall/basics";
import { bootId, frame, removeFile, replaceFile, unframe } from "@ringwall/files";
import { type FoundTable, holderOf } from "@ringwall/guest-tables";
import type { AdmittedProject, AdmittedProjects } from "@ringwall/rendered";
import { type ContainerList, ContainerListSchema } from "@ringwall/wire";
import { readKnownGuest, type StoredKnownGuest } from "../store/old-formats/known-guests.ts";
import { parseContainerList } from "./container-list.ts";
import { holderOfContainer, type KnownGuest } from "./container-plan.ts";

const FILE = "containers";
const MAGIC = "RWCONTS1";

export interface ContainerMemory {
  readonly projects: AdmittedProjects;
  /** The version of the host's policy that admitted `projects`. */
  readonly policyVersion: number;
  /** The last current list. */
  readonly list: ContainerList;
  /** By workload id, oldest first. */
  readonly known: ReadonlyMap<string, KnownGuest>;
  /** The last result of `findNatsNetworks`. */
  readonly natsNetworks?: readonly string[] | undefined;
}

interface StoredMemory extends Pick<ContainerMemory, "policyVersion" | "natsNetworks"> {
  readonly projects: [string, AdmittedProject][];
  readonly list: string;
  /** The kernel's boot id. */
  readonly boot: string;
  readonly known: [string, StoredKnownGuest][];
}

export const NO_CONTAINERS: ContainerMemory = {
  projects: new Map(),
  policyVersion: 0,
  list: create(ContainerListSchema),
  known: new Map(),
};

/** The file `containers` in the state directory. It exists only on a host that has admitted a project. */
export class ContainerMemoryFile {
  readonly #path: string;
  #written: string | undefined;

  constructor(stateDir: string) {
    this.#path = join(stateDir, FILE);
  }

  /** Returns undefined if there is no file, and no containers from before a reboot. Rejects if it is damaged. */
  async load(): Promise<ContainerMemory | undefined> {
    const bytes = await readFile(this.#path).catch((thrown: unknown) => {
      if (systemCode(thrown) !== "ENOENT") throw thrown;
    });
    if (bytes === undefined) return undefined;
    const payload = unframe(MAGIC, bytes);
    if (!payload.ok) throw new Error(`${this.#path} can't be used: ${payload.reason}`);
    // The checksum shows that `save` wrote this text.
    const stored: StoredMemory = JSON.parse(Buffer.from(payload.value).toString("utf8"));
    const list = { ...parseContainerList(stored.list), ended: [] };
    return {
      projects: new Map(stored.projects),
      policyVersion: stored.policyVersion,
      list: stored.boot === (await bootId()) ? list : { ...list, containers: [] },
      known: new Map(stored.known.map(([id, guest]) => [id, readKnownGuest(guest)])),
      natsNetworks: stored.natsNetworks,
    };
  }

  /** Replaces the file durably, unless this object wrote the same last. */
  async save({
    projects,
    policyVersion,
    list,
    known,
    natsNetworks,
  }: ContainerMemory): Promise<void> {
    const stored: StoredMemory = {
      projects: [...projects],
      policyVersion,
      list: toJsonString(ContainerListSchema, list),
      boot: await bootId(),
      known: [...known],
      natsNetworks,
    };
    const text = JSON.stringify(stored);
    if (text === this.#written) return;
    this.#written = undefined;
    await replaceFile(this.#path, frame(MAGIC, Buffer.from(text, "utf8")));
    this.#written = text;
  }

  remove(): Promise<void> {
    this.#written = undefined;
    return removeFile(this.#path);
  }
}

/**
 * Returns a remembered list with only the containers that the kernel's table still binds. Other
 * addresses may have changed hands.
 */
export function confirmedByKernel(
  list: ContainerList,
  host: string,
  found: FoundTable | undefined,
): ContainerList {
  const containers = list.containers.filter((container) => {
    const holder = holderOf({ workload: holderOfContainer(host, container) });
    return container.addresses.some((address) => {
      const bound = found?.holders?.get(address);
      return bound === undefined ? found?.openHolders?.has(holder) : bound === holder;
    });
  });
  return { ...list, containers };
}
