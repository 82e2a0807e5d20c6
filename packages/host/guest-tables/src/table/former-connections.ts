import { AgentError, Semaphore } from "@ringwall/basics";
import { forgetAddress } from "@ringwall/nftables";
import type { Bindings } from "./bindings.ts";

/** Maximum number of conntrack processes at a time. */
const CONCURRENCY = 2;

/**
 * Deletes the conntrack entries of addresses that a guest has given up. Otherwise the next holder
 * of an address would inherit connections that its own policy denies.
 */
export class FormerConnections {
  readonly #conntrack: readonly string[];
  readonly #semaphore = new Semaphore(CONCURRENCY);
  readonly #running = new Map<string, Promise<void>>();
  /** The error of each address whose entries are still there. */
  readonly #failed = new Map<string, string>();
  #holders: ReadonlyMap<string, string>;

  /** `holders` has the holder of each address in the table that the kernel has now. */
  constructor(conntrack: readonly string[], holders: ReadonlyMap<string, string>) {
    this.#conntrack = conntrack;
    this.#holders = holders;
  }

  /**
   * Takes note of the bindings that the kernel now has. Resolves once the bound addresses are free of
   * former connections. Unbound addresses are cleared in the background.
   */
  async update(bindings: Bindings): Promise<void> {
    for (const [address, holder] of this.#holders) {
      if (bindings.get(address)?.holder !== holder) this.#forget(address);
    }
    this.#holders = new Map([...bindings].map(([address, { holder }]) => [address, holder]));
    await Promise.all([...bindings.keys()].map((address) => this.#running.get(address)));
  }

  /** Deletes the connections of these addresses, whoever holds them. */
  async forget(addresses: readonly string[]): Promise<void> {
    await Promise.all(addresses.map((address) => this.#forget(address)));
  }

  /** Repeats the deletions that failed. */
  async retry(): Promise<void> {
    for (const address of [...this.#failed.keys()]) {
      await this.#forget(address);
      if (this.#failed.has(address)) return;
    }
  }

  /** Names a bound address that may still have its former holder's connections. Empty if none does. */
  problem(): string {
    const found = [...this.#failed].find(([address]) => this.#holders.has(address));
    return found === undefined
      ? ""
      : `${found[0]} may keep the connections of its former holder or policy: ${found[1]}`;
  }

  #forget(address: string): Promise<void> {
    const done = this.#semaphore.run(async () => {
      try {
        await forgetAddress(this.#conntrack, address);
        this.#failed.delete(address);
      } catch (thrown) {
        this.#failed.set(address, AgentError.from(thrown, "backend-unavailable").message);
      }
      if (this.#running.get(address) === done) this.#running.delete(address);
    });
    this.#running.set(address, done);
    return done;
  }
}
