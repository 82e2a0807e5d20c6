import { packetCidr } from "@ringwall/addresses";
import { AgentError } from "@ringwall/basics";
import type { ResetterOptions } from "@ringwall/host-table";
import {
  type DeferredOperation,
  deferredOperation,
  findUnreachableEndpoint,
  followedRoutes,
  OwnHostCalls,
  RESET_KINDS,
  RouteResetter,
  SocketMover,
} from "@ringwall/host-table";
import type { Conntrack, LiveTable, TableDriver } from "@ringwall/nftables";
import { memoize, type OutboundRoute } from "@ringwall/wire";
import type { GuestBody } from "../guest-body.ts";
import type { CompiledTable } from "../table/compile-table.ts";
import { ClusterLease, END_LEASE } from "./cluster-lease.ts";

/** A gateway confirms a new session at once, and then with every pulse. */
const FIRST_GRANT_MS = 30_000;

const NOT_LEASED =
  "calls to ClusterIPs are left to kube-proxy, because the control plane does not follow the cluster's pods";

const hasClusterRoutes = memoize(({ policy }: GuestBody) =>
  policy.outboundRoutes.some(({ clusterService }) => clusterService !== undefined),
);

const withoutClusterIps = memoize(({ policy }: GuestBody): readonly OutboundRoute[] =>
  followedRoutes(policy).map((route) => ({ ...route, clusterService: undefined })),
);

interface GuestRouterDeps extends ResetterOptions {
  readonly conntrack: Conntrack;
  /** The driver of the guests' table. */
  readonly driver: Pick<TableDriver<CompiledTable>, "run" | "kernel">;
}

/** Does what guests' routes need besides their chains: the lease, moving sockets and resets. Calls must not overlap. */
export class GuestRouter {
  readonly ownHostCalls: OwnHostCalls = new OwnHostCalls();
  readonly deferred: readonly DeferredOperation[];
  readonly #deps: GuestRouterDeps;
  readonly #lease = new ClusterLease();
  readonly #movers: readonly SocketMover[];
  readonly #resets: RouteResetter;
  /** The guests with routes, by address. */
  #callers: readonly (readonly [address: string, body: GuestBody])[] = [];
  /** Since when a bound guest has had a route for a ClusterIP. Undefined if none has. */
  #neededMs: number | undefined;
  #isWritten = true;
  #leaseError: string | undefined;
  #unreachable: string | undefined;
  #ownAddresses: readonly string[] = [];

  constructor(deps: GuestRouterDeps) {
    this.#deps = deps;
    const own = () => this.#ownAddresses;
    this.#movers = (["udp", "tcp"] as const).map(
      (protocol) => new SocketMover(deps.conntrack, protocol, undefined, own),
    );
    this.#resets = new RouteResetter(RESET_KINDS.guests, { ...deps, own });
    const lease = deferredOperation(
      () => (this.#mustWriteLease ? this.#leaseError : undefined),
      () => this.#writeLease(),
    );
    this.deferred = [lease, ...this.#movers, this.#resets];
  }

  /** The commands that restore the lease in a table that is replaced. */
  get refill(): string {
    return this.#lease.script;
  }

  get problem(): string | undefined {
    const [udp] = this.#movers;
    const sockets =
      udp?.pending && `UDP sockets stay with endpoints that have left: ${udp.pending}`;
    return this.#leaseProblem() ?? this.#unreachable ?? sockets ?? this.#resets.problem;
  }

  inherit(live: LiveTable): void {
    this.#lease.inherit(live);
  }

  /** Extends the lease, or ends it if the duration is 0. */
  async extendLease(durationMs: number): Promise<void> {
    const wasValid = this.#lease.isValid === true;
    const isValid = durationMs > 0;
    if (isValid) this.#lease.extend(durationMs);
    else this.#lease.end();
    if (isValid || wasValid) this.#isWritten = false;
    await this.#writeLease();
    if (isValid !== wasValid) await this.#moveSockets(false);
  }

  /** Follows the table that is in force. `wasMissing` means that calls may have bypassed it. */
  async follow(table: CompiledTable, wasMissing = false): Promise<void> {
    this.#ownAddresses = table.options.ownAddresses ?? [];
    this.#unreachable = await findUnreachableEndpoint(this.#deps.driver.kernel, table);
    const callers: (readonly [string, GuestBody])[] = [];
    for (const [address, { rules }] of table.source.bindings) {
      if (typeof rules === "object" && rules.policy.outboundRoutes.length > 0)
        callers.push([address, rules]);
    }
    const hadCallers = this.#callers.length > 0;
    this.#callers = callers;
    const isNeeded = callers.some(([, body]) => hasClusterRoutes(body));
    this.#neededMs = isNeeded ? (this.#neededMs ?? performance.now()) : undefined;
    await this.#writeLease();
    if (hadCallers || callers.length > 0) await this.#moveSockets(wasMissing);
  }

  /** A grant is written only while a route needs it. An end always is, for a table that was inherited. */
  get #mustWriteLease(): boolean {
    return !this.#isWritten && !(this.#lease.isValid && this.#neededMs === undefined);
  }

  async #writeLease(): Promise<void> {
    if (!this.#mustWriteLease) return;
    const script = this.#lease.script || END_LEASE;
    const { ok, errorText } = await this.#deps.driver.run(script).catch((thrown: unknown) => ({
      ok: false,
      errorText: AgentError.from(thrown, "backend-unavailable").message,
    }));
    this.#isWritten = ok;
    this.#leaseError = ok
      ? undefined
      : `cannot update the lease of the routes for ClusterIPs: ${errorText}`;
  }

  #leaseProblem(): string | undefined {
    if (this.#neededMs === undefined) return undefined;
    const isInForce = this.#lease.isValid ?? performance.now() - this.#neededMs < FIRST_GRANT_MS;
    return this.#leaseError ?? (isInForce ? undefined : NOT_LEASED);
  }

  async #moveSockets(wasMissing: boolean): Promise<void> {
    const callers = this.#routesByCaller();
    this.ownHostCalls.follow(callers, this.#ownAddresses);
    for (const mover of this.#movers) await mover.follow(callers, wasMissing);
    await this.#resets.follow(callers);
  }

  #routesByCaller(): Map<string, readonly OutboundRoute[]> {
    const routesOf = (body: GuestBody) =>
      this.#lease.isValid ? followedRoutes(body.policy) : withoutClusterIps(body);
    return new Map(this.#callers.map(([address, body]) => [packetCidr(address), routesOf(body)]));
  }
}
