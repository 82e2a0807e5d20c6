import { packetCidr } from "@ringwall/addresses";
import { AgentError } from "@ringwall/basics";
import {
  type Conntrack,
  type ConntrackEntry,
  connectionKey,
  connectionOf,
  hasLabel,
  isOpenTcp,
  isRedirected,
  L4,
  listEntriesOf,
  OWN_ENDPOINT_LABELS,
} from "@ringwall/nftables";
import { ownRoutes, quarantineRole } from "@ringwall/rendered";
import { type Endpoint, parseEndpoint } from "@ringwall/routes";
import { memoize, type OutboundRoute, type WorkloadPolicy } from "@ringwall/wire";
import type { DeferredOperation } from "../backend/deferred-operation.ts";
import { type Identify, socketOf } from "../backend/socket-mover.ts";
import { ownAddressTest, type ReadOwnAddresses } from "../table/own-endpoints.ts";
import { clusterPortsOf, portsOf } from "../table/route-shares.ts";
import { ConnectionResetter, type ResetterOptions } from "./connection-resetter.ts";
import { type Ending, type ResetKind, tupleText } from "./reset-table.ts";

/** The number of a caller's earlier routes that are kept while their resets fail. */
const MAX_FORMER_ROUTES = 16;

/** What a route with `resetConnections` says about TCP. */
interface Listing {
  readonly outbound: string;
  /** Its virtual addresses as prefixes, and the sockets that it serves at ClusterIPs. */
  readonly dialled: ReadonlySet<string>;
  /** Its endpoints, whatever their weights. */
  readonly endpoints: readonly Endpoint[];
  /** The same endpoints, as `socketOf` formats them. */
  readonly sockets: ReadonlySet<string>;
}

interface StaleConnection extends Ending {
  readonly entry: ConntrackEntry;
}

type AddressTest = (address: string) => boolean;

const listingsOf = memoize((routes: readonly OutboundRoute[]): readonly Listing[] =>
  routes.filter(({ resetConnections }) => resetConnections).map(listingOf),
);

/** Returns a policy's own routes. Those of a quarantined workload reset nothing, because its quarantine is silent. */
export const followedRoutes: (policy: WorkloadPolicy) => readonly OutboundRoute[] = memoize(
  (policy: WorkloadPolicy) =>
    policy.orderedRules.some(({ match }) => quarantineRole({ id: match?.ruleId ?? "" }) === "self")
      ? ownRoutes(policy).map((route) => ({ ...route, resetConnections: false }))
      : ownRoutes(policy),
);

export interface RouteResetterOptions extends ResetterOptions {
  readonly conntrack: Conntrack;
  /** As for a `SocketMover`. */
  readonly identify?: Identify;
  readonly own: ReadOwnAddresses;
}

/**
 * Resets the open TCP connections to endpoints that routes with `resetConnections` no longer list. It finds
 * them in conntrack, so it also finds those of an earlier process. Calls must not overlap.
 */
export class RouteResetter implements DeferredOperation {
  readonly #options: RouteResetterOptions;
  readonly #resetter: ConnectionResetter;
  #listings: ReadonlyMap<string, readonly Listing[]> = new Map();
  /** By caller: earlier routes with an address that left together with its last endpoint. */
  readonly #former = new Map<string, readonly Listing[]>();
  #isDue = false;
  #conntrackProblem: string | undefined;

  constructor(kind: ResetKind, options: RouteResetterOptions) {
    this.#options = options;
    this.#resetter = new ConnectionResetter(kind, options);
  }

  /** Why connections may not have been reset. Undefined if they have. */
  get problem(): string | undefined {
    return this.#conntrackProblem ?? this.#resetter.problem;
  }

  get pending(): string | undefined {
    return this.#conntrackProblem ?? this.#resetter.pending;
  }

  /**
   * Follows the routes of each caller, which must be in force. Call it after the TCP `SocketMover`, so that
   * no handshake completes between their listings unseen.
   */
  async follow(callers: ReadonlyMap<string, readonly OutboundRoute[]>): Promise<void> {
    this.#take(new Map(Array.from(callers, ([name, routes]) => [name, listingsOf(routes)])));
    if (this.#isDue) await this.#resetStale("reset");
  }

  /** Lists the connections again, because a caller may have reused a port for a valid endpoint. */
  retry(): Promise<void> {
    return this.#resetStale("retry");
  }

  async #resetStale(attempt: "reset" | "retry"): Promise<void> {
    this.#isDue = false;
    try {
      const stale = await this.#findStale();
      await this.#resetter[attempt](stale);
      await this.#deleteClosed(stale);
      this.#conntrackProblem = undefined;
      if (this.pending !== undefined) return;
      this.#former.clear();
      // A later connection with the same ports must not count as closed.
      await this.#resetter.reset([]);
    } catch (thrown) {
      if (!(thrown instanceof AgentError)) throw thrown;
      if (thrown.message !== this.#conntrackProblem) this.#options.warn?.(thrown.message);
      this.#conntrackProblem = thrown.message;
    }
  }

  #take(next: ReadonlyMap<string, readonly Listing[]>): void {
    // Any change may make a connection valid again whose reset has not finished.
    const isUnfinished = this.pending !== undefined;
    this.#isDue ||= isUnfinished && next.size !== this.#listings.size;
    for (const [name, listings] of next) {
      const before = this.#listings.get(name) ?? [];
      if (before === listings) continue;
      this.#isDue ||= isUnfinished;
      for (const now of listings) {
        const was = before.find(({ outbound }) => outbound === now.outbound);
        const hasLost = was !== undefined && !isSubset(was.sockets, now.sockets);
        this.#isDue ||= was === undefined || hasLost || !isSubset(now.dialled, was.dialled);
        if (hasLost && !isSubset(was.dialled, now.dialled))
          this.#former.set(
            name,
            [...(this.#former.get(name) ?? []), was].slice(-MAX_FORMER_ROUTES),
          );
      }
    }
    for (const name of this.#former.keys()) if (!next.has(name)) this.#former.delete(name);
    this.#listings = next;
  }

  async #findStale(): Promise<StaleConnection[]> {
    const { conntrack, identify = () => packetCidr, own } = this.#options;
    if ([...this.#listings.values()].every(({ length }) => length === 0)) return [];
    const [nameOf, isOwn] = [identify(), ownAddressTest(own())];
    const entries = await conntrack.list({ protocol: L4.tcp }, (entry) => {
      if (!isOpenTcp(entry) || !isRedirected(entry)) return false;
      const name = nameOf(entry.original.source);
      const route = name === undefined ? undefined : this.#routeOf(name, entry, isOwn);
      if (route === undefined || route.sockets.has(endpointOf(entry))) return false;
      // A call that has picked this host ends wherever its other NAT rules lead, such as at a container.
      return !(hasLabel(entry, OWN_ENDPOINT_LABELS.picked) && listsHost(route, entry, isOwn));
    });
    // The table takes each connection once, and a listing may repeat one.
    const distinct = new Map(entries.map((entry) => [tupleText(entry.original), entry]));
    return Array.from(distinct.values(), (entry) => ({
      near: entry.original,
      far: entry.reply,
      entry,
    }));
  }

  /** Returns the present listing of the route through which a connection was made. */
  #routeOf(caller: string, entry: ConntrackEntry, isOwn: AddressTest): Listing | undefined {
    const { destination, destinationPort } = entry.original;
    const isThrough = ({ dialled }: Listing) =>
      dialled.has(packetCidr(destination)) || dialled.has(socketOf(destination, destinationPort));
    const listings = this.#listings.get(caller) ?? [];
    const former = this.#former
      .get(caller)
      ?.filter(isThrough)
      .find((each) => each.sockets.has(endpointOf(entry)) || listsHost(each, entry, isOwn));
    return (
      listings.find(isThrough) ?? listings.find(({ outbound }) => outbound === former?.outbound)
    );
  }

  /** Before Linux 6.3 the entries outlast a reset, and would catch new connections from the same ports. */
  async #deleteClosed(stale: readonly StaleConnection[]): Promise<void> {
    const groups = Map.groupBy(stale, ({ entry }) => connectionKey(connectionOf(entry)));
    const finished = [...groups.values()]
      .filter((group) => group.every((each) => this.#resetter.isClosed(each)))
      .flatMap((group) => group.map(({ entry }) => connectionOf(entry)));
    const { conntrack } = this.#options;
    await conntrack.delete(await listEntriesOf(conntrack, finished));
  }
}

function listingOf(route: OutboundRoute): Listing {
  const virtual = [route.virtualAddressV4, route.virtualAddressV6].filter(Boolean);
  const cluster = clusterPortsOf(route, portsOf(route)).filter(isTcp);
  const endpoints = route.splits
    .flatMap((split) => split.endpoints.map(parseEndpoint))
    .filter(isTcp);
  return {
    outbound: route.outbound,
    dialled: new Set([
      ...virtual.map((address) => packetCidr(address)),
      ...cluster.map(({ virtualAddress, servicePort }) => socketOf(virtualAddress, servicePort)),
    ]),
    endpoints,
    sockets: new Set(endpoints.map(({ address, port }) => socketOf(address, port))),
  };
}

function endpointOf({ reply }: ConntrackEntry): string {
  return socketOf(reply.source, reply.sourcePort);
}

/** True if this host is an endpoint for the port that a connection has dialled. */
function listsHost(
  { endpoints }: Listing,
  { original }: ConntrackEntry,
  isOwn: AddressTest,
): boolean {
  return endpoints.some(
    ({ address, servicePort }) => servicePort === original.destinationPort && isOwn(address),
  );
}

function isTcp({ protocol }: { readonly protocol: string }): boolean {
  return protocol === "tcp";
}

function isSubset(some: ReadonlySet<string>, all: ReadonlySet<string>): boolean {
  return [...some].every((each) => all.has(each));
}
