/**
 * Estimates what a ruleset adds to the peak memory of an agent's cgroup. The estimate follows the
 * layout of the guests' table (packages/host/guest-tables/src/table): rules with equal peers share their
 * sets, and every distinct body has all of its rules. After a change of that layout, run
 * `npm run bench agent-memory` and adjust the costs.
 */

import { addressBits, isIpv6 } from "@ringwall/addresses";
import {
  authoredRules,
  type PeerSpec,
  portsOfEntries,
  type RulesetSpec,
  type SelectorSpec,
} from "@ringwall/policy";
import { memoize } from "@ringwall/wire";
import { digestOf } from "../../workloads/pod-labels.ts";
import { countPrefixes } from "../count-prefixes.ts";
import { sum } from "../sum.ts";

/** The cost of each part in KiB, rounded up from `npm run bench agent-memory`. */
export const KIB = {
  address: 1.5,
  prefix: 4,
  /** An nftables set, without its elements. */
  set: 12,
  /** An nftables rule. A policy's rule needs one for each of its sets. */
  nftRule: 16,
  /** The bitmap that the kernel allocates for an nftables rule with several ports. */
  portList: 96,
  /** A port in an nftables rule. */
  nftPort: 2,
  nftRange: 6,
  /** A distinct body, without its rules. */
  body: 256,
  bodyRule: 22,
  bodyPort: 1.5,
} as const;

/** Besides its two sets, a domain has four rules that fill them, and typically up to 32 addresses. */
const DOMAIN_KIB = 4 * KIB.nftRule + 32 * KIB.address;

/** An allow rule that more bodies have gets one chain that they share. */
export const ALLOW_COPIES_MAX = 3;

/** A selector, with a key that is the same for equal selectors. */
export interface KeyedSelector {
  readonly key: string;
  readonly spec: SelectorSpec;
}

/** The peers of a rule. */
export interface PeerCost {
  /** Equal for rules that share their sets. */
  readonly key: string;
  readonly sets: number;
  /** Without the addresses of the pods that `selectors` match. */
  readonly kib: number;
  readonly selectors: readonly KeyedSelector[];
}

/** The parts of a ruleset's cost. */
export interface RulesetCost {
  readonly scope: KeyedSelector;
  /** One entry for each rule. */
  readonly peers: readonly PeerCost[];
  /** For each distinct body that has the ruleset. */
  readonly bodyKib: number;
  /** For each of the first `ALLOW_COPIES_MAX` of those bodies. */
  readonly copyKib: number;
}

/** Returns the cost of a translated ruleset. */
export const rulesetCost = memoize((spec: RulesetSpec): RulesetCost => {
  const peers: PeerCost[] = [];
  let [bodyKib, copyKib] = [0, 0];
  for (const { rule } of authoredRules(spec)) {
    if (rule.enabled === false) continue;
    const { action = "allow", entries = [] } = rule;
    const cost = peerCost(action, rule.peers);
    peers.push(cost);
    for (const { ports } of portsOfEntries(entries)) {
      // One range turns the whole list into an interval set.
      const portKib = ports.some(({ start, end }) => start !== end) ? KIB.nftRange : KIB.nftPort;
      const listKib = action === "allow" && ports.length > 1 ? KIB.portList : 0;
      const nftKib = cost.sets * (KIB.nftRule + listKib + ports.length * portKib);
      bodyKib += KIB.bodyRule + ports.length * KIB.bodyPort;
      if (action === "allow") copyKib += nftKib;
      else bodyKib += nftKib;
    }
  }
  return { scope: keyed(spec.scope), peers, bodyKib, copyKib };
});

function peerCost(action: string, peers: readonly PeerSpec[]): PeerCost {
  const cidrs = peers.flatMap(({ cidr }) => cidr ?? []);
  const isAddress = (cidr: string) => cidr.endsWith(`/${addressBits(cidr)}`);
  const addresses = cidrs.filter(isAddress).length;
  // Each family has one set, and a second one for prefixes unless they cover everything.
  const families = peers.flatMap(({ cidr, except }) =>
    cidr === undefined || isAddress(cidr) || (cidr.endsWith("/0") && except === undefined)
      ? []
      : isIpv6(cidr),
  );
  const domains = peers.filter(({ domain }) => domain !== undefined).length;
  const sets = 2 + new Set(families).size + 2 * domains;
  const prefixes = sum(peers, countPrefixes) - addresses;
  return {
    key: digestOf(JSON.stringify([action, peers])),
    sets,
    kib: sets * KIB.set + addresses * KIB.address + prefixes * KIB.prefix + domains * DOMAIN_KIB,
    selectors: peers.flatMap(({ workloads }) => (workloads === undefined ? [] : keyed(workloads))),
  };
}

function keyed(spec: SelectorSpec): KeyedSelector {
  return { key: digestOf(JSON.stringify(spec)), spec };
}
