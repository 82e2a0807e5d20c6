/** Finds the inbound TCP and UDP traffic that a policy allows, and that another firewall surely drops. */
import { isIpv6, prefixMatcher } from "@ringwall/addresses";
import type { RouteTable } from "@ringwall/host-network";
import {
  appliesTo,
  type BodyRule,
  decideOne,
  distinctPortRanges,
  type ExemptTraffic,
  rulesInOrder,
  type Traffic,
} from "@ringwall/rendered";
import { memoize, Protocol, RuleAction, RuleDirection, type WorkloadPolicy } from "@ringwall/wire";
import { type FirewallHook, managerOf } from "./firewall-rules.ts";
import { type Budget, type Call, parseAddresses, parsePorts, verdictOf } from "./follow-call.ts";

/** The hooks that `findBlockedTraffic` needs. */
export const INBOUND_HOOKS = ["input", "dnat"] as const;

/** One range of ports. Without a peer, the chain drops it for all callers that the policy allows. */
export interface BlockedTraffic {
  readonly hook: FirewallHook;
  readonly traffic: ExemptTraffic;
}

/** What the search needs to know of the host. */
export interface HostAddressing {
  readonly routes: Pick<RouteTable, "lookUp" | "uplinks">;
  readonly addresses: readonly string[];
}

/** A peer that the policy allows, and the interface that leads to it. */
interface Caller {
  readonly peer: string;
  readonly device: string | undefined;
}

const PROTOCOLS = { tcp: Protocol.TCP, udp: Protocol.UDP } as const;
const EVERY_ADDRESS = { ip: "0.0.0.0/0", ip6: "::/0" } as const;
/** About two seconds. */
const MAX_STEPS = 5_000_000;
/** If a verdict depends on the caller, only so many of a port's peers are tried. */
const MAX_PEERS = 64;
const STEPS_PER_PEER = 20;

/**
 * Returns what it has found after at most `steps` comparisons. A connection that NAT may translate is left out,
 * because it may never reach the input hook.
 */
export function findBlockedTraffic(
  policy: WorkloadPolicy,
  hooks: readonly FirewallHook[],
  host: HostAddressing,
  steps: number = MAX_STEPS,
): BlockedTraffic[] {
  const filters = hooks.filter(mayDropInput);
  if (filters.length === 0) return [];
  const nat = hooks.filter(({ hook }) => hook === "dnat");
  const rules = rulesInOrder(policy, RuleDirection.INBOUND);
  const budget: Budget = { steps };
  const own = host.addresses.flatMap((address) => parseAddresses(address) ?? []);
  // No other machine calls a loopback address, and rules do not list link-local peers.
  const destinations = {
    ip: own.filter(({ bits, first }) => bits === 32 && first >> 24n !== 127n),
    ip6: own.filter(({ bits, first }) => bits === 128 && first !== 1n && first >> 118n !== 0x3fan),
  };
  const bounds = [...filters, ...nat].flatMap(portsIn);
  const found: BlockedTraffic[] = [];
  for (const name of ["tcp", "udp"] as const) {
    const protocol = PROTOCOLS[name];
    for (const range of distinctPortRanges([...rules, { protocol, ports: bounds }], protocol)) {
      if (range.end === 0 || budget.steps <= 0) continue;
      const port = Math.max(range.start, 1);
      const traffic = { direction: RuleDirection.INBOUND, protocol, port };
      const { callers, areAll } = findCallers(rules, traffic, host, budget);
      const isDropped = (hook: FirewallHook, family: Call["family"], caller?: Caller): boolean => {
        const source = caller && parseAddresses(caller.peer);
        const ends = { source, device: caller?.device, destinations: destinations[family] };
        const call = { family, protocol: name, port, ...ends };
        return (
          verdictOf(hook, call, budget) === "drop" &&
          nat.every((each) => verdictOf(each, call, budget) === "accept")
        );
      };
      for (const hook of filters) {
        const peers = blockedPeers(callers, areAll, (...call) => isDropped(hook, ...call));
        const ports = [{ start: port, end: range.end }];
        for (const peer of peers) add(found, hook, { protocol, ports, ...(peer && { peer }) });
      }
    }
  }
  return found;
}

/** Names a chain for people, without a comma. */
export function describeChain(hook: FirewallHook): string {
  const { tool, family, table, chain } = hook;
  const place =
    tool === "nft"
      ? `nftables ${family} ${table} ${chain}`
      : `${tool.replace("ip", family)} ${chain}`;
  const manager = managerOf(hook);
  const name = place.replaceAll(/[^\w ./-]/g, "?").slice(0, 80);
  return manager === undefined ? name : `${manager} (${name})`;
}

/** True for an input chain that has any way to drop a packet. */
export function mayDropInput({ hook, policy, chains }: FirewallHook): boolean {
  if (hook !== "input") return false;
  return (
    policy === "drop" ||
    chains.values().some((rules) => rules.some(({ action }) => action.kind === "drop"))
  );
}

/** Returns the prefixes whose calls are dropped, or only `undefined` if all are. */
function blockedPeers(
  callers: readonly Caller[],
  areAll: boolean,
  isDropped: (family: Call["family"], caller?: Caller) => boolean,
): (string | undefined)[] {
  const byFamily = Map.groupBy(callers, ({ peer }) => (isIpv6(peer) ? "ip6" : "ip"));
  const peers = [...byFamily].flatMap(([family, own]) => {
    if (isDropped(family)) return EVERY_ADDRESS[family];
    const dropped = own.filter((caller) => isDropped(family, caller)).map(({ peer }) => peer);
    return areAll && dropped.length === own.length ? EVERY_ADDRESS[family] : dropped;
  });
  const isWhole = byFamily.keys().every((family) => peers.includes(EVERY_ADDRESS[family]));
  return isWhole && (areAll ? byFamily.size > 0 : byFamily.size === 2) ? [undefined] : peers;
}

const containsPeer = memoize((peers: readonly string[]) => prefixMatcher(peers));

/** Returns some of the other machines that the rules allow. */
function findCallers(
  rules: readonly BodyRule[],
  traffic: Traffic,
  { routes, addresses }: HostAddressing,
  budget: Budget,
): { callers: Caller[]; areAll: boolean } {
  budget.steps -= rules.length;
  const applying = rules.filter(({ interfaces: _, ...rule }) => appliesTo(rule, traffic));
  const limiting = applying.filter(({ action }) => action !== RuleAction.ALLOW);
  const limitingPeers = limiting.reduce((sum, { peerCidrs }) => sum + peerCidrs.length, 0);
  const uplink = routes.uplinks.length === 1 ? routes.uplinks[0] : undefined;
  const callers = new Map<string, Caller>();
  let tried = 0;
  for (const allow of applying.filter(({ action }) => action === RuleAction.ALLOW)) {
    for (const peer of allow.peerCidrs) {
      if (tried === MAX_PEERS || limitingPeers > budget.steps)
        return { callers: [...callers.values()], areAll: false };
      tried += 1;
      budget.steps -= STEPS_PER_PEER + limitingPeers;
      // The host calls itself through the loopback interface.
      if (addresses.includes(peer.replace(/\/(32|128)$/, ""))) continue;
      const device = routes.lookUp(peer)?.device ?? uplink;
      const { allowed } = decideOne(
        [allow, ...limiting],
        { ...traffic, ...(device && { interface: device }) },
        (rule) => rule === allow || containsPeer(rule.peerCidrs)(peer),
      );
      if (allowed) callers.set(peer, { peer, device });
    }
  }
  return { callers: [...callers.values()], areAll: true };
}

function portsIn({ chains }: FirewallHook): { start: number; end: number }[] {
  return [...chains.values()]
    .flat()
    .flatMap(({ matches }) => matches.flatMap((each) => (each.field === "port" ? each.values : [])))
    .map(parsePorts)
    .filter(({ start, end }) => start <= end);
}

/** Extends the finding that ends just below the new one, if there is one. */
function add(found: BlockedTraffic[], hook: FirewallHook, traffic: ExemptTraffic): void {
  const [{ start, end } = { start: 0, end: 0 }] = traffic.ports;
  const index = found.findLastIndex(
    (each) =>
      each.hook === hook &&
      each.traffic.protocol === traffic.protocol &&
      each.traffic.peer === traffic.peer &&
      each.traffic.ports[0]?.end === start - 1,
  );
  const from = found[index]?.traffic.ports[0]?.start;
  if (from === undefined) found.push({ hook, traffic });
  else found[index] = { hook, traffic: { ...traffic, ports: [{ start: from, end }] } };
}
