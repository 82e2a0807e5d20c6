import { createHash } from "node:crypto";
import type { Configuration, RouteSpec, RowSpec, Tags, WorkloadSpec } from "@ringwall/policy";
import { bareAddressText, v6Text } from "./addresses.ts";
import { localAround, type Member } from "./authored.ts";
import { isUnknown, nearest, sliceMembers } from "./cluster-endpoints.ts";
import { followedPart } from "./followed-routes.ts";
import { byBytes, type Labels } from "./inventory.ts";
import { type Quarantined, withoutBridges } from "./quarantines.ts";
import {
  type Candidate,
  candidatesAt,
  checkOf,
  familiesOf,
  inUse,
  renderedSplits,
} from "./route-endpoints.ts";

/** A rendered route. */
export interface OracleRoute {
  readonly outbound: string;
  readonly provenance: string;
  readonly v4: string;
  readonly v6: string;
  readonly splits: readonly {
    readonly key: string;
    readonly weight: number;
    readonly endpoints: readonly string[];
    readonly port?: string;
  }[];
  readonly clusterService?: { addresses: string[]; ports: string[] };
  readonly resetConnections?: true;
}

/** Returns a function that renders a workload's routes, sorted by outbound in byte order. */
export function routesOf(
  { routes: all, clusterServices = [] }: Configuration,
  members: readonly Member[],
  quarantined: Quarantined,
): (member: Member) => OracleRoute[] {
  const routes = all.filter(({ followed }) => !followed);
  const followed = all.filter((route) => route.followed);
  const names = [...new Set(members.flatMap((each) => outboundsOf(each, routes)))].sort(byBytes);
  const virtual = virtualAddresses(names);
  const known = new Map<string, OracleRoute>();
  const withLocal = new Set(
    members.flatMap(({ workload }) => (workload.local ? workload.host : [])),
  );
  const slices = sliceMembers(clusterServices);
  const serviceOf = (key: string | undefined) => clusterServices.find(({ name }) => name === key);
  const hasOldAgent = ({ host }: WorkloadSpec) =>
    members.some(({ workload }) => workload.id === host && workload.hasOldAgent);
  const keepNearest = (
    outbound: string,
    splits: readonly { readonly key: string; readonly tags: Tags }[],
    used: readonly Candidate[],
    caller: WorkloadSpec,
    only?: "zone",
  ) => {
    const prefers = (split: string) => {
      const own = serviceOf(splits.find(({ key }) => key === split)?.tags.service);
      const wanted = own?.prefers ?? serviceOf(outbound)?.prefers;
      return wanted && (only ?? wanted);
    };
    return nearest(used, prefers, caller, members);
  };
  const routeTo = (
    outbound: string,
    route: RouteSpec | undefined,
    caller: WorkloadSpec,
  ): OracleRoute => {
    const provenance = route === undefined ? "" : `${route.namespace ?? ""}/${route.name}`;
    const host = caller.host ?? caller.id;
    const takesClusterIp = route?.clusterIP === true && isPod({ workload: caller });
    const key = `${outbound} ${provenance} ${withLocal.has(host) || takesClusterIp ? host : ""} ${takesClusterIp && caller.node}`;
    const found = known.get(key);
    if (found !== undefined) return found;
    const splits = splitsOf(route?.split ?? [{ weight: 100, tags: { service: outbound } }]);
    const options = {
      hasFallback: splits.some(({ level }) => level > 0),
      refuseFailing: route?.refuseFailing === true,
      resetConnections: route?.resetConnections === true,
      singleEndpoint: route?.singleEndpoint === true,
      checks: new Map(splits.flatMap((split) => checksIn(split, members))),
    };
    const endpointsOf = (split: (typeof splits)[number]) =>
      candidatesOf(split, members, quarantined, caller, route?.clusterIP ? slices : []);
    const candidates = splits.flatMap(endpointsOf);
    const usable = inUse(candidates, options);
    const used = takesClusterIp ? keepNearest(outbound, splits, usable, caller) : usable;
    const families = familiesOf(candidates, used, options);
    const { v4 = "", v6 = "" } = virtual.get(outbound) ?? {};
    const service = takesClusterIp ? serviceOf(outbound) : undefined;
    const addresses = service?.essential ? [] : [...(service?.addresses ?? [])];
    const ports = (service?.ports ?? []).filter(
      (port) =>
        addresses.length > 0 &&
        !port.startsWith("sctp") &&
        !splits.some(
          (split) =>
            split.level === 0 && isUnknown(serviceOf(split.tags.service), endpointsOf(split), port),
        ),
    );
    const withholds =
      used.length === 0 &&
      !hasOldAgent(caller) &&
      splits.every(({ tags }) => !serviceOf(tags.service)?.unknownSlices);
    const selected = endpointsOf({ key: "", weight: 1, level: 0, tags: { service: outbound } });
    const refusing = ports
      .filter(
        (port) =>
          withholds && selected.some((each) => each.dialled === port && each.health === "healthy"),
      )
      .map((port) => ({ key: `${port} no backend`, weight: 1, endpoints: [], port }));
    const rendered = {
      outbound,
      provenance,
      v4: families.includes(4) ? v4 : "",
      v6: families.includes(6) ? v6 : "",
      splits: [...renderedSplits(splits, used), ...refusing],
      ...(options.resetConnections && { resetConnections: true as const }),
      ...(ports.length > 0 && { clusterService: { addresses, ports } }),
    };
    known.set(key, rendered);
    return rendered;
  };
  const ownRoutes = (member: Member): OracleRoute[] =>
    outboundsOf(member, routes).map((outbound) =>
      routeTo(outbound, choose(member, outbound, routes), member.workload),
    );
  return (member) => {
    const { workload } = member;
    const found = new Map(ownRoutes(member).map((route) => [route.outbound, route]));
    for (const service of isPod(member) && !hasOldAgent(workload) ? clusterServices : []) {
      const outbound = service.name;
      const route = choose(member, outbound, routes)
        ? undefined
        : choose(member, outbound, followed);
      const part =
        route &&
        followedPart(
          route,
          service,
          (share) => candidatesOf(share, members, quarantined, workload, slices),
          clusterServices,
          (share, used) => keepNearest(outbound, [share], used, workload, "zone"),
        );
      if (route === undefined || part === undefined) continue;
      const { v4 = "", v6 = "", splits = [] } = found.get(outbound) ?? {};
      const provenance = `${route.namespace ?? ""}/${route.name}`;
      found.set(outbound, {
        outbound,
        provenance,
        v4,
        v6,
        ...part,
        splits: [...splits, ...part.splits],
      });
    }
    return [...found.values()].sort((a, b) => byBytes(a.outbound, b.outbound));
  };
}

export function isPod({ workload }: Pick<Member, "workload">): boolean {
  return workload.host !== undefined && "kubernetes.io/namespace" in workload.labels;
}

/** A pod also calls the destinations of every route with `clusterIP` whose source it matches. */
function outboundsOf(member: Member, routes: readonly RouteSpec[]): string[] {
  const inbounds = inboundsOf(member, member.workload.rows);
  const added = routes
    .filter(({ clusterIP, mesh = "default" }) => clusterIP && mesh === "default" && isPod(member))
    .filter(({ sources }) => sources.some((tags) => inbounds.some((own) => satisfies(own, tags))))
    .flatMap(({ destinations }) => destinations.flatMap(({ service }) => service ?? []));
  return [...new Set([...member.outbounds, ...added])].sort(byBytes);
}

function inboundsOf({ labels }: Member, rows: readonly RowSpec[]): Tags[] {
  const { service: _, ...others } = labels;
  return [...rows.map((row) => tagsOf(row, labels)), others];
}

/** Counts the stored rows and addresses that routes skip because they are invalid. */
export function skippedRows(members: readonly Member[]): number {
  let skipped = 0;
  for (const { workload } of members) {
    for (const row of workload.rows) {
      if (!isUsable(row)) {
        skipped += 1;
      } else if (workload.presence === "live" && row.weight !== 0) {
        skipped += addressesOf(row, workload.addresses).filter((text) => text === undefined).length;
      }
    }
  }
  return skipped;
}

function choose(
  member: Member,
  outbound: string,
  routes: readonly RouteSpec[],
): RouteSpec | undefined {
  const candidates = routes.flatMap((route) => {
    const inbounds = inboundsOf(member, member.workload.rows.filter(isUsable));
    const source = best(
      route.sources.filter((tags) => inbounds.some((inbound) => satisfies(inbound, tags))),
    );
    const destination = best(
      route.destinations.filter((tags) => satisfies({ service: outbound }, tags)),
    );
    if ((route.mesh ?? "default") !== "default" || !source || !destination) return [];
    const exact = source.exact + destination.exact;
    return [{ route, exact, total: exact + source.wildcard + destination.wildcard }];
  });
  candidates.sort(
    (a, b) =>
      b.total - a.total ||
      b.exact - a.exact ||
      byBytes(a.route.namespace ?? "", b.route.namespace ?? "") ||
      byBytes(a.route.name, b.route.name),
  );
  return candidates[0]?.route;
}

/** Returns the rank of the most specific selector: most tags, then most exact tags. */
function best(selectors: readonly Tags[]): { exact: number; wildcard: number } | undefined {
  const ranks = selectors.map((tags) => {
    const values = Object.values(tags);
    const wildcard = values.filter((value) => value === "*").length;
    return { exact: values.length - wildcard, wildcard };
  });
  return ranks.sort(
    (a, b) => b.exact + b.wildcard - (a.exact + a.wildcard) || b.exact - a.exact,
  )[0];
}

function satisfies(tags: Tags, selector: Tags): boolean {
  return Object.entries(selector).every(
    ([key, value]) => tags[key] !== undefined && (value === "*" || tags[key] === value),
  );
}

function tagsOf(row: RowSpec, labels: Labels): Tags {
  return { ...row.metadata, ...labels, service: row.service };
}

function splitsOf(split: RouteSpec["split"]) {
  const keyed = split
    .filter(({ tags }) => tags.service !== undefined)
    .map((each) => {
      const names = Object.keys(each.tags).sort(byBytes);
      return { ...each, key: names.map((name) => `${name}=${each.tags[name]}`).join(",") };
    });
  const byKey = new Map<string, { key: string; weight: number; tags: Tags; level: number }>();
  for (const { key, weight, tags, fallback } of keyed) {
    if (weight > 0 && !fallback)
      byKey.set(key, { key, weight: weight + (byKey.get(key)?.weight ?? 0), tags, level: 0 });
  }
  const divisor = Math.max(1, ...[...byKey.values()].map(({ weight }) => weight / 4_294_967_295));
  for (const each of byKey.values()) each.weight = Math.max(1, Math.round(each.weight / divisor));
  for (const [at, { key, tags, fallback }] of keyed.entries()) {
    if (fallback && !byKey.has(key)) byKey.set(key, { key, weight: 100, tags, level: at + 1 });
  }
  return [...byKey.values()];
}

function checksIn({ key, tags }: ReturnType<typeof splitsOf>[number], members: readonly Member[]) {
  return members.flatMap(({ workload, labels }) =>
    workload.rows.flatMap((row) => {
      const check = checkOf(workload, row);
      const isIn =
        row.service === tags.service && isUsable(row) && satisfies(tagsOf(row, labels), tags);
      return isIn && check ? [[`${key} ${workload.id}`, check] as const] : [];
    }),
  );
}

function candidatesOf(
  split: ReturnType<typeof splitsOf>[number],
  members: readonly Member[],
  quarantined: Quarantined,
  caller: WorkloadSpec,
  slices: ReturnType<typeof sliceMembers>,
): Candidate[] {
  const { tags } = split;
  const taken = localAround(caller, members).map(bareAddressText);
  const found: Candidate[] = slices.flatMap(({ workload, row }) => {
    const address = workload.id;
    const isIn = row.service === tags.service && satisfies(tagsOf(row, {}), tags);
    if (!isIn || quarantined.addresses.includes(address)) return [];
    return candidatesAt(split, workload, row, { listed: address, address });
  });
  for (const { workload, labels } of members) {
    if (quarantined.ids.some((id) => id === workload.id || id === workload.host)) continue;
    for (const row of workload.rows) {
      const serves = row.service === tags.service && isUsable(row);
      if (!serves || !satisfies(tagsOf(row, labels), tags)) continue;
      for (const listed of row.address ? [row.address] : withoutBridges(workload).addresses) {
        const address = bareAddressText(listed);
        if (address === undefined || quarantined.addresses.includes(address)) continue;
        const at = (socket: Parameters<typeof candidatesAt>[3]) =>
          found.push(...candidatesAt(split, workload, row, socket));
        const { local, host } = workload;
        if (!local?.addresses.includes(listed) || host === (caller.host ?? caller.id)) {
          at({ listed, address });
        } else if (local.mayBeRouted) {
          if (!taken.includes(address)) at({ listed, address });
        } else {
          for (const socket of hostSockets(workload, listed, members))
            if (!quarantined.addresses.includes(socket.address)) at({ listed, ...socket });
        }
      }
    }
  }
  return found;
}

/** Returns the addresses of a container's host with each port that leads to one of its addresses. */
function hostSockets({ local, host }: WorkloadSpec, listed: string, members: readonly Member[]) {
  const outer = members.flatMap(({ workload }) =>
    workload.id === host ? withoutBridges(workload).addresses : [],
  );
  const any = listed.includes(":") ? "::" : "0.0.0.0";
  return (local?.publishedPorts ?? []).flatMap((published) =>
    outer
      .filter((each) => each.includes(":") === listed.includes(":"))
      .filter(
        (each) =>
          [any, each].includes(published.hostAddress) && published.addresses.includes(listed),
      )
      .flatMap((each) => bareAddressText(each) ?? [])
      .map((address) => ({ address, published })),
  );
}

function addressesOf(row: RowSpec, addresses: readonly string[]): (string | undefined)[] {
  return (row.address ? [row.address] : addresses).map(bareAddressText);
}

/** True if every listed port has a known class and every class belongs to a listed port. */
function isUsable(row: RowSpec): boolean {
  const typed = Object.keys(row.portClasses).map(Number);
  const listed = new Set([...(row.port === 0 ? [] : [row.port]), ...row.ports]);
  return (
    typed.length > 0 &&
    typed.every((port) => listed.has(port)) &&
    [...listed].every((port) => [1, 2, 3].includes(row.portClasses[port] ?? 0))
  );
}

/**
 * Assigns virtual addresses by hashing each name, with linear probing. `names` must be in byte
 * order.
 */
function virtualAddresses(names: readonly string[]): Map<string, { v4: string; v6: string }> {
  const v4Slots = 2n ** 28n - 2n;
  const v6Slots = 2n ** 80n - 1n;
  const taken4 = new Set<bigint>();
  const taken6 = new Set<bigint>();
  const take = (taken: Set<bigint>, first: bigint, slots: bigint) => {
    let slot = first % slots;
    while (taken.has(slot)) slot = (slot + 1n) % slots;
    taken.add(slot);
    return slot;
  };
  return new Map(
    names.map((name) => {
      const hex = createHash("sha256").update(name).digest("hex");
      const v4 = 0xf0000001n + take(taken4, BigInt(`0x${hex.slice(0, 8)}`), v4Slots);
      const v6 = 1n + take(taken6, BigInt(`0x${hex.slice(0, 20)}`), v6Slots);
      const text = [24n, 16n, 8n, 0n].map((shift) => (v4 >> shift) & 255n).join(".");
      return [name, { v4: text, v6: v6Text((0xfd5e956f5b7en << 80n) | v6) }];
    }),
  );
}
