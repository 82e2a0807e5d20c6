import type { Clock } from "@ringwall/actor";
import { bodiesOf, type GuestBody, type GuestTable, guestBody } from "@ringwall/guest-tables";
import { namedNodeRoute, nodeRoutes, withNodeRoutes } from "@ringwall/rendered";
import { type BodyDigest, memoize, type OutboundRoute, type WorkloadPolicy } from "@ringwall/wire";

type Routes = ReadonlyMap<string, OutboundRoute>;
type Install = (table: GuestTable) => Promise<ReadonlyMap<BodyDigest, string>>;

/** How long pods keep a route that their node's policy lacks. Their endpoints can be as old under a lease. */
const GRACE_MS = 30_000;

const NO_ROUTES: Routes = new Map();

const namesIn = memoize(({ policy }: GuestBody) =>
  policy.outboundRoutes.flatMap((route) => namedNodeRoute(route) ?? []),
);

interface NodeRoutesDeps {
  readonly clock: Pick<Clock, "after"> | undefined;
  /** Called when the table must be installed again, because a grace period has ended. */
  readonly changed: () => void;
}

/** A route that a pod's policy names, and its node's policy lacks. */
interface MissingRoute {
  /** As it was in the table, until the grace period ends. */
  kept: OutboundRoute | undefined;
  isOverdue: boolean;
  readonly cancel: (() => void) | undefined;
}

/**
 * Joins the routes that a node's policy holds into the bodies that name them, so that a backend gets the
 * bodies that the pods would have by themselves. The two policies arrive in either order. In between, the
 * pods keep the route that they had.
 */
export class NodeRoutes {
  readonly #deps: NodeRoutesDeps;
  readonly #missing = new Map<string, MissingRoute>();
  /** Each body's last result, and the routes that it was made with. */
  readonly #joined = new WeakMap<GuestBody, { body: GuestBody; used: readonly unknown[] }>();
  #wanted = NO_ROUTES;
  /** The table in the kernel, and the value of `#wanted` that it was made with. */
  #installed: { readonly table?: GuestTable; readonly routes: Routes } = { routes: NO_ROUTES };
  #refusal: string | undefined;
  #hasFailed = false;

  constructor(deps: NodeRoutesDeps) {
    this.#deps = deps;
  }

  /** True while the kernel may have older endpoints than the node's policy. */
  get isBehind(): boolean {
    return this.#installed.routes !== this.#wanted;
  }

  /** True if they stay older, because their install has failed or an earlier process's table is kept. */
  get isOutdated(): boolean {
    return this.isBehind && (this.#hasFailed || this.#installed.table === undefined);
  }

  get problem(): string | undefined {
    if (this.isBehind && this.#hasFailed) return "the node's latest routes are not installed";
    if (this.#refusal !== undefined)
      return `calls to ClusterIPs are left to kube-proxy, because the host refused the node's routes: ${this.#refusal}`;
    const [name] = [...this.#missing].find(([, { isOverdue }]) => isOverdue) ?? [];
    return (
      name &&
      `the calls of route ${name} are left to kube-proxy, because the node's policy lacks it`
    );
  }

  /** Takes the node's policy. Returns true if it has other routes. */
  follow(policy: WorkloadPolicy | undefined): boolean {
    const next = nodeRoutes(policy);
    const isSame =
      next.size === this.#wanted.size &&
      [...next].every(([name, route]) => this.#wanted.get(name) === route);
    if (isSame) return false;
    this.#wanted = next;
    this.#refusal = undefined;
    return true;
  }

  /** Installs `table` with the routes, or without them if the host refuses them. A route never closes a pod. */
  async install(table: GuestTable, install: Install): ReturnType<Install> {
    const routes = this.#wanted;
    // It stays set if an install rejects.
    this.#hasFailed = true;
    let next = this.#refusal === undefined ? this.#join(table) : table;
    let refused = await install(next);
    if (refused.size > 0 && next !== table) {
      const [detail] = refused.values();
      next = table;
      refused = await install(table);
      if (refused.size === 0 && routes === this.#wanted) this.#refusal = detail;
    }
    this.#hasFailed = refused.size > 0;
    if (!this.#hasFailed) this.#installed = { table: next, routes };
    return refused;
  }

  stop(): void {
    for (const { cancel } of this.#missing.values()) cancel?.();
  }

  #join(table: GuestTable): GuestTable {
    const naming = bodiesOf(table).filter((body) => namesIn(body).length > 0);
    const routes = this.#available(new Set(naming.flatMap(namesIn)));
    if (naming.length === 0) return table;
    const joined = new Map(naming.map((body) => [body, this.#joinBody(body, routes)]));
    const replace = (body: GuestBody) => joined.get(body) ?? body;
    const bindings = new Map(table.bindings);
    for (const [address, binding] of table.bindings) {
      const { rules } = binding;
      if (typeof rules === "object") bindings.set(address, { ...binding, rules: replace(rules) });
    }
    return { ...table, bindings, bodies: table.bodies.map(replace) };
  }

  #joinBody(own: GuestBody, routes: Routes): GuestBody {
    const used = namesIn(own).map((name) => routes.get(name));
    const known = this.#joined.get(own);
    if (known?.used.every((route, at) => route === used[at])) return known.body;
    const body = guestBody(withNodeRoutes(own.policy, routes));
    this.#joined.set(own, { body, used });
    return body;
  }

  /** Returns the node's routes, and those of `names` that are in their grace period. */
  #available(names: ReadonlySet<string>): Routes {
    for (const [name, { cancel }] of this.#missing) {
      if (names.has(name) && !this.#wanted.has(name)) continue;
      cancel?.();
      this.#missing.delete(name);
    }
    const routes = new Map(this.#wanted);
    for (const name of names) {
      if (routes.has(name)) continue;
      const { kept } = this.#missing.get(name) ?? this.#startGrace(name);
      if (kept !== undefined) routes.set(name, kept);
    }
    return routes;
  }

  #startGrace(name: string): MissingRoute {
    const { table } = this.#installed;
    const inForce = (table ? bodiesOf(table) : []).flatMap(({ policy }) => policy.outboundRoutes);
    const missing: MissingRoute = {
      kept: inForce.find(({ route }) => route === name),
      isOverdue: false,
      cancel: this.#deps.clock?.after(GRACE_MS, () => {
        missing.kept = undefined;
        missing.isOverdue = true;
        this.#deps.changed();
      }),
    };
    this.#missing.set(name, missing);
    return missing;
  }
}
