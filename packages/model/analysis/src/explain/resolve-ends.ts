/** Resolves the `from` and `to` of a question to workloads and addresses. */
import { EVERY_PREFIX, packetCidr } from "@ringwall/addresses";
import { RingwallError } from "@ringwall/basics";
import { matches } from "@ringwall/labels";
import type { Configuration, EffectiveWorkload } from "@ringwall/policy";
import { containsCidr, isCidr, parseNamedDestination, peerPrefixes } from "@ringwall/policy";
import {
  AddressClasses,
  hostRoute,
  isLocalRoute,
  lastRoutesOf,
  routesOf,
} from "../connections/address-classes.ts";

/** The source or destination of the connection to explain is invalid. */
export class ExplainError extends RingwallError<"workload-unknown" | "address"> {
  override readonly name = "ExplainError";
}

/** One end of a connection. */
export interface ResolvedEnd {
  /** The workload's id, or the canonical address, prefix or domain name. */
  readonly name: string;
  readonly kind: "workload" | "address" | "prefix" | "name";
  readonly addresses: readonly string[];
  /** The workloads that have the address, without repeating equivalent ones. */
  readonly holders: readonly EffectiveWorkload[];
}

/** Maximum number of parts into which rules may split a destination prefix. */
export const PARTS_MAX = 4_096;

/** Resolves a workload id or an address. Throws ExplainError. */
export function resolveSource(everyone: readonly EffectiveWorkload[], from: string): ResolvedEnd {
  const named = everyone.find(({ workload }) => workload.id === from);
  if (named !== undefined) {
    // An expired or revoked host can still send, and rules with prefixes still match its addresses.
    return {
      name: from,
      kind: "workload",
      addresses: lastRoutesOf(named.workload),
      holders: [named],
    };
  }
  const route = hostRoute(from);
  if (route !== undefined) return addressEnd(everyone, route);
  throw new ExplainError("address", `"${from}" is neither a workload nor an address`);
}

/** Resolves a workload id, an address, a prefix or a domain name. Throws ExplainError. */
export function resolveDestination(
  everyone: readonly EffectiveWorkload[],
  to: string,
): ResolvedEnd {
  const named = everyone.find(({ workload }) => workload.id === to);
  if (named !== undefined) {
    return {
      name: to,
      kind: "workload",
      addresses: lastRoutesOf(named.workload),
      holders: [named],
    };
  }
  const route = hostRoute(to);
  if (route !== undefined) return addressEnd(everyone, route);
  const domain = parseNamedDestination(to);
  if (domain !== undefined) return { name: domain, kind: "name", addresses: [], holders: [] };
  if (!isCidr(to)) throw new ExplainError("workload-unknown", `there is no workload "${to}"`);
  const name = packetCidr(to);
  return { name, kind: "prefix", addresses: [name], holders: [] };
}

function addressEnd(everyone: readonly EffectiveWorkload[], route: string): ResolvedEnd {
  const distinct = new Map<string, EffectiveWorkload>();
  const holders = everyone.filter(({ workload }) => routesOf(workload).includes(route));
  const visible = holders.filter(({ workload }) => !isLocalRoute(workload, route));
  for (const member of visible.length > 0 ? visible : holders) {
    const key = JSON.stringify([member.labels, member.mode]);
    if (!distinct.has(key)) distinct.set(key, member);
  }
  return { name: route, kind: "address", addresses: [route], holders: [...distinct.values()] };
}

/**
 * Splits a destination prefix into the parts that a sender's outbound rules can tell apart. Each
 * part is a prefix without the other parts inside it. `exempt` has the prefixes of the sender's
 * always-send list. Throws ExplainError if there are too many.
 */
export function splitPrefix(
  { rulesets, addressGroups }: Configuration,
  everyone: readonly EffectiveWorkload[],
  sender: EffectiveWorkload,
  prefix: string,
  limit: number = PARTS_MAX,
  exempt: readonly string[] = [],
): string[] {
  const groups = new Map(addressGroups.map(({ name, cidrs }) => [name, cidrs]));
  const peers = rulesets
    .filter(({ scope }) => matches(scope, sender.labels))
    .flatMap(({ outbound = [] }) => outbound.flatMap((rule) => rule.peers));
  const named = peers.flatMap(({ except = [], ...whole }) => [
    ...peerPrefixes(whole, groups),
    ...except,
  ]);
  const selected = everyone
    .filter(({ labels }) => peers.some(({ workloads }) => matches(workloads, labels)))
    .flatMap(({ workload }) => lastRoutesOf(workload));
  const inside = [...named, ...selected, ...exempt].filter((cidr) => containsCidr(prefix, cidr));
  const parts = [...new Set([prefix, ...inside.map(packetCidr)])];
  if (parts.length > limit) {
    const message = `rules divide ${prefix} into ${parts.length} address ranges, but the limit is ${limit}; use a longer prefix`;
    throw new ExplainError("address", message);
  }
  // A prefix that the parts inside it cover completely has no address of its own.
  const classes = new AddressClasses(parts, []);
  return parts.filter((part) => classes.ofUnassigned(part).length > 0);
}

/** Splits all addresses outside the fleet as `splitPrefix` does, however many parts there are. */
export function splitAllAddresses(
  configuration: Configuration,
  sender: EffectiveWorkload,
): string[] {
  return EVERY_PREFIX.flatMap((prefix) => splitPrefix(configuration, [], sender, prefix, Infinity));
}
