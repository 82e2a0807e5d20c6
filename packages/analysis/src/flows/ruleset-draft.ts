import { compareBytes } from "@ringwall/byte-order";
import {
  type EntrySpec,
  LIMITS,
  type PeerSpec,
  type RuleSpec,
  type SelectorSpec,
} from "@ringwall/policy";
import type { Labels } from "./fleet-index.ts";

/** Bytes of a ruleset's name that describe its scope. A name has at most 63. */
export const TITLE_BYTES = 50;

/** A protocol as rules name it, with a port unless the protocol has none. */
export interface Target {
  readonly protocol: string;
  readonly port: number | undefined;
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
  allow(peer: DraftPeer, { protocol, port }: Target): void {
    if (peer.spec.domain !== undefined) this.#domains.add(peer.spec.domain);
    const key = JSON.stringify(peer.spec);
    const ports: PortsByProtocol = this.#peers.get(key)?.ports ?? new Map();
    this.#peers.set(key, { peer, ports });
    ports.set(protocol, (ports.get(protocol) ?? new Set()).add(port));
  }

  /** Returns the rules in a stable order. Peers that reach the same ports share a rule, but names get their own. */
  rules(): readonly DraftRule[] {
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
      spec: { peers: peers.map(({ spec }) => spec), entries: entriesOf(ports) },
      peers,
      covers: ({ protocol, port }: Target) => ports.get(protocol)?.has(port) === true,
    }));
  }
}

/** Returns the selector that requires all of these labels. */
export function selectorOf(labels: Labels): SelectorSpec {
  return Object.fromEntries(Object.entries(labels).map(([key, value]) => [key, [value]]));
}

function entriesOf(byProtocol: PortsByProtocol): readonly EntrySpec[] {
  return [...byProtocol]
    .sort(([a], [b]) => compareBytes(a, b))
    .map(([protocol, all]) => {
      const ports = [...all].filter((port) => port !== undefined).sort((a, b) => a - b);
      return ports.length === 0 ? { protocol } : { protocol, ports: ports.map(String) };
    });
}
