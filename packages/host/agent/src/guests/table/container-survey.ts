import { isDeepStrictEqual } from "node:util";
import { ProxyFinder, type ProxyFinderOptions } from "../gaps/proxy-finder.ts";
import type { GuestTable } from "../guest-backend.ts";
import { watchNewLinks } from "../ports/watch-new-links.ts";
import type { TableOptions } from "./compile-table.ts";
import { readLookalikeLinks } from "./engine-bridges.ts";

type ContainerOptions = Pick<TableOptions, "proxiedPorts" | "lookalikeLinks">;

interface ContainerSurveyOptions extends ProxyFinderOptions {
  readonly ip: readonly string[];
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
  async follow(source: GuestTable, isThorough: boolean): Promise<ContainerOptions> {
    const options = await this.#read(source, isThorough);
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

  async #read(source: GuestTable, isThorough: boolean): Promise<ContainerOptions> {
    const closes = source.engine?.closesNewBridges;
    return {
      proxiedPorts: await this.proxies.find(source, isThorough),
      lookalikeLinks: closes ? await readLookalikeLinks(this.#options.read) : [],
    };
  }

  #updateWatcher(): void {
    const isNeeded = this.proxies.hasDocker || this.#last?.source.engine?.closesNewBridges;
    if (this.#changed !== undefined && isNeeded) {
      this.#unwatch ??= watchNewLinks(this.#options.ip, () => this.#search());
    } else {
      this.#unwatch?.();
      this.#unwatch = undefined;
    }
  }

  /** Docker adds a port's rule a moment after the container's link, so that search is repeated. */
  async #search(): Promise<boolean> {
    const last = this.#last;
    if (last && !isDeepStrictEqual(await this.#read(last.source, true), last.options))
      this.#changed?.();
    return this.proxies.hasDocker;
  }
}
