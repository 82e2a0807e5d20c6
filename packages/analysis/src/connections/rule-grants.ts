import type { Configuration, EntrySpec, PeerSpec, RulesetSpec } from "@ringwall/policy";
import { ALL_PORTS, hasPorts, type PortRange, parsePorts, parseProtocol } from "@ringwall/policy";
import { type BitSet, EMPTY } from "./bit-set.ts";
import type { PeerSets } from "./peer-sets.ts";

/** One port range that a rule allows, with the sources that it is allowed from. */
export interface Grant extends PortRange {
  readonly callers: BitSet;
}

/** Resolves the rulesets of one configuration to grants, lazily and with caching. */
export class RuleGrants {
  readonly #services: ReadonlyMap<string, readonly EntrySpec[]>;
  readonly #groups: ReadonlyMap<string, readonly string[]>;
  readonly #peers: PeerSets;
  readonly #grants = new Map<RulesetSpec, readonly Grant[]>();

  constructor(configuration: Configuration, peers: PeerSets) {
    this.#services = new Map(configuration.services.map(({ name, entries }) => [name, entries]));
    this.#groups = new Map(configuration.addressGroups.map(({ name, cidrs }) => [name, cidrs]));
    this.#peers = peers;
  }

  /** Returns the grants that a ruleset gives to the workloads in its scope. */
  of(ruleset: RulesetSpec): readonly Grant[] {
    const known = this.#grants.get(ruleset);
    if (known !== undefined) return known;
    const grants = this.#resolve(ruleset);
    this.#grants.set(ruleset, grants);
    return grants;
  }

  #resolve({ enabled = true, rules = [] }: RulesetSpec): Grant[] {
    return rules
      .filter((rule) => enabled && rule.enabled !== false && isInbound(rule.direction))
      .flatMap((rule) => {
        const callers = rule.peers.reduce((set, peer) => set | this.#peer(peer), EMPTY);
        const named = (rule.services ?? []).flatMap((name) => this.#services.get(name) ?? []);
        const entries = callers === EMPTY ? [] : [...named, ...(rule.entries ?? [])];
        return entries.flatMap(rangesOf).map((range) => ({ ...range, callers }));
      });
  }

  #peer({ workloads, addressGroup, cidr = "" }: PeerSpec): BitSet {
    if (workloads !== undefined) return this.#peers.selected(workloads);
    const cidrs = addressGroup === undefined ? [cidr] : (this.#groups.get(addressGroup) ?? []);
    return cidrs.reduce((set, each) => set | this.#peers.inPrefix(each), EMPTY);
  }
}

function isInbound(direction = "inbound"): boolean {
  return direction.trim().toLowerCase() === "inbound";
}

function rangesOf(entry: EntrySpec): PortRange[] {
  const protocol = parseProtocol(entry.protocol);
  if (protocol === undefined) return [];
  const texts = hasPorts(protocol) ? (entry.ports ?? []) : [];
  if (texts.length === 0) return [{ protocol, ...ALL_PORTS }];
  return texts
    .map(parsePorts)
    .flatMap((span) => (typeof span === "string" ? [] : [{ protocol, ...span }]));
}
