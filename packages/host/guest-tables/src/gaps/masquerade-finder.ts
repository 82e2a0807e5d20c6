import { messageOf } from "@ringwall/basics";
import type { NetworkReader } from "@ringwall/host-network";
import { TABLE } from "@ringwall/host-table";
import {
  CONNTRACK_STATUS,
  type Conntrack,
  createTimedRunner,
  familyOf,
  findTranslation,
  GUEST_HOOKS,
  GUEST_TABLE,
  ListingTimeout,
  type NatAccess,
  type NatHook,
  type NatHooks,
  type RunListing,
  readNatHooks,
  rethrowTimeout,
} from "@ringwall/nftables";
import { GuestGapKind } from "@ringwall/wire";
import { isInPool, ROUTED_CHAIN } from "../table/routed-pool.ts";
import type { AddressGap, AddressGaps } from "./address-gap.ts";
import { findLocality, type Locality } from "./local-addresses.ts";

export interface MasqueradeFinderOptions extends NatAccess {
  readonly conntrack: Conntrack;
  readonly network: Pick<NetworkReader, "read">;
  /** The prefixes of `--routed`, which most NAT rules do not affect towards the fleet. Default: none. */
  readonly pool?: readonly string[] | undefined;
  readonly warn?: ((message: string) => void) | undefined;
}

const DETAIL = "its host masquerades it, so other hosts apply the rules for that host";
const ASSUMED: AddressGap = {
  kind: GuestGapKind.MASQUERADED,
  detail:
    "its host's agent cannot read the NAT rules and assumes masquerading: see that agent's log",
  exempt: [],
};
/** After a search has timed out, none starts for this long, because each keeps a core busy. */
const PAUSE_MS = 120_000;
/** Multicast and broadcast, which libvirt and CNI plugins exempt. */
const NOT_UNICAST = /^(22[4-9]\.|23\d\.|255\.|ff[\da-f]{2}:)/;

/** Finds the guests' addresses that the host rewrites in their outbound connections. */
export class MasqueradeFinder {
  readonly #options: MasqueradeFinderOptions;
  /** Addresses that had a translated connection. A guest that is idle again stays masqueraded. */
  #observed: ReadonlySet<string> = new Set();
  #pausedUntilMs = 0;
  #lastError = "";

  constructor(options: MasqueradeFinderOptions) {
    this.#options = options;
  }

  /** Never rejects. If the rules cannot be read, every address counts as masqueraded. */
  async find(bound: readonly string[]): Promise<AddressGaps> {
    const addresses = bound.filter((each) => !each.startsWith("fe80:"));
    if (addresses.length === 0) return new Map();
    const gaps = await this.#attempt((run) => this.#search(addresses, run));
    return gaps ?? new Map(addresses.map((address) => [address, ASSUMED]));
  }

  /** Never rejects. If the rules or links cannot be read, every address is undecided. */
  async findLocalities(addresses: readonly string[]): Promise<ReadonlyMap<string, Locality>> {
    const found = await this.#attempt(async (run) => {
      const network = await this.#options.network.read();
      const host = { ...network, ...(await this.#readHooks(addresses, run)) };
      const localities = new Map<string, Locality>();
      for (const address of addresses) {
        const hooks = this.#hooksFor(address, host.hooks);
        localities.set(address, await findLocality(address, { ...host, hooks }));
      }
      return localities;
    });
    return found ?? new Map(addresses.map((address) => [address, "undecided"]));
  }

  /** Returns undefined if the search fails, or searches are paused. */
  async #attempt<Found>(search: (run: RunListing) => Promise<Found>): Promise<Found | undefined> {
    if (performance.now() < this.#pausedUntilMs) return undefined;
    const run = createTimedRunner();
    try {
      // Try twice, because another program may delete a chain between two listings.
      const found = (await search(run).catch(rethrowTimeout)) ?? (await search(run));
      this.#lastError = "";
      return found;
    } catch (thrown) {
      this.#noteFailure(thrown);
      return undefined;
    }
  }

  #noteFailure(thrown: unknown): void {
    if (thrown instanceof ListingTimeout) this.#pausedUntilMs = performance.now() + PAUSE_MS;
    const reason = messageOf(thrown);
    if (reason === this.#lastError) return;
    this.#lastError = reason;
    this.#options.warn?.(
      `cannot read the host's NAT rules, so its guests count as masqueraded: ${reason}`,
    );
  }

  async #search(addresses: readonly string[], run: RunListing): Promise<AddressGaps> {
    const gaps = new Map<string, AddressGap>();
    const { routes } = await this.#options.network.read();
    const { hooks, isComplete } = await this.#readHooks(addresses, run);
    const add = (address: string, all: readonly string[]) => {
      const exempt = all.filter((prefix) => !NOT_UNICAST.test(prefix));
      gaps.set(address, { kind: GuestGapKind.MASQUERADED, detail: DETAIL, exempt });
    };
    for (const address of addresses) {
      const device = routes.lookUp(address)?.device;
      const isOnUplink = routes.uplinks.includes(device ?? "");
      const exempt = await findTranslation(this.#hooksFor(address, hooks), {
        address,
        device,
        isOnUplink,
      });
      if (exempt !== undefined) add(address, exempt);
    }
    const unknown = addresses.filter((address) => !gaps.has(address) && !this.#isRouted(address));
    await this.#observe(isComplete ? [] : unknown);
    for (const address of this.#observed) add(address, []);
    return gaps;
  }

  #isRouted(address: string): boolean {
    return isInPool(this.#options.pool ?? [], address);
  }

  /** For a routed address, only a chain that runs before that of `--routed` can translate. */
  #hooksFor(address: string, hooks: readonly NatHook[]): readonly NatHook[] {
    const limit = GUEST_HOOKS.routed.priority;
    return this.#isRouted(address)
      ? hooks.filter(({ priority }) => priority !== undefined && !(priority > limit))
      : hooks;
  }

  /** Leaves out the chains of the host's routes and of `--routed`. */
  async #readHooks(addresses: readonly string[], run: RunListing): Promise<NatHooks> {
    const { hooks, isComplete } = await readNatHooks(this.#options, addresses.map(familyOf), run);
    const isOwn = ({ family, table, chain }: NatHook) =>
      `${family} ${table}` === TABLE ||
      (`${family} ${table}` === GUEST_TABLE && chain === ROUTED_CHAIN);
    return { hooks: hooks.filter((hook) => !isOwn(hook)), isComplete };
  }

  async #observe(addresses: readonly string[]): Promise<void> {
    const seen = new Set(this.#observed);
    if (addresses.some((address) => !seen.has(address))) {
      const filter = { status: CONNTRACK_STATUS.sourceNat };
      await this.#options.conntrack.scan(filter, ({ original, reply }) => {
        if (original.source !== reply.destination && original.destination === reply.source)
          seen.add(original.source);
      });
    }
    this.#observed = new Set(addresses.filter((address) => seen.has(address)));
  }
}
