import { isDeepStrictEqual } from "node:util";
import { type HostNetwork, type NetworkReader, watchNewLinks } from "@ringwall/host-network";
import { ProxyFinder, type ProxyFinderOptions } from "../gaps/proxy-finder.ts";
import type { GuestTable } from "../guest-backend.ts";
import type { TableOptions } from "./compile-table.ts";
import { bridgeOptions } from "./engine-bridges.ts";

type ContainerOptions = Pick<TableOptions, "proxiedPorts" | "foreignBridges" | "lookalikeLinks">;

interface ContainerSurveyOptions extends ProxyFinderOptions {
  readonly network: NetworkReader;
}

/** Reads from the host what the rules for containers need, and notices when that changes. */
export class ContainerSurvey {
  readonly proxies: ProxyFinder;
  readonly #options: ContainerSurveyOptions;
  #last: { readonly source: GuestTable; readonly options: ContainerOptions } | undefined;
  #changed: (() => void) | undefined;
  #unwatch: (() => void) | undefined;

  constructor(options: ContainerSurveyOptions) {
    this.#options = options;
    this.proxies = new ProxyFinder(options);
  }

  /** Returns the options for the next table. Never rejects. */
  async follow(
    source: GuestTable,
    network: HostNetwork,
    isThorough: boolean,
  ): Promise<ContainerOptions> {
    const options = await this.#read(source, network, isThorough);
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

  async #read(
    source: GuestTable,
    network: HostNetwork,
    isThorough: boolean,
  ): Promise<ContainerOptions> {
    return {
      proxiedPorts: await this.proxies.find(source, isThorough),
      ...bridgeOptions(source.engine, network),
    };
  }

  #updateWatcher(): void {
    const isNeeded = this.proxies.hasDocker || this.#last?.source.engine?.closesNewBridges;
    if (this.#changed !== undefined && isNeeded) {
      this.#unwatch ??= watchNewLinks(this.#options.network.netns, () => this.#search());
    } else {
      this.#unwatch?.();
      this.#unwatch = undefined;
    }
  }

  /** Docker adds a port's rule a moment after the container's link, so that search is repeated. */
  async #search(): Promise<boolean> {
    const last = this.#last;
    if (last === undefined) return false;
    // The periodic check reports a network that cannot be read.
    const network = await this.#options.network.read().catch(() => undefined);
    if (network === undefined) return true;
    const options = await this.#read(last.source, network, true);
    if (!isDeepStrictEqual(options, last.options)) this.#changed?.();
    return this.proxies.hasDocker;
  }
}
