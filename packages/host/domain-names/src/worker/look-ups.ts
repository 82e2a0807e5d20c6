import { Resolver } from "node:dns/promises";
import type { LookUp } from "../answers/renewals.ts";
import { MAX_WAITING_LOOK_UPS } from "../limits.ts";

const PARALLEL_NAMES = 8;

/**
 * Asks for names that clients may have cached. The results are ignored: the answers pass the DNS
 * table like any others. `Resolver` reads no hosts file and adds no search suffix.
 */
export class LookUps {
  /** The resolver to ask for each name, if one is preferred. */
  readonly #waiting = new Map<string, string | undefined>();
  #resolvers: readonly string[] = [];
  #running = 0;

  setResolvers(resolvers: readonly string[]): void {
    // Node cannot pass a zone to its resolver library.
    this.#resolvers = resolvers.filter((address) => !/^fe80:|%/i.test(address));
  }

  add(lookUps: readonly LookUp[]): void {
    for (const { name, resolver } of lookUps)
      if (this.#waiting.size < MAX_WAITING_LOOK_UPS) this.#waiting.set(name, resolver);
    while (this.#running < PARALLEL_NAMES && this.#waiting.size > 0) void this.#run();
  }

  /** Cancels the waiting look-ups of all other names. */
  keepOnly(isWanted: (name: string) => boolean): void {
    for (const name of this.#waiting.keys()) if (!isWanted(name)) this.#waiting.delete(name);
  }

  async #run(): Promise<void> {
    this.#running += 1;
    const clients = new Map<string, Resolver>();
    for (const [name, preferred = ""] of this.#waiting) {
      this.#waiting.delete(name);
      // With split DNS, only the resolver that gave the last answer may know the name.
      const servers = this.#resolvers.includes(preferred) ? [preferred] : this.#resolvers;
      if (servers.length === 0) continue;
      const client = clients.get(servers.join()) ?? createClient(servers);
      clients.set(servers.join(), client);
      await Promise.allSettled([client.resolve4(name), client.resolve6(name)]);
    }
    this.#running -= 1;
  }
}

function createClient(servers: readonly string[]): Resolver {
  const client = new Resolver({ timeout: 2000, tries: 3 });
  client.setServers(servers);
  return client;
}
