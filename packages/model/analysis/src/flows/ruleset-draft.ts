import { compareBytes } from "@ringwall/byte-order";
import {
  authoredRuleId,
  type EntrySpec,
  LIMITS,
  type PeerSpec,
  type RuleSpec,
  type RulesetSpec,
  type SelectorSpec,
} from "@ringwall/policy";
import type { Labels } from "./fleet-index.ts";
import { stableLabels } from "./replicas.ts";
import type { FlowDirection } from "./stored-day.ts";

/** Bytes of a ruleset's name that describe its scope. A name has at most 63. */
const TITLE_BYTES = 50;
const HASH_DIGITS = 8;

/** A protocol as rules name it, with a port unless the protocol has none. */
export interface Target {
  readonly protocol: string;
  readonly port: number | undefined;
  /** For ICMP, the only types to allow. All ICMP targets of a draft must have the same. */
  readonly types?: readonly string[] | undefined;
  /** The only interfaces to allow, in an inbound rule. They apply only if all targets of a draft have the same. */
  readonly interfaces?: readonly string[] | undefined;
}

/** A peer of a suggested rule. */
export interface DraftPeer {
  readonly spec: PeerSpec;
  /** Returns the sources that the peer admits: workload ids, and one name for each address peer. */
  readonly sources: () => readonly string[];
}

/** A rule with the peers and targets that it was made from. */
export interface DraftRule {
  readonly spec: RuleSpec;
  readonly peers: readonly DraftPeer[];
  readonly covers: (target: Target) => boolean;
}

/** How a draft becomes rulesets. */
export interface DraftNaming {
  readonly direction: FlowDirection;
  /** The first word of each name. */
  readonly prefix: string;
  /** Ends each name in a hash of its content, so that separate drafts never share one. */
  readonly hashNames: boolean;
  /** The names in use. New names are added. */
  readonly taken: Set<string>;
}

type PortsByProtocol = Map<string, Set<number | undefined>>;

/** Collects the rules for one scope. */
export class RulesetDraft {
  readonly scope: Labels;
  /** The scope's values, as part of a name. */
  readonly title: string;
  readonly #peers = new Map<
    string,
    { readonly peer: DraftPeer; readonly ports: PortsByProtocol }
  >();
  readonly #domains = new Set<string>();
  #icmpTypes: readonly string[] | undefined;
  #interfaces: readonly string[] | undefined;

  constructor(scope: Labels) {
    this.scope = scope;
    const words = Object.values(scope)
      .join("-")
      .toLowerCase()
      .replace(/[^a-z0-9]+/g, "-");
    this.title = words.slice(0, TITLE_BYTES).replace(/^-|-$/g, "") || "workloads";
  }

  /** True if a policy can hold these names beside the draft's. */
  hasRoomFor(names: readonly string[]): boolean {
    const added = names.filter((name) => !this.#domains.has(name));
    return this.#domains.size + added.length <= LIMITS.domainsPerPolicy;
  }

  /** Allows a peer to reach a target. */
  allow(peer: DraftPeer, { protocol, port, types, interfaces }: Target): void {
    if (this.#peers.size === 0 || interfaces === undefined) this.#interfaces = interfaces;
    this.#icmpTypes ??= types;
    if (peer.spec.domain !== undefined) this.#domains.add(peer.spec.domain);
    const key = JSON.stringify(peer.spec);
    const ports: PortsByProtocol = this.#peers.get(key)?.ports ?? new Map();
    this.#peers.set(key, { peer, ports });
    ports.set(protocol, (ports.get(protocol) ?? new Set()).add(port));
  }

  /** Returns the draft as rulesets, each with the rules that it holds. */
  rulesets(
    { direction, prefix, hashNames, taken }: DraftNaming,
    scope: SelectorSpec = selectorOf(this.scope),
  ): { readonly spec: RulesetSpec; readonly rules: readonly DraftRule[] }[] {
    const all = this.#rules();
    const rulesets = [];
    for (let start = 0; start < all.length; start += LIMITS.rulesPerRuleset) {
      const rules = all.slice(start, start + LIMITS.rulesPerRuleset);
      const specs = rules.map(({ spec }) => spec);
      const title = hashNames ? hashedTitle(this.title, scope, specs) : this.title;
      const name = takeName(`${prefix}-${title}`, taken);
      // A ruleset closes each direction whose key it has, so it gets only one.
      const list = direction === "inbound" ? { rules: specs } : { outbound: specs };
      rulesets.push({ spec: { name, scope, ...list }, rules });
    }
    return rulesets;
  }

  /** Returns the rules in a stable order. Peers that reach the same ports share a rule, but names get their own. */
  #rules(): readonly DraftRule[] {
    const shared = new Map<
      string,
      { readonly peers: DraftPeer[]; readonly ports: PortsByProtocol }
    >();
    const domains = new Map<string, number>();
    for (const [, { peer, ports }] of [...this.#peers].sort(([a], [b]) => compareBytes(a, b))) {
      let key = JSON.stringify(entriesOf(ports));
      if (peer.spec.domain !== undefined) {
        const count = domains.get(key) ?? 0;
        domains.set(key, count + 1);
        key += Math.floor(count / LIMITS.domainsPerRule);
      }
      const rule = shared.get(key) ?? { peers: [], ports };
      rule.peers.push(peer);
      shared.set(key, rule);
    }
    return Array.from(shared.values(), ({ peers, ports }) => ({
      spec: {
        peers: peers.map(({ spec }) => spec),
        entries: entriesOf(ports, this.#icmpTypes),
        ...(this.#interfaces && { interfaces: this.#interfaces }),
      },
      peers,
      covers: ({ protocol, port }: Target) => ports.get(protocol)?.has(port) === true,
    }));
  }
}

/** Returns the selector that requires all of these labels. */
export function selectorOf(labels: Labels): SelectorSpec {
  return Object.fromEntries(Object.entries(labels).map(([key, value]) => [key, [value]]));
}

/**
 * Returns the labels with these keys. A workload that lacks one keeps all its labels, because fewer
 * would match other groups. A pod loses those of its revision, so that a rule outlasts a rollout.
 */
export function pickLabels(labels: Labels, keys?: readonly string[]): Labels {
  const picked = keys?.every((key) => Object.hasOwn(labels, key)) === true ? keys : undefined;
  const entries = picked
    ? Object.entries(labels).filter(([key]) => picked.includes(key))
    : Object.entries(stableLabels(labels));
  return Object.fromEntries(entries.sort(([a], [b]) => compareBytes(a, b)));
}

function entriesOf(byProtocol: PortsByProtocol, types?: readonly string[]): readonly EntrySpec[] {
  return [...byProtocol]
    .sort(([a], [b]) => compareBytes(a, b))
    .map(([protocol, all]) => {
      if (protocol === "icmp" && types !== undefined) return { protocol, types };
      const ports = [...all].filter((port) => port !== undefined).sort((a, b) => a - b);
      return ports.length === 0 ? { protocol } : { protocol, ports: ports.map(String) };
    });
}

function hashedTitle(title: string, scope: SelectorSpec, rules: readonly RuleSpec[]): string {
  const id = rules.reduce((seed, rule) => authoredRuleId(seed, rule), JSON.stringify(scope));
  const start = title.slice(0, TITLE_BYTES - HASH_DIGITS - 1).replace(/-$/, "");
  return `${start}-${id.slice(0, HASH_DIGITS)}`;
}

function takeName(wanted: string, taken: Set<string>): string {
  let name = wanted;
  for (let number = 2; taken.has(name); number += 1) name = `${wanted}-${number}`;
  taken.add(name);
  return name;
}
