import { parseV4, parseV6 } from "@ringwall/addresses";
import type { AddressSet, Chain } from "@ringwall/nftables";
import { inexpressible, L4, SetElements, toNftComment } from "@ringwall/nftables";
import type { OutboundRoute, RouteSplit, SocketProtocolName } from "@ringwall/wire";
import { parseEndpoint, type Target } from "./parse-endpoint.ts";

/** Largest modulus of nft's number generator. */
const MODULUS_LIMIT = 0xffff_ffff;

const FAMILIES = ["ip", "ip6"] as const;
type Family = (typeof FAMILIES)[number];

/** The compiled form of a policy's outbound routes. */
export interface CompiledRoutes {
  readonly chains: readonly Chain[];
  readonly addressSets: readonly AddressSet[];
}

/** Targets of one family, protocol and service port, by split. */
export interface Group {
  readonly family: Family;
  readonly protocol: SocketProtocolName;
  readonly servicePort: number;
  readonly splits: {
    readonly key: string;
    readonly weight: number;
    readonly targets: readonly Target[];
  }[];
}

/**
 * Compiles the chains that DNAT new connections from a virtual address to an endpoint. They pick a
 * split by weight, then one of its endpoints uniformly. A split gets no share of a family, protocol
 * and service port for which it has no endpoint.
 *
 * Only a connection's first packet traverses these chains and conntrack handles the rest, so a
 * route change does not affect existing connections. Traffic to a virtual address with no endpoint
 * is rejected, so that callers fail fast.
 */
export function compileRoutes(routes: readonly OutboundRoute[]): CompiledRoutes {
  const entries: string[] = [];
  const chains: Chain[] = [];
  const virtual = { ip: [] as string[], ip6: [] as string[] };
  routes.forEach((route, index) => {
    const addresses = virtualAddresses(route);
    for (const family of FAMILIES) {
      const address = addresses[family];
      if (address === "") continue;
      virtual[family].push(address);
      for (const group of groupsOf(route, family)) {
        const name = `route${index}_${group.protocol}_${group.servicePort}_${family}`;
        const comment = toNftComment(`${route.outbound} ${group.protocol}/${group.servicePort}`);
        chains.push(...groupChains(name, group));
        entries.push(
          `${family} daddr ${address} ${group.protocol} dport ${group.servicePort} counter goto ${name} comment "${comment}"`,
        );
      }
    }
  });
  return {
    chains: [...chains, ...baseChains(entries, virtual)],
    addressSets: [
      ...virtualSet("virtual4", "ipv4_addr", virtual.ip),
      ...virtualSet("virtual6", "ipv6_addr", virtual.ip6),
    ],
  };
}

function baseChains(
  entries: readonly string[],
  virtual: { readonly ip: readonly string[]; readonly ip6: readonly string[] },
): Chain[] {
  const rejects = [
    ...(virtual.ip.length > 0 ? rejections("ip", "virtual4") : []),
    ...(virtual.ip6.length > 0 ? rejections("ip6", "virtual6") : []),
  ];
  if (rejects.length === 0) return [];
  return [
    {
      name: "routes",
      // -100 is `dstnat`; nft does not accept that name in the output hook.
      hook: "type nat hook output priority -100; policy accept;",
      rules: entries,
    },
    {
      name: "unrouted",
      hook: "type filter hook output priority filter; policy accept;",
      rules: rejects,
    },
  ];
}

/**
 * Returns the reject rules for a set of virtual addresses. TCP gets a reset, because TCP over IPv6
 * treats "port unreachable" as a transient error.
 */
function rejections(family: Family, set: string): string[] {
  const match = `${family} daddr @${set}`;
  return [
    `${match} meta l4proto tcp counter reject with tcp reset comment "no endpoint"`,
    `${match} counter reject with icmpx type port-unreachable comment "no endpoint"`,
  ];
}

function virtualSet(
  name: string,
  type: AddressSet["type"],
  addresses: readonly string[],
): AddressSet[] {
  const elements = SetElements.of([...new Set(addresses)]);
  return elements.length === 0 ? [] : [{ name, type, interval: false, elements }];
}

function virtualAddresses(route: OutboundRoute): Readonly<Record<Family, string>> {
  const { outbound, virtualAddressV4: ip, virtualAddressV6: ip6 } = route;
  // Any other address could belong to a real host, and a route must not capture its traffic.
  if (ip !== "" && parseV4(ip) < 0xf000_0000) {
    throw inexpressible(`virtual address "${ip}" of outbound "${outbound}" is not in 240.0.0.0/4`);
  }
  if (ip6 !== "" && (parseV6(ip6) ?? 0n) >> 121n !== 0x7en) {
    throw inexpressible(`virtual address "${ip6}" of outbound "${outbound}" is not in fc00::/7`);
  }
  return { ip, ip6 };
}

/**
 * Groups a route's targets by protocol and service port. Keeps the order of splits and omits those
 * with weight 0.
 */
export function groupsOf(route: OutboundRoute, family: Family): Group[] {
  const groups = new Map<string, Group>();
  for (const split of route.splits) {
    const bySplit = new Map<string, Target[]>();
    for (const target of targetsOf(split, route.outbound)) {
      if (target.family !== family) continue;
      const key = `${target.protocol}/${target.servicePort}`;
      const targets = bySplit.get(key);
      if (targets === undefined) bySplit.set(key, [target]);
      else targets.push(target);
    }
    for (const [key, targets] of bySplit) {
      const [{ protocol, servicePort } = { protocol: "tcp" as const, servicePort: 0 }] = targets;
      const group = groups.get(key) ?? { family, protocol, servicePort, splits: [] };
      group.splits.push({ key: split.key, weight: split.weight, targets });
      groups.set(key, group);
    }
  }
  return [...groups.values()];
}

function targetsOf(split: RouteSplit, outbound: string): readonly Target[] {
  if (split.weight === 0) return [];
  return split.endpoints.map((text) => parseEndpoint(text, outbound));
}

function groupChains(name: string, group: Group): Chain[] {
  const { splits } = group;
  const [only] = splits;
  if (only !== undefined && splits.length === 1) {
    return [{ name, hook: "", rules: destinations(group, only.targets) }];
  }
  const chains = splits.map(
    ({ targets }, index): Chain => ({
      name: `${name}_split${index}`,
      hook: "",
      rules: destinations(group, targets),
    }),
  );
  const rules = weightedChoice(
    chains.map((chain) => `goto ${chain.name}`),
    scaleWeights(splits.map(({ weight }) => weight)),
  );
  return [...chains, { name, hook: "", rules }];
}

/**
 * Rules that run exactly one of `statements`, each with a probability proportional to its weight. Every rule
 * draws against the sum of the weights that are left, and the last rule always matches. A map would need one
 * draw only, but an anonymous map crashes older nft programs on the host: see `declaration` in script.ts.
 */
function weightedChoice(statements: readonly string[], weights: readonly number[]): string[] {
  let left = weights.reduce((total, weight) => total + weight, 0);
  return statements.map((statement, index) => {
    const weight = weights[index] ?? left;
    const draw = weight === left ? "" : `numgen random mod ${left} < ${weight} `;
    left -= weight;
    return `${draw}${statement}`;
  });
}

/** Scales weights down so that their sum fits `MODULUS_LIMIT`. Every weight stays at least 1. */
function scaleWeights(weights: readonly number[]): readonly number[] {
  const sum = weights.reduce((total, weight) => total + weight, 0);
  if (sum <= MODULUS_LIMIT) return weights;
  const factor = (MODULUS_LIMIT - weights.length) / sum;
  return weights.map((weight) => Math.max(1, Math.floor(weight * factor)));
}

/** Returns rules that DNAT a connection to one of the targets, chosen uniformly. */
function destinations({ family, protocol }: Group, targets: readonly Target[]): string[] {
  return weightedChoice(
    targets.map(({ address, port }) => {
      const host = family === "ip" ? address : `[${address}]`;
      return `meta l4proto ${L4[protocol]} dnat ${family} to ${host}:${port}`;
    }),
    targets.map(() => 1),
  );
}
