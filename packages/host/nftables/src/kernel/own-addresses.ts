/** Stands in for the `fib` expression, by naming the addresses that the kernel would find. */
import { isInterfacePattern, isIpv6 } from "@ringwall/addresses";
import { readInterfaceAddresses, readLocalRoutes } from "@ringwall/host-network";
import { peerSet } from "@ringwall/rendered";
import { peerCover } from "../rules/peer-cover.ts";
import { FAMILIES, type Family } from "../rules/protocol-match.ts";
import { TWIN_COMMENT } from "../table/live-table.ts";

/** A host's addresses. Link-local ones are left out, because each container adds one. */
export interface OwnAddresses {
  /** Addresses and prefixes that do not overlap. */
  readonly local: Readonly<Record<Family, readonly string[]>>;
  /** Elements such as `10.0.0.1 . "eth0"`. */
  readonly byInterface: Readonly<Record<Family, readonly string[]>>;
}

const LOOKUP = /fib ([sd]addr)(?: \. ([io]if))? type (!= )?(local|\{ local, broadcast \})/g;
const COMMENT = / comment "[^"]*"$/;
/** Finds the matches that tie a rule to one family. */
const NAMES_FAMILY = { ip: /\bip [sd]addr|nfproto ipv4/, ip6: /\bip6 [sd]addr|nfproto ipv6/ };

/** Reads the addresses of this process's network namespace. */
export function readOwnAddresses(): OwnAddresses {
  const local = readLocalRoutes().filter((prefix) => !prefix.startsWith("fe80:"));
  const ip6 = local.filter(isIpv6).map((prefix) => prefix.replace("/128", ""));
  const assigned = readInterfaceAddresses().filter(({ device }) => isInterfacePattern(device));
  const onInterfaces = (isOfIpv6: boolean) =>
    assigned
      .filter(({ address }) => isIpv6(address) === isOfIpv6)
      .map(({ address, device }) => `${address} . "${device}"`);
  const distinct = (all: readonly string[]) => [...new Set(all)].sort();
  return {
    local: { ip: disjoint(local.filter((prefix) => !isIpv6(prefix))), ip6: distinct(ip6) },
    byInterface: { ip: distinct(onInterfaces(false)), ip6: distinct(onInterfaces(true)) },
  };
}

/** Returns one rule for each family in which `rule` can match. Listings count them as one. */
export function withOwnAddresses(rule: string, own: OwnAddresses): string[] {
  const named = FAMILIES.filter((family) => NAMES_FAMILY[family].test(rule));
  return (named.length > 0 ? named : FAMILIES).map((family, at) => {
    const rewritten = rule.replace(
      LOOKUP,
      (_, field: string, link?: string, not = "", type = "") => {
        const key = `${family} ${field}${link ? ` . ${link}name` : ""}`;
        const elements = link ? own.byInterface[family] : localElements(own, family, field, type);
        // nft has no empty set, and no packet that matters has the unspecified address.
        const none = `${family === "ip" ? "0.0.0.0" : "::"}${link ? ' . "none"' : ""}`;
        return `${key} ${not}{ ${elements.join(", ") || none} }`;
      },
    );
    return at === 0 ? rewritten : `${rewritten.replace(COMMENT, "")} comment "${TWIN_COMMENT}"`;
  });
}

function localElements(
  own: OwnAddresses,
  family: Family,
  field: string,
  type: string,
): readonly string[] {
  const local = own.local[family];
  if (family === "ip") return type === "local" ? local : [...local, "255.255.255.255"];
  // No router forwards to a link-local address, but any neighbour can send from one.
  return field === "daddr" ? [...local, "fe80::/10"] : local;
}

function disjoint(prefixes: readonly string[]): string[] {
  const { hosts4, nets4 } = peerCover(peerSet(prefixes), "this host");
  return [...hosts4, ...nets4];
}
