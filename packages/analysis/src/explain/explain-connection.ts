import { packetCidr } from "@ringwall/addresses";
import { compareBytes } from "@ringwall/byte-order";
import { formatSelector, matches } from "@ringwall/labels";
import type {
  Configuration,
  EntrySpec,
  ModeName,
  PeerSpec,
  RuleSpec,
  RulesetSpec,
  WorkloadSpec,
} from "@ringwall/policy";
import {
  authoredRuleId,
  containsCidr,
  type EffectiveWorkload,
  effectiveWorkloads,
  hasPorts,
  type PortSpan,
  parsePorts,
  parseProtocol,
  protocolText,
} from "@ringwall/policy";
import { ruleId } from "@ringwall/rendered";
import type { Protocol } from "@ringwall/wire";

/** The part of a rule that failed to match a connection. */
export type MissedCheck = "disabled" | "direction" | "scope" | "peer" | "protocol" | "port";

/** One reason why a rule does not match. */
export interface Miss {
  readonly check: MissedCheck;
  /** A human-readable phrase. */
  readonly reason: string;
}

/** The result of evaluating one rule against a connection. */
export interface RuleVerdict {
  readonly ruleset: string;
  /** Position of the rule in its ruleset, from 0. */
  readonly position: number;
  readonly name?: string;
  /** Id in the rendered policy; absent when the rule has no such protocol. */
  readonly renderedId?: string;
  /** Peers that match, as `workloads app=web`, `address group corp (10.0.0.0/8)` or a prefix. */
  readonly peers: readonly string[];
  /** Entries that match, as `service pg` or `tcp 22`. */
  readonly entries: readonly string[];
  /** The source addresses that the rule's peers cover. */
  readonly covers: readonly string[];
  /** Empty if the rule allows the connection. */
  readonly misses: readonly Miss[];
}

/** Explains why a connection is allowed or denied. */
export interface ConnectionExplanation {
  /** True if a rule allows the connection, or the destination's mode denies nothing. */
  readonly allowed: boolean;
  /** What allows the connection: a `evaluate`, a non-enforcing `mode`, or `none` if it is denied. */
  readonly by: "rule" | "mode" | "none";
  /** Effective mode of the destination workload. */
  readonly mode: ModeName;
  /** Addresses that the connection may come from. */
  readonly addresses: readonly string[];
  /** The source addresses that no rule allows. Empty unless a rule allows some others. */
  readonly uncovered: readonly string[];
  /** The rules that allow the connection, sorted by ruleset and position. */
  readonly rules: readonly RuleVerdict[];
  /** The closest match, if no rule allows the connection. */
  readonly nearest?: RuleVerdict;
  /** A human-readable sentence. */
  readonly reason: string;
}

/** The source or destination of the connection to explain is invalid. */
export class ExplainError extends Error {
  override readonly name = "ExplainError";
  readonly code: "workload-unknown" | "address";

  constructor(code: "workload-unknown" | "address", message: string) {
    super(message);
    this.code = code;
  }
}

interface Connection {
  /** The caller, if it is a workload. */
  readonly caller: EffectiveWorkload | undefined;
  readonly called: EffectiveWorkload;
  readonly addresses: readonly string[];
  readonly port: number;
  readonly protocol: Protocol;
}

/**
 * Explains whether a workload or a bare address may connect to a workload. Returns the rules that
 * allow the connection, or the closest rule and why it does not match. Evaluates each rule
 * directly, with the same semantics as rendering.
 *
 * Throws ExplainError with code `workload-unknown` if `to` is not a workload, or `address` if
 * `from` is neither a workload nor an address.
 */
export function explainConnection(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
  from: string,
  to: string,
  port: number,
  protocol: Protocol,
): ConnectionExplanation {
  const everyone = effectiveWorkloads(configuration, workloads);
  const called = everyone.find(({ workload }) => workload.id === to);
  if (called === undefined) {
    throw new ExplainError("workload-unknown", `there is no workload "${to}"`);
  }
  const caller = everyone.find(({ workload }) => workload.id === from);
  const addresses = caller === undefined ? [packetCidr(from)] : hostRoutes(caller);
  if (caller === undefined && !/\/(32|128)$/.test(addresses[0] ?? "")) {
    throw new ExplainError("address", `"${from}" is neither a workload nor an address`);
  }
  const connection: Connection = { caller, called, addresses, port, protocol };
  const evaluator = new RuleEvaluator(configuration, everyone, connection);
  const verdicts = [...configuration.rulesets]
    .sort((a, b) => compareBytes(a.name, b.name))
    .flatMap((ruleset) =>
      (ruleset.rules ?? []).map((rule, at) => evaluator.evaluate(ruleset, rule, at)),
    );
  return conclude(connection, verdicts);
}

function conclude(
  { caller, called, addresses }: Connection,
  verdicts: readonly RuleVerdict[],
): ConnectionExplanation {
  const { mode } = called;
  const rules = verdicts.filter(({ misses }) => misses.length === 0);
  const covered = new Set(rules.flatMap(({ covers }) => covers));
  const uncovered = rules.length === 0 ? [] : addresses.filter((each) => !covered.has(each));
  const common = { mode, addresses, uncovered, rules };
  const first = rules[0];
  if (first !== undefined) {
    const rest = rules.length === 1 ? "" : ` and ${rules.length - 1} more`;
    const but = uncovered.length === 0 ? "" : `, but not from ${uncovered.join(", ")}`;
    const reason = `allowed by ${describeRule(first)}${rest}${but}`;
    return { ...common, allowed: true, by: "rule", reason };
  }
  const nearest = [...verdicts].sort((a, b) => distance(a) - distance(b))[0];
  const near = nearest === undefined ? {} : { nearest };
  const noAddress = caller !== undefined && addresses.length === 0;
  const why = noAddress
    ? `${caller.workload.id} has no address that could be a peer`
    : nearest === undefined
      ? "there is no rule"
      : `no rule allows it; nearest is ${describeRule(nearest)}: ${nearest.misses
          .map(({ reason }) => reason)
          .join("; ")}`;
  return mode === "enforced"
    ? { ...common, ...near, allowed: false, by: "none", reason: `denied: ${why}` }
    : { ...common, ...near, allowed: true, by: "mode", reason: `passes in ${mode} mode: ${why}` };
}

/** Cost of each mismatch when ranking rules. The further from the rule's intent, the higher. */
const WEIGHTS: Readonly<Record<MissedCheck, number>> = {
  disabled: 10,
  port: 11,
  protocol: 12,
  peer: 13,
  scope: 14,
  direction: 40,
};

function distance({ misses }: RuleVerdict): number {
  return misses.reduce((sum, { check }) => sum + WEIGHTS[check], 0);
}

function describeRule({ ruleset, position, name }: RuleVerdict): string {
  return `ruleset "${ruleset}" rule ${name === undefined ? `${position + 1}` : `"${name}"`}`;
}

/** Host routes of a workload as peers see it; an expired one has none. */
function hostRoutes({ workload }: EffectiveWorkload): string[] {
  return workload.presence === "expired" ? [] : workload.addresses.map(packetCidr);
}

class RuleEvaluator {
  readonly #services: ReadonlyMap<string, readonly EntrySpec[]>;
  readonly #groups: ReadonlyMap<string, readonly string[]>;
  /** Workloads with one of the source addresses. A selector covers the source only through them. */
  readonly #holders: readonly EffectiveWorkload[];
  readonly #connection: Connection;

  constructor(
    configuration: Configuration,
    everyone: readonly EffectiveWorkload[],
    connection: Connection,
  ) {
    this.#services = new Map(configuration.services.map(({ name, entries }) => [name, entries]));
    this.#groups = new Map(configuration.addressGroups.map(({ name, cidrs }) => [name, cidrs]));
    this.#connection = connection;
    const addresses = new Set(connection.addresses);
    this.#holders = everyone.filter((member) =>
      hostRoutes(member).some((route) => addresses.has(route)),
    );
  }

  evaluate(ruleset: RulesetSpec, rule: RuleSpec, position: number): RuleVerdict {
    const { called, protocol } = this.#connection;
    const misses: Miss[] = [];
    if (ruleset.enabled === false) {
      misses.push({ check: "disabled", reason: "its ruleset is disabled" });
    } else if (rule.enabled === false) {
      misses.push({ check: "disabled", reason: "it is disabled" });
    }
    if ((rule.direction ?? "inbound").trim().toLowerCase() !== "inbound") {
      misses.push({ check: "direction", reason: `its direction is ${rule.direction}` });
    }
    if (!matches(ruleset.scope, called.labels)) {
      const reason = `its scope ${formatSelector(ruleset.scope)} does not match the labels of ${called.workload.id}`;
      misses.push({ check: "scope", reason });
    }
    const found = rule.peers.map((peer) => this.#peer(peer));
    const covers = new Set(found.flatMap(({ covers: each }) => each));
    if (covers.size === 0) misses.push({ check: "peer", reason: this.#peerReason(rule) });
    const entries = this.#entries(rule, misses);
    return {
      ruleset: ruleset.name,
      position,
      ...(rule.name === undefined ? {} : { name: rule.name }),
      ...(entries.served
        ? { renderedId: ruleId(authoredRuleId(ruleset.name, rule), protocol) }
        : {}),
      peers: found.filter(({ covers: each }) => each.length > 0).map(({ text }) => text),
      entries: entries.matching,
      covers: [...covers],
      misses,
    };
  }

  #peer(peer: PeerSpec): { text: string; covers: readonly string[] } {
    const { addresses } = this.#connection;
    if (peer.workloads !== undefined) {
      const routes = new Set(
        this.#holders
          .filter(({ labels }) => matches(peer.workloads, labels))
          .flatMap((member) => hostRoutes(member)),
      );
      const text = `workloads ${formatSelector(peer.workloads)}`;
      return { text, covers: addresses.filter((each) => routes.has(each)) };
    }
    const group = peer.addressGroup;
    const cidrs = group === undefined ? [peer.cidr ?? ""] : (this.#groups.get(group) ?? []);
    const hit = cidrs.filter((cidr) => addresses.some((each) => containsCidr(cidr, each)));
    const covers = addresses.filter((each) => hit.some((cidr) => containsCidr(cidr, each)));
    const text =
      group === undefined ? hit.join(", ") : `address group ${group} (${hit.join(", ")})`;
    return { text, covers };
  }

  #peerReason(rule: RuleSpec): string {
    const { caller, addresses } = this.#connection;
    const who = caller?.workload.id ?? addresses.join(", ");
    const wanted = rule.peers.map(({ workloads, addressGroup, cidr }) =>
      workloads === undefined
        ? addressGroup === undefined
          ? `${cidr}`
          : `address group ${addressGroup}`
        : `workloads ${formatSelector(workloads)}`,
    );
    return `${who} is not among its peers (${wanted.join("; ") || "none"})`;
  }

  /** Returns the rule's entries that match the protocol and port. Records a miss if none does. */
  #entries(rule: RuleSpec, misses: Miss[]): { matching: string[]; served: boolean } {
    const { protocol, port } = this.#connection;
    const named = [
      ...(rule.services ?? []).flatMap((name) =>
        (this.#services.get(name) ?? []).map((entry) => ({ text: `service ${name}`, entry })),
      ),
      ...(rule.entries ?? []).map((entry) => ({ text: entryText(entry), entry })),
    ];
    const ours = named.filter(({ entry }) => parseProtocol(entry.protocol) === protocol);
    const matching = ours.filter(({ entry }) => takesPort(entry, protocol, port));
    if (ours.length === 0) {
      const all = [...new Set(named.map(({ entry }) => entry.protocol.trim().toLowerCase()))];
      const reason = `it allows ${all.join(", ") || "no protocol"}, not ${protocolText(protocol)}`;
      misses.push({ check: "protocol", reason });
    } else if (matching.length === 0) {
      const allowed = ours.flatMap(({ entry }) => entry.ports ?? []).join(", ");
      misses.push({ check: "port", reason: `it allows port ${allowed}, not ${port}` });
    }
    return { matching: [...new Set(matching.map(({ text }) => text))], served: ours.length > 0 };
  }
}

function takesPort(entry: EntrySpec, protocol: Protocol, port: number): boolean {
  const texts = hasPorts(protocol) ? (entry.ports ?? []) : [];
  const spans = texts.map(parsePorts).filter((each): each is PortSpan => typeof each !== "string");
  return texts.length === 0 || spans.some(({ start, end }) => start <= port && port <= end);
}

function entryText({ protocol, ports = [] }: EntrySpec): string {
  return `${protocol.trim().toLowerCase()} ${ports.length === 0 ? "every port" : ports.join(", ")}`;
}
