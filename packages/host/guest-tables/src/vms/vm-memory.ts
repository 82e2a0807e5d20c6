/** What an agent has seen of the machines on its host's bridges, in the file `vms.json`. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { systemCode } from "@ringwall/basics";
import { bootId, DerivedFile } from "@ringwall/files";

/** A private bridge that has a closed VM. */
export interface GuardedBridge {
  readonly subnets: readonly string[];
  /** The MAC addresses of its unlisted machines, oldest first. */
  readonly macs: readonly string[];
  /** The indexes of those machines' ports. They count only until the next boot. */
  readonly ports: readonly number[];
}

export interface VmMemory {
  /** By workload and listed address, the MAC addresses that have answered there, oldest first. */
  readonly vms: ReadonlyMap<string, ReadonlyMap<string, readonly string[]>>;
  /** By name. */
  readonly bridges: ReadonlyMap<string, GuardedBridge>;
}

interface Stored {
  readonly boot: string;
  readonly vms: readonly (readonly [string, readonly (readonly [string, readonly string[]])[]])[];
  readonly bridges: readonly (readonly [string, GuardedBridge])[];
}

export const NO_VMS: VmMemory = { vms: new Map(), bridges: new Map() };

const FILE = "vms.json";
/** These values go into rules. */
const VALUE = /^[\da-f:./]+$/;

export class VmMemoryFile {
  readonly #path: string;
  readonly #file: DerivedFile;
  readonly #warn: ((message: string) => void) | undefined;
  #exists = false;

  constructor(directory: string, warn?: (message: string) => void) {
    this.#path = join(directory, FILE);
    this.#file = new DerivedFile(this.#path);
    this.#warn = warn;
  }

  /** Never rejects. A VM that is forgotten is DEGRADED for as long as it may be another machine. */
  async load(): Promise<VmMemory> {
    try {
      const stored: Stored = JSON.parse(await readFile(this.#path, "utf8"));
      this.#exists = true;
      const isSameBoot = stored.boot === (await bootId());
      const bridges = stored.bridges.map(([name, { subnets, macs, ports }]) => {
        const kept = isSameBoot ? ports.filter(Number.isInteger) : [];
        return [name, { subnets: checked(subnets), macs: checked(macs), ports: kept }] as const;
      });
      const vms = stored.vms.map(
        ([id, seen]) => [id, new Map(seen.map(([at, macs]) => [at, checked(macs)]))] as const,
      );
      return { vms: new Map(vms), bridges: new Map(bridges) };
    } catch (thrown) {
      if (systemCode(thrown) !== "ENOENT")
        this.#warn?.(`${this.#path} is damaged; learning the VMs' MAC addresses again`);
      return NO_VMS;
    }
  }

  /** Rejects with `store-unwritable`. */
  async save({ vms, bridges }: VmMemory): Promise<void> {
    this.#exists ||= vms.size + bridges.size > 0;
    if (!this.#exists) return;
    const stored: Stored = {
      boot: await bootId(),
      vms: Array.from(vms, ([id, seen]) => [id, [...seen]]),
      bridges: [...bridges],
    };
    await this.#file.write(JSON.stringify(stored));
  }

  remove(): Promise<void> {
    this.#exists = false;
    return this.#file.remove();
  }
}

function checked(values: readonly string[]): readonly string[] {
  if (values.every((value) => VALUE.test(value))) return values;
  throw new RangeError("not an address");
}
