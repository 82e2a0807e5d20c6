import { isDeepStrictEqual } from "node:util";
import { type HostNetwork, type NetworkReader, watchNewLinks } from "@ringwall/host-network";
import { onDockerBridges } from "../gaps/listed-containers.ts";
import type { GuestTable } from "../guest-backend.ts";
import { isPod, type TableOptions } from "./compile-table.ts";
import { bridgeOptions } from "./engine-bridges.ts";

type ContainerOptions = Pick<
  TableOptions,
  "listedContainers" | "foreignBridges" | "lookalikeLinks"
>;

/** Reads from the host what the rules for containers need, and notices when that changes. */
export class ContainerSurvey {
  readonly #network: NetworkReader;
  #last: { readonly source: GuestTable; readonly options: ContainerOptions } | undefined;
  #changed: (() => void) | undefined;
  #unwatch: (() => void) | undefined;

  constructor(network: NetworkReader) {
    this.#network = network;
  }

  /** Returns the options for the next table. */
  follow(source: GuestTable, network: HostNetwork): ContainerOptions {
    const options = containerOptions(source, network);
    this.#last = { source, options };
    this.#updateWatcher();
    return options;
  }

  /** Calls `changed` when a new link has brought other options. Returns a function that stops this. */
  watch(changed: () => void): () => void {
    this.#changed = changed;
    this.#updateWatcher();
    return () => this.close();
  }

  /** Stops watching. */
  close(): void {
    this.#changed = undefined;
    this.#updateWatcher();
  }

  #updateWatcher(): void {
    const source = this.#last?.source;
    const isNeeded = source && (source.engine?.closesNewBridges || listed(source).length > 0);
    if (this.#changed !== undefined && isNeeded) {
      this.#unwatch ??= watchNewLinks(this.#network.netns, () => this.#search());
    } else {
      this.#unwatch?.();
      this.#unwatch = undefined;
    }
  }

  /** Returns true if the search must be repeated. */
  async #search(): Promise<boolean> {
    const last = this.#last;
    if (last === undefined) return false;
    // The periodic check reports a network that cannot be read.
    const network = await this.#network.read().catch(() => undefined);
    if (network === undefined) return true;
    if (!isDeepStrictEqual(containerOptions(last.source, network), last.options)) this.#changed?.();
    return false;
  }
}

function containerOptions(source: GuestTable, network: HostNetwork): ContainerOptions {
  return {
    listedContainers: onDockerBridges(listed(source), network),
    ...bridgeOptions(source.engine, network),
  };
}

/** Returns the addresses from the guests file. */
function listed({ bindings }: GuestTable): string[] {
  return [...bindings].flatMap(([address, binding]) =>
    isPod(binding) || binding.run !== undefined ? [] : address,
  );
}
