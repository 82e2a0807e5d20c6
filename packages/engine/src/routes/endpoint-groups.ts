import { isIpv6 } from "@ringwall/addresses";
import type { Health } from "@ringwall/policy";
import { type Family, formatEndpoint } from "@ringwall/routes";
import { type ServedRow, servedPorts } from "./served.ts";

/** The endpoints of a split that a route treats alike. */
export interface EndpointGroup<Workload = unknown> {
  /** Identifies the group among those of its split. */
  readonly key: string;
  /** The port that callers dial, such as `tcp/80`. */
  readonly port: string;
  readonly family: Family;
  readonly health: Health;
  readonly weight: number;
  /** True if the endpoints' Kubernetes Service leads the dialled port to another one. */
  readonly isAmbiguous?: boolean;
  /** The endpoints as a rendered split lists them, each with the number of rows that provide it. */
  readonly endpoints: Map<string, number>;
  /** The number of endpoints that each workload provides. */
  readonly workloads: Map<Workload, number>;
}

/** Sorts the endpoints of one split into groups. No group is empty. */
export class EndpointGroups<Workload> {
  readonly #groups = new Map<string, EndpointGroup<Workload>>();

  get all(): EndpointGroup<Workload>[] {
    return [...this.#groups.values()];
  }

  get(key: string): EndpointGroup<Workload> | undefined {
    return this.#groups.get(key);
  }

  /** Adds (`by` = 1) or removes (-1) the endpoints of a workload's row, and returns them. */
  count(workload: Workload, { row, addresses }: ServedRow, by: 1 | -1): string[] {
    const { weight, ambiguousPorts = [] } = row;
    return servedPorts(row).flatMap((served) =>
      addresses.flatMap(({ address, health, published }) => {
        if (published && (published.protocol !== served.protocol || published.port !== served.port))
          return [];
        const family = isIpv6(address) ? 6 : 4;
        const port = `${served.protocol}/${served.servicePort}`;
        const isAmbiguous =
          served.port === served.servicePort && ambiguousPorts.includes(served.port);
        const key = `${port}/ipv${family}/${weight}/${health}${isAmbiguous ? "/ambiguous" : ""}`;
        const group: EndpointGroup<Workload> = this.#groups.get(key) ?? {
          key,
          port,
          family,
          health,
          weight,
          isAmbiguous,
          endpoints: new Map(),
          workloads: new Map(),
        };
        const text = formatEndpoint({
          ...served,
          family,
          address,
          port: published?.hostPort ?? served.port,
        });
        adjust(group.endpoints, text, by);
        adjust(group.workloads, workload, by);
        if (group.endpoints.size === 0) this.#groups.delete(key);
        else this.#groups.set(key, group);
        return text;
      }),
    );
  }
}

/** Returns the distinct endpoints of some groups. */
export function endpointsOf(groups: readonly EndpointGroup[]): string[] {
  return [...new Set(groups.flatMap(({ endpoints }) => [...endpoints.keys()]))];
}

export function countWorkloads(groups: readonly EndpointGroup[]): number {
  return new Set(groups.flatMap(({ workloads }) => [...workloads.keys()])).size;
}

export function hasFamily(groups: readonly EndpointGroup[], wanted: Family): boolean {
  return groups.some(({ family }) => family === wanted);
}

/**
 * Returns the dialled ports of `groups` that `others` neither serve nor stand in for. They stand in for a
 * port if one of theirs leads to the same sockets in `groups`, as 80 does for 8080 with the mapping `80:8080`.
 */
export function portsMissingIn(
  groups: readonly EndpointGroup[],
  others: readonly EndpointGroup[],
): string[] {
  const served = new Set(others.map(({ port }) => port));
  const missing = groups.filter(({ port }) => !served.has(port));
  if (missing.length === 0) return [];
  const socketsOf = (some: readonly EndpointGroup[]) =>
    endpointsOf(some).map((text) => text.slice(0, text.lastIndexOf("@")));
  const reached = new Set(socketsOf(groups.filter(({ port }) => served.has(port))));
  const lost = missing.filter((group) => socketsOf([group]).some((one) => !reached.has(one)));
  return [...new Set(lost.map(({ port }) => port))].sort();
}

function adjust<Key>(counts: Map<Key, number>, key: Key, by: 1 | -1): void {
  const count = (counts.get(key) ?? 0) + by;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}
