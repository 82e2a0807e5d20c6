import { isIpv6 } from "@ringwall/addresses";
import type { CheckSpec, Health } from "@ringwall/policy";
import { type Family, formatEndpoint, type SplitPort } from "@ringwall/routes";
import { portsOfSplit } from "./backend-ports.ts";
import type { ServedRow } from "./served.ts";

/** The id of a pod's node, and that node's zone, as far as they are known. */
export interface Place {
  readonly node?: string | undefined;
  readonly zone?: string | undefined;
}

/** A group, or those of its endpoints that are on one node or in one zone. */
interface Members<Workload> {
  /** Identifies them among those of their split. */
  readonly key: string;
  /** The endpoints as a rendered split lists them, each with the number of rows that provide it. */
  readonly endpoints: Map<string, number>;
  /** The number of endpoints that each workload provides. */
  readonly workloads: Map<Workload, number>;
}

/** The endpoints of a split that a route treats alike. */
export interface EndpointGroup<Workload = unknown> extends Members<Workload> {
  /** The port that callers dial, such as `tcp/80`. */
  readonly port: string;
  readonly family: Family;
  readonly health: Health;
  readonly weight: number;
  /** True if their checks still pass, but are about to fail. */
  readonly isDoubted?: boolean;
  /** When their checks were last known to pass, if their agents are not heard. */
  readonly unheardMs?: number | undefined;
  /** True if the endpoints' Kubernetes Service leads the dialled port to another one. */
  readonly isAmbiguous?: boolean;
  /** The endpoints by their node and by their zone, if they were counted with those. */
  readonly parts?: { readonly [Level in keyof Place]?: Map<string, Members<Workload>> };
}

const LEVELS = ["node", "zone"] as const;

/** Sorts the endpoints of one split into groups. No group is empty. */
export class EndpointGroups<Workload> {
  /** The workloads' checks. A drained workload has no endpoint, but may have replaced another. */
  readonly checks = new Map<Workload, CheckSpec>();
  readonly #groups = new Map<string, EndpointGroup<Workload>>();
  readonly #parts = new Map<string, Members<Workload>>();
  readonly #port: SplitPort | undefined;

  /** `port` is that of a followed route's split. */
  constructor(port?: SplitPort) {
    this.#port = port;
  }

  get all(): EndpointGroup<Workload>[] {
    return [...this.#groups.values()];
  }

  /** Returns the group with this key, or the part of a group. */
  get(key: string): Members<Workload> | undefined {
    return this.#groups.get(key) ?? this.#parts.get(key);
  }

  /** Removes all endpoints, and returns them. */
  clear(): string[] {
    const endpoints = endpointsOf(this.all);
    this.#groups.clear();
    this.#parts.clear();
    this.checks.clear();
    return endpoints;
  }

  /** Adds (`by` = 1) or removes (-1) the endpoints of a workload's row, and returns them. */
  count(
    workload: Workload,
    { row, addresses, check }: ServedRow,
    by: 1 | -1,
    place?: Place,
  ): string[] {
    const { weight, ambiguousPorts = [] } = row;
    const { isDoubted = false, unheardMs } = check ?? {};
    if (check && by === 1) this.checks.set(workload, check);
    else if (check) this.checks.delete(workload);
    const levels = place ? LEVELS.filter((level) => place[level] !== undefined) : [];
    return portsOfSplit(row, this.#port).flatMap((served) =>
      addresses.flatMap(({ address, health, published }) => {
        if (published && (published.protocol !== served.protocol || published.port !== served.port))
          return [];
        const family = isIpv6(address) ? 6 : 4;
        const port = `${served.protocol}/${served.servicePort}`;
        const isAmbiguous =
          served.port === served.servicePort && ambiguousPorts.includes(served.port);
        const trust = `${health}${isDoubted ? "?" : ""}${unheardMs ?? ""}`;
        const key = `${port}/ipv${family}/${weight}/${trust}${isAmbiguous ? "/ambiguous" : ""}/${levels.join("+")}`;
        const group: EndpointGroup<Workload> = this.#groups.get(key) ?? {
          ...noMembers<Workload>(key),
          port,
          family,
          health,
          weight,
          isDoubted,
          unheardMs,
          isAmbiguous,
          parts: Object.fromEntries(levels.map((level) => [level, new Map()])),
        };
        const text = formatEndpoint({
          ...served,
          family,
          address,
          port: published?.hostPort ?? served.port,
        });
        adjustMembers(group, text, workload, by);
        keepIfFilled(this.#groups, key, group);
        for (const level of levels) {
          const [name = "", byName] = [place?.[level], group.parts?.[level]];
          const part = byName?.get(name) ?? noMembers<Workload>(`${key} ${level} ${name}`);
          adjustMembers(part, text, workload, by);
          if (byName !== undefined) keepIfFilled(byName, name, part);
          keepIfFilled(this.#parts, part.key, part);
        }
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

function noMembers<Workload>(key: string): Members<Workload> {
  return { key, endpoints: new Map(), workloads: new Map() };
}

function adjustMembers<Workload>(
  { endpoints, workloads }: Members<Workload>,
  endpoint: string,
  workload: Workload,
  by: 1 | -1,
): void {
  adjust(endpoints, endpoint, by);
  adjust(workloads, workload, by);
}

function keepIfFilled<Some extends Members<unknown>>(
  index: Map<string, Some>,
  key: string,
  members: Some,
): void {
  if (members.endpoints.size === 0) index.delete(key);
  else index.set(key, members);
}

function adjust<Key>(counts: Map<Key, number>, key: Key, by: 1 | -1): void {
  const count = (counts.get(key) ?? 0) + by;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}
