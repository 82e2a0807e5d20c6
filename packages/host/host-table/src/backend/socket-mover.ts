import { packetCidr } from "@ringwall/addresses";
import { AgentError } from "@ringwall/basics";
import {
  type Connection,
  type Conntrack,
  type ConntrackEntry,
  connectionOf,
  L4,
  TCP_STATE,
} from "@ringwall/nftables";
import { memoize, type OutboundRoute } from "@ringwall/wire";
import type { ReadOwnAddresses } from "../table/own-endpoints.ts";
import { clusterPortsOf, portsOf } from "../table/route-shares.ts";
import type { DeferredOperation } from "./deferred-operation.ts";

/**
 * The conntrack entries that must not outlast their endpoint.
 * - UDP: all. Each datagram renews its socket's entry, so the socket would stay with its endpoint for ever.
 * - TCP: the unanswered ones. For two minutes they would catch new connections from the same source port.
 *   An open connection cannot move. It ends by itself, or by a `RouteResetter`.
 */
const MUST_MOVE = {
  udp: (): boolean => true,
  tcp: ({ tcpState }: ConntrackEntry): boolean => tcpState === TCP_STATE.synSent,
} as const;

type Routes = readonly OutboundRoute[];

/** For each address and port that a caller can dial, the addresses and ports that it may lead to. */
type Paths = ReadonlyMap<string, ReadonlySet<string>>;

/** Returns the function that maps a source address to the name of its caller. */
export type Identify = () => (address: string) => string | undefined;

/** How many paths that have left are remembered while conntrack fails. */
const MAX_DEPARTED = 65_536;

const NO_PATHS: Paths = new Map();

/** The sockets of one set that a later set lacks. */
const departures = memoize((was: ReadonlySet<string>) =>
  memoize((now: ReadonlySet<string>) => [...was].filter((socket) => !now.has(socket))),
);

/** Keeps the sockets of one protocol from sending to endpoints that have left. Calls must not overlap. */
export class SocketMover implements DeferredOperation {
  readonly #conntrack: Conntrack;
  readonly #protocol: keyof typeof MUST_MOVE;
  readonly #identify: Identify;
  /** Callers share their equal routes, and so the sets of sockets. */
  readonly #pathsOfRoute = memoize((route: OutboundRoute) => this.#listPaths(route));
  readonly #pathsOf = memoize(
    (routes: Routes): Paths => new Map(routes.flatMap((route) => [...this.#pathsOfRoute(route)])),
  );
  #paths: ReadonlyMap<string, Paths> = new Map();
  /** By caller: the addresses and ports that it can no longer dial, and whose entries may be left. */
  readonly #lost = new Map<string, Set<string>>();
  /** The paths to endpoints that have left, and whose entries may be left, as `pathKey`. */
  readonly #departed = new Set<string>();
  readonly #ownAddresses: ReadOwnAddresses;
  #isDue = false;
  #problem: string | undefined;

  /**
   * `identify` is called for each listing. Its result maps a source address to its caller's name, which by
   * default is the address as a prefix.
   */
  constructor(
    conntrack: Conntrack,
    protocol: keyof typeof MUST_MOVE,
    identify: Identify = () => packetCidr,
    ownAddresses: ReadOwnAddresses = () => [],
  ) {
    this.#ownAddresses = ownAddresses;
    this.#conntrack = conntrack;
    this.#protocol = protocol;
    this.#identify = identify;
  }

  /** Why sockets may not have moved. Undefined if they have. */
  get pending(): string | undefined {
    return this.#problem;
  }

  /**
   * Deletes the entries that lead elsewhere than to an endpoint of their caller's routes, which must be in
   * force. It lists conntrack only if endpoints have changed, the last attempt failed, or the table `wasMissing`.
   */
  async follow(callers: ReadonlyMap<string, Routes>, wasMissing = false): Promise<void> {
    this.#take(new Map(Array.from(callers, ([name, routes]) => [name, this.#pathsOf(routes)])));
    this.#isDue ||= wasMissing && [...this.#paths.values()].some(({ size }) => size > 0);
    await this.retry();
  }

  async retry(): Promise<void> {
    if (!this.#isDue) return;
    try {
      const nameOf = this.#identify();
      const own = new Set(this.#ownAddresses().map(packetCidr));
      const stale = await this.#conntrack.list({ protocol: L4[this.#protocol] }, (entry) => {
        const name = MUST_MOVE[this.#protocol](entry) ? nameOf(entry.original.source) : undefined;
        return name !== undefined && this.#isStale(name, connectionOf(entry), own);
      });
      await this.#conntrack.delete(stale);
      this.#lost.clear();
      this.#departed.clear();
      this.#isDue = false;
      this.#problem = undefined;
    } catch (thrown) {
      if (!(thrown instanceof AgentError)) throw thrown;
      this.#problem = thrown.message;
      if (this.#departed.size > MAX_DEPARTED) this.#departed.clear();
    }
  }

  #isStale(name: string, each: Connection, own: ReadonlySet<string>): boolean {
    const dialled = socketOf(each.dialled, each.dialledPort);
    const valid = this.#paths.get(name)?.get(dialled);
    if (valid === undefined) return this.#lost.get(name)?.has(dialled) ?? false;
    return !valid.has(socketOf(each.callee, each.port)) && !this.#isOwnHost(name, each, valid, own);
  }

  /**
   * An endpoint on this host ends wherever the host's other NAT rules lead, such as at a container. So while
   * a path has one, an entry belongs to it unless it is untranslated or leads to an endpoint that has left.
   */
  #isOwnHost(
    name: string,
    { dialled, dialledPort, callee, port }: Connection,
    sockets: ReadonlySet<string>,
    own: ReadonlySet<string>,
  ): boolean {
    if (own.size === 0 || callee === dialled) return false;
    const key = pathKey(name, socketOf(dialled, dialledPort), socketOf(callee, port));
    return (
      !this.#departed.has(key) && [...sockets].some((each) => own.has(each.split(" ")[0] ?? ""))
    );
  }

  #take(next: ReadonlyMap<string, Paths>): void {
    for (const name of new Set([...this.#paths.keys(), ...next.keys()])) {
      const [was, now] = [this.#paths.get(name) ?? NO_PATHS, next.get(name) ?? NO_PATHS];
      if (was === now) continue;
      // A UDP socket may be older than the agent's start or the route, so a new port counts too.
      this.#isDue ||=
        this.#protocol === "udp" && [...now.keys()].some((dialled) => !was.has(dialled));
      for (const [dialled, sockets] of was) {
        const kept = now.get(dialled);
        if (kept === undefined)
          this.#lost.set(name, (this.#lost.get(name) ?? new Set<string>()).add(dialled));
        if (kept === sockets) continue;
        for (const socket of kept ? departures(sockets)(kept) : sockets) {
          this.#departed.add(pathKey(name, dialled, socket));
          this.#isDue = true;
        }
      }
    }
    this.#paths = next;
  }

  #listPaths(route: OutboundRoute): Paths {
    const isOwn = (text = "") => text.startsWith(`${this.#protocol}/`);
    if (!route.splits.some(({ endpoints, port }) => isOwn(port) || endpoints.some(isOwn)))
      return NO_PATHS;
    const virtual = portsOf(route);
    return new Map(
      [...virtual, ...clusterPortsOf(route, virtual)]
        .filter(({ protocol }) => protocol === this.#protocol)
        .map(({ virtualAddress, servicePort, splits }) => [
          socketOf(virtualAddress, servicePort),
          new Set(
            splits
              .flatMap(({ endpoints }) => endpoints)
              .map(({ address, port }) => socketOf(address, port)),
          ),
        ]),
    );
  }
}

function pathKey(caller: string, dialled: string, socket: string): string {
  return `${caller} ${dialled} ${socket}`;
}

/** Formats an address and a port, so that equal ones have equal text. */
export function socketOf(address: string, port: number): string {
  return `${packetCidr(address)} ${port}`;
}
