import { Resolver } from "node:dns/promises";

const PARALLEL_NAMES = 8;

/**
 * Asks for names that clients may have cached. The results are ignored: the answers pass the DNS
 * table like any others. `Resolver` reads no hosts file and adds no search suffix.
 */
export class LookUps {
  readonly #waiting = new Set<string>();
  #resolvers: readonly string[] = [];
  #running = 0;

  add(names: readonly string[], resolvers: readonly string[]): void {
    // Node cannot pass a zone to its resolver library.
    this.#resolvers = resolvers.filter((address) => !/^fe80:|%/i.test(address));
    for (const name of names) this.#waiting.add(name);
    while (this.#running < PARALLEL_NAMES && this.#waiting.size > 0) void this.#run();
  }

  /** Cancels the waiting look-ups of all other names. */
  keepOnly(names: ReadonlySet<string>): void {
    for (const name of this.#waiting) if (!names.has(name)) this.#waiting.delete(name);
  }

  async #run(): Promise<void> {
    this.#running += 1;
    let resolver: Resolver | undefined;
    let servers: readonly string[] = [];
    for (const name of this.#waiting) {
      this.#waiting.delete(name);
      if (this.#resolvers.length === 0) continue;
      if (resolver === undefined || servers !== this.#resolvers) {
        servers = this.#resolvers;
        resolver = new Resolver({ timeout: 2000, tries: 3 });
        resolver.setServers(servers);
      }
      await Promise.allSettled([resolver.resolve4(name), resolver.resolve6(name)]);
    }
    this.#running -= 1;
  }
}
