/** The addresses of the other workloads, as a gateway has sent them. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { toCidrs } from "@ringwall/addresses";
import { messageOf } from "@ringwall/basics";
import { DerivedFile } from "@ringwall/files";
import { isJsonObject } from "@ringwall/nftables";
import type { FleetAddressChange } from "@ringwall/wire";

/** Canonical CIDRs. A change makes a new object. */
export interface FleetAddresses {
  /** The addresses of all workloads but pods, and the nodes' pod CIDRs. */
  readonly all: readonly string[];
  /** The addresses of Kubernetes nodes. */
  readonly nodes: readonly string[];
}

const NO_ADDRESSES: FleetAddresses = { all: [], nodes: [] };
const FILE = "fleet-addresses.json";

/** Returns the addresses after a gateway's change. */
export function changeFleetAddresses(
  known: FleetAddresses | undefined,
  { isWhole, added, removed, addedNodes, removedNodes }: FleetAddressChange,
): FleetAddresses {
  const { all, nodes } = isWhole || known === undefined ? NO_ADDRESSES : known;
  const change = (before: readonly string[], come: string[], gone: string[]) => {
    const dropped = new Set(toCidrs(gone));
    return [...new Set([...before.filter((each) => !dropped.has(each)), ...toCidrs(come)])];
  };
  return { all: change(all, added, removed), nodes: change(nodes, addedNodes, removedNodes) };
}

/** Keeps the addresses on disk, so that the checks hold after a restart without a control plane. */
export class FleetAddressFile {
  readonly #path: string;
  readonly #file: DerivedFile;
  readonly #warn: ((message: string) => void) | undefined;
  #current: FleetAddresses | undefined;

  constructor(directory: string, warn?: (message: string) => void) {
    this.#path = join(directory, FILE);
    this.#file = new DerivedFile(this.#path);
    this.#warn = warn;
  }

  /** Stores `sent`, and returns it. If no gateway has sent any, returns the stored ones. Never rejects. */
  async follow(sent?: FleetAddresses): Promise<FleetAddresses> {
    if (sent !== undefined && sent !== this.#current) {
      this.#current = sent;
      await this.#file
        .write(JSON.stringify(sent))
        .catch((thrown: unknown) => this.#warn?.(messageOf(thrown)));
    }
    this.#current ??= await this.#read();
    return this.#current;
  }

  /** Rejects with `store-unwritable`. */
  remove(): Promise<void> {
    this.#current = undefined;
    return this.#file.remove();
  }

  async #read(): Promise<FleetAddresses> {
    const text = await readFile(this.#path, "utf8").catch(() => "{}");
    try {
      const stored: unknown = JSON.parse(text);
      const { all, nodes } = isJsonObject(stored) ? stored : {};
      const listOf = (value: unknown) => (Array.isArray(value) ? toCidrs(value) : []);
      return { all: listOf(all), nodes: listOf(nodes) };
    } catch {
      this.#warn?.(`${this.#path} is damaged; waiting for a gateway to send the fleet's addresses`);
      return NO_ADDRESSES;
    }
  }
}
