import type { Configuration, EntrySpec, PeerSpec, WorkloadSpec } from "@ringwall/policy";
import { covers, familyOf } from "./addresses.ts";
import {
  type Authored,
  authoredOf,
  closes,
  type Direction,
  type Member,
  namedPrefixes,
  selectedAddresses,
  TIERS,
} from "./authored.ts";
import { membersOf } from "./containers.ts";
import { atTime } from "./deadlines.ts";
import { type Exemptions, exempts, listsPort } from "./exemptions.ts";
import { byBytes, selects } from "./inventory.ts";
import { domainCovers, interfaceCovers } from "./names.ts";
import { nameOf, nameOfNumber, portsOf, typesOf } from "./protocols.ts";

/** The first packet of a connection. */
export interface Packet {
  /** Both addresses are bare and of one family. */
  readonly source: string;
  readonly destination: string;
  /** IP protocol number. 1 and 58 are both ICMP, in the family of the addresses. */
  readonly protocol: number;
  /** Destination port or ICMP type. Ignored for other protocols. */
  readonly port: number;
  /** The interface on which it arrives. Without one, no rule with `interfaces` matches. */
  readonly interface?: string | undefined;
  /** The names for which a trusted resolver gave the destination to the sender's host. */
  readonly names?: readonly string[] | undefined;
}

/** What the rules of one workload say about a packet, whatever its mode. */
export interface EndVerdict {
  readonly allowed: boolean;
  /** Id of the deciding rule without its protocol suffix, or undefined for the default. */
  readonly rule: string | undefined;
  /** Set if an exemption of the host allows the packet. A fallback is named only if the rules would deny it. */
  readonly exemption?: "absolute" | "fallback";
}

const TIES = ["deny", "pass", "allow"];

/**
 * The reference evaluator. It decides one packet at a time from the authored documents, without
 * rendering them, and shares no rule code with the product.
 */
export class PacketOracle {
  readonly #configuration: Configuration;
  readonly #members: readonly Member[];
  readonly #rulesets;

  readonly #exemptionsOf: (id: string) => Exemptions | undefined;

  constructor(
    authored: Configuration,
    workloads: Iterable<WorkloadSpec>,
    exemptionsOf: (id: string) => Exemptions | undefined = () => undefined,
    nowMs = 0,
  ) {
    const configuration = atTime(authored, nowMs);
    this.#exemptionsOf = exemptionsOf;
    this.#configuration = configuration;
    this.#members = membersOf(configuration, workloads);
    this.#rulesets = configuration.rulesets
      .filter(({ enabled }) => enabled !== false)
      .map((ruleset) => ({ ruleset, rules: authoredOf(ruleset, configuration) }));
  }

  /** True if a workload drops the packets that its rules deny. */
  isEnforced(id: string): boolean {
    return this.#member(id).mode === "enforced";
  }

  /** True unless an enforced end denies the packet. An end outside the fleet is undefined. */
  passes(sender: string | undefined, receiver: string | undefined, packet: Packet): boolean {
    const drops = (id: string | undefined, direction: Direction) =>
      id !== undefined && this.isEnforced(id) && !this.decide(id, direction, packet).allowed;
    return !drops(sender, "outbound") && !drops(receiver, "inbound");
  }

  /** Evaluates the rules and the exemptions of the workload that sends or receives a packet. */
  decide(id: string, direction: Direction, packet: Packet): EndVerdict {
    const { labels, workload } = this.#member(id);
    const host = (workload.host === undefined && this.#exemptionsOf(id)) || {};
    const isInbound = direction === "inbound";
    const { protocol, port } = packet;
    const isIn = (entries: readonly string[] | undefined) =>
      exempts(entries, protocol, port, isInbound ? packet.source : packet.destination);
    if (isIn(isInbound ? host.alwaysAccept : host.alwaysSend))
      return { allowed: true, rule: undefined, exemption: "absolute" };
    const verdict = this.#decideByRules(id, direction, packet);
    if (verdict.allowed || !isIn(isInbound ? host.fallback : host.fallbackSend)) return verdict;
    const rules = this.#rulesets
      .filter(({ ruleset }) => selects(ruleset.scope, labels))
      .flatMap((each) => each.rules)
      .filter((rule) => rule.direction === direction);
    const deciding = rules.filter((rule) => rule.id === verdict.rule);
    const byFallback: EndVerdict = { allowed: true, rule: undefined, exemption: "fallback" };
    if (!isInbound) return deciding.some(({ tier }) => tier === "admin") ? verdict : byFallback;
    const isListed = rules.some(
      ({ action, entries, isGrant }) =>
        action === "allow" && !isGrant && listsPort(entries, protocol, port),
    );
    if (isListed || deciding.length > 0) return verdict;
    if (verdict.rule === undefined) return byFallback;
    // `closed-in` is no deny that anybody wrote, but it hides those of the later tiers.
    const hidden = rules.find(
      (rule) =>
        rule.action === "deny" && rule.tier !== "admin" && this.#matches(rule, packet, workload),
    );
    return hidden === undefined ? byFallback : verdict;
  }

  #decideByRules(id: string, direction: Direction, packet: Packet): EndVerdict {
    const { labels, workload } = this.#member(id);
    const arrival = workload.host === undefined ? packet.interface : undefined;
    const own = this.#rulesets.filter(({ ruleset }) => selects(ruleset.scope, labels));
    const rules = own.flatMap((each) => each.rules).filter((rule) => rule.direction === direction);
    for (const tier of TIERS) {
      const [first] = rules
        .filter((rule) => rule.tier === tier && this.#matches(rule, packet, workload))
        .filter((rule) => admitsInterface(rule, arrival))
        .sort(
          (a, b) =>
            a.order - b.order ||
            TIES.indexOf(a.action) - TIES.indexOf(b.action) ||
            byBytes(a.id, b.id),
        );
      if (first?.action === "pass") continue;
      if (first !== undefined) return { allowed: first.action === "allow", rule: first.id };
      if (tier === "ordinary" && own.some(({ ruleset }) => closes(ruleset, direction))) {
        return { allowed: false, rule: direction === "inbound" ? "closed-in" : "closed-out" };
      }
    }
    return { allowed: direction === "outbound", rule: undefined };
  }

  #matches(rule: Authored, packet: Packet, owner: WorkloadSpec): boolean {
    const { direction, peers, entries } = rule;
    const address = direction === "inbound" ? packet.source : packet.destination;
    const isIn = (prefixes: readonly string[]) => prefixes.some((each) => covers(each, address));
    const hasAddress = (peer: PeerSpec) =>
      isIn(selectedAddresses(peer, rule, this.#members, owner)) ||
      (isIn(namedPrefixes(peer, this.#configuration)) && !isIn(peer.except ?? []));
    const hasName = ({ domain }: PeerSpec) =>
      domain !== undefined && (packet.names ?? []).some((name) => domainCovers(domain, name));
    return (
      entries.some((entry) => entryMatches(entry, packet)) &&
      (peers.some(hasAddress) || peers.some(hasName))
    );
  }

  #member(id: string): Member {
    const member = this.#members.find(({ workload }) => workload.id === id);
    if (member === undefined) throw new Error(`the oracle has no workload ${id}`);
    return member;
  }
}

/** `arrival` is undefined for a guest, whose interfaces its host does not see. */
function admitsInterface({ interfaces }: Authored, arrival: string | undefined): boolean {
  return (
    interfaces?.some((each) => arrival !== undefined && interfaceCovers(each, arrival)) ?? true
  );
}

function entryMatches(entry: EntrySpec, { source, protocol, port }: Packet): boolean {
  if (nameOf(entry) === "any") return true;
  if (nameOf(entry) !== nameOfNumber(protocol)) return false;
  const hasPort = portsOf(entry)?.some(({ start, end }) => start <= port && port <= end);
  return hasPort ?? typesOf(entry, familyOf(source))?.includes(port) ?? true;
}
