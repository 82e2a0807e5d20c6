import { AgentError, Semaphore } from "@ringwall/basics";
import type { DeferredOperation } from "@ringwall/host-table";
import type { Conntrack } from "@ringwall/nftables";
import type { Bindings } from "./bindings.ts";

const UNFINISHED = "their deletion has not finished";

/**
 * Deletes the conntrack entries of addresses that a guest has given up. Otherwise the next holder
 * of an address would inherit connections that its own policy denies.
 */
export class FormerConnections implements DeferredOperation {
  readonly #conntrack: Conntrack;
  /** One listing runs at a time, and the next takes all addresses that were given up meanwhile. */
  readonly #mutex = new Semaphore(1);
  /** The addresses whose entries may be left. A listing that began before an address got its mark does not count. */
  readonly #stale = new Map<string, symbol>();
  #failure: string | undefined;
  #holders: ReadonlyMap<string, string>;

  /** `holders` has the holder of each address in the table that the kernel has now. */
  constructor(conntrack: Conntrack, holders: ReadonlyMap<string, string>) {
    this.#conntrack = conntrack;
    this.#holders = holders;
  }

  get pending(): string | undefined {
    return this.#stale.size === 0 ? undefined : (this.#failure ?? UNFINISHED);
  }

  /** Names a bound address that may still have its former holder's connections. Empty if none does. */
  get problem(): string {
    const address = [...this.#stale.keys()].find((each) => this.#holders.has(each));
    return address === undefined
      ? ""
      : `${address} may keep the connections of its former holder or policy: ${this.pending}`;
  }

  /** Clears the addresses that were given up earlier, before a table with `next` opens them again. */
  async prepare(next: Bindings): Promise<void> {
    const isReused = (address: string) => next.has(address) && !this.#holders.has(address);
    if ([...this.#stale.keys()].some(isReused)) await this.retry();
  }

  /**
   * Takes note of the bindings that the kernel now has. Resolves once the bound addresses are free of
   * former connections, or are named by `problem`. Unbound addresses are cleared in the background.
   */
  async update(bindings: Bindings): Promise<void> {
    const givenUp = [...this.#holders].flatMap(([address, holder]) =>
      bindings.get(address)?.holder === holder ? [] : address,
    );
    this.#holders = new Map([...bindings].map(([address, { holder }]) => [address, holder]));
    const cleared = this.forget(givenUp);
    if (givenUp.some((address) => bindings.has(address))) await cleared;
  }

  /** Deletes the connections from and to these addresses, also through NAT, whoever holds them. */
  async forget(addresses: readonly string[]): Promise<void> {
    for (const address of addresses) this.#stale.set(address, Symbol());
    if (addresses.length > 0) await this.retry();
  }

  /** Never rejects. */
  retry(): Promise<void> {
    return this.#mutex.run(async () => {
      const batch = new Map(this.#stale);
      if (batch.size === 0) return;
      try {
        const entries = await this.#conntrack.list(
          {},
          ({ original, reply }) => batch.has(original.source) || batch.has(reply.source),
        );
        await this.#conntrack.delete(entries);
        for (const [address, mark] of batch)
          if (this.#stale.get(address) === mark) this.#stale.delete(address);
        this.#failure = undefined;
      } catch (thrown) {
        this.#failure = AgentError.from(thrown, "backend-unavailable").message;
      }
    });
  }
}
