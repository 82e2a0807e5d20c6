import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import {
  type EffectiveWorkload,
  effectiveWorkloads,
  groupBy,
  Isolation,
  servingTags,
  standardQuarantines,
} from "@ringwall/policy";
import {
  type Dataplane,
  inboundTags,
  RouteIndex,
  type Split,
  select,
  serviceOf,
  splitShares,
  type Tags,
} from "@ringwall/routes";

/** The fraction of a caller's connections that goes to the endpoints with certain tags. */
export interface RouteShare {
  /** The `service` tag is included only if it differs from the service that was called. */
  readonly tags: Tags;
  /** From 0 to 1; 0 if no endpoint has the tags, whatever the weight is. */
  readonly share: number;
}

/** A change in how connections to a service are split between its endpoints. */
export interface RouteMove {
  readonly service: string;
  /** Ids of the callers, in registry order. */
  readonly callers: readonly string[];
  readonly before: readonly RouteShare[];
  readonly after: readonly RouteShare[];
}

/**
 * Computes how a change shifts the traffic split of each service, for every caller that lists the
 * service as an outbound both before and after. Callers with the same shift are grouped.
 */
export function routeMoves(
  before: Configuration,
  after: Configuration,
  workloads: readonly WorkloadSpec[],
): readonly RouteMove[] {
  const relevant = (side: Configuration) =>
    JSON.stringify([side.routes, side.inventory, standardQuarantines(side)]);
  if (relevant(before) === relevant(after)) return [];
  const [older, newer] = [new RoutedSide(before, workloads), new RoutedSide(after, workloads)];
  const moves = new Map<string, RouteMove & { readonly callers: string[] }>();
  for (const [at, { id, presence }] of workloads.entries()) {
    if (presence === "expired") continue;
    const then = older.sharesOf(at);
    for (const [service, now] of newer.sharesOf(at)) {
      const was = then.get(service);
      if (was === undefined) continue;
      const [wasText, nowText] = [JSON.stringify(was), JSON.stringify(now)];
      if (wasText === nowText) continue;
      const key = `${service} ${wasText} ${nowText}`;
      const known = moves.get(key);
      if (known === undefined) moves.set(key, { service, callers: [id], before: was, after: now });
      else known.callers.push(id);
    }
  }
  return [...moves.values()].sort((a, b) => b.callers.length - a.callers.length);
}

/** Describes a calling workload as routes match it. */
export function dataplaneOf({ workload, labels, outbounds }: EffectiveWorkload): Dataplane {
  const inbounds = workload.rows.map(({ service, metadata }) => ({
    tags: inboundTags(service, labels, metadata),
  }));
  return { inbounds, outbounds };
}

class RoutedSide {
  readonly #fleet: readonly EffectiveWorkload[];
  readonly #routes: RouteIndex;
  readonly #serving: ReadonlyMap<string, readonly Tags[]>;
  /** Cache keyed by service and split, shared by all callers of one route. */
  readonly #shares = new Map<string, readonly RouteShare[]>();

  constructor(configuration: Configuration, workloads: readonly WorkloadSpec[]) {
    this.#fleet = effectiveWorkloads(configuration, workloads);
    this.#routes = new RouteIndex(configuration.routes);
    const serving = servingTags(this.#fleet, Isolation.of(configuration, workloads));
    this.#serving = groupBy(serving, (tags) => serviceOf(tags) ?? "");
  }

  /** Returns a caller's traffic split for each service that it calls. */
  sharesOf(at: number): ReadonlyMap<string, readonly RouteShare[]> {
    const caller = this.#fleet[at];
    if (caller === undefined || caller.outbounds.length === 0) return new Map();
    const selected = select(dataplaneOf(caller), this.#routes);
    return new Map(
      Array.from(selected, ([service, { split }]) => [service, this.#split(service, split)]),
    );
  }

  #split(service: string, split: readonly Split[]): readonly RouteShare[] {
    const key = `${service} ${JSON.stringify(split)}`;
    const known = this.#shares.get(key);
    if (known !== undefined) return known;
    const services = new Set(split.map(({ tags }) => serviceOf(tags) ?? ""));
    const serving = [...services].flatMap((each) => this.#serving.get(each) ?? []);
    const shares = splitShares(split, serving).map(({ tags, share }) => {
      const { service: _, ...rest } = tags;
      return { tags: serviceOf(tags) === service ? rest : tags, share };
    });
    this.#shares.set(key, shares);
    return shares;
  }
}
