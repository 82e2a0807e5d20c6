/** What a matrix's cells do not show, and the rules behind one cell. */
import {
  type FleetModel,
  type GuestCaveats,
  guestCaveatLines,
  guestCaveats,
  Reachability,
  ruleDeadline,
  throughText,
  unknownPortsText,
  withDeadline,
  workloadPairs,
} from "@ringwall/analysis";
import { type Configuration, formatTargets, type RuleSpec } from "@ringwall/policy";
import type { FleetSnapshot } from "../fleet/fleet.ts";
import { findNotEnforcing, type NotEnforcing } from "../fleet/not-enforcing.ts";
import {
  type AlwaysAcceptPort,
  alwaysAcceptPorts,
  type FallbackPort,
  fallbackPorts,
  openFallbacksOf,
} from "./always-accept.ts";
import type { MatrixSide } from "./matrix-view.ts";

/** Evaluates who may reach whom. The result indexes workloads as the fleet does. Throws FleetTooLargeError. */
export function reachabilityOf(
  { configuration, workloads }: FleetSnapshot,
  model: FleetModel,
): Reachability {
  return new Reachability(
    configuration,
    workloads.map(({ workload }) => workload),
    model,
  );
}

/** What agents and hosts do to the traffic between some workloads, whatever the rules say. */
export interface AgentFacts {
  readonly alwaysAccept: readonly AlwaysAcceptPort[];
  /** The fallback ports that are open on the destinations. */
  readonly fallback: readonly FallbackPort[];
  /** The destinations whose always-accept ports are unknown, and a sentence about them. */
  readonly unknown: readonly string[];
  readonly unknownText: string | undefined;
  /** Each guest among the destinations, with its host. */
  readonly hosts: readonly (readonly [guest: string, host: string])[];
  readonly caveats: GuestCaveats | undefined;
  readonly caveatLines: readonly string[];
  readonly notEnforcing: readonly NotEnforcing[];
}

export function agentFacts(
  configuration: Configuration,
  model: FleetModel,
  callers: readonly string[],
  called: readonly string[],
): AgentFacts {
  const ids = new Set(called);
  const unknown = model.unknown.filter((id) => ids.has(id));
  const caveats = guestCaveats(configuration, model, callers, [...ids]);
  const agents = new Set(called.map((id) => model.hosts.get(id) ?? model.networkOwnerOf(id)));
  return {
    alwaysAccept: alwaysAcceptPorts(model.alwaysAccept, called),
    fallback: fallbackPorts(openFallbacksOf(configuration)(model), called),
    unknown,
    unknownText: unknown.length === 0 ? undefined : unknownPortsText(unknown),
    hosts: [...model.hosts].filter(([guest]) => ids.has(guest)),
    caveats,
    caveatLines: guestCaveatLines(caveats),
    notEnforcing: findNotEnforcing([...agents].flatMap((id) => model.statuses.get(id) ?? [])),
  };
}

/** A rule that allows some of a cell's traffic. */
export interface AllowingRule {
  /** `<ruleset>/<rule>`. */
  readonly name: string;
  readonly ruleset: string;
  readonly peers: RuleSpec["peers"];
  readonly ports: string;
  /** The pairs of this cell that it allows. */
  readonly pairs: number;
}

/** Returns the rules that allow a row's calls to a column. */
export function allowingRules(
  reach: Reachability,
  callers: MatrixSide,
  called: MatrixSide,
): AllowingRule[] {
  const addresses = callers.kind === "addresses" ? reach.outside(callers.cidrs) : undefined;
  const all = reach
    .rulesInto(called.members)
    .map(({ ruleset, rule, position, passing, called: own }): AllowingRule => {
      const fromAddresses = (passing.callers & (addresses ?? 0n)) === 0n ? 0 : own.length;
      return {
        name: `${ruleset.name}/${rule.name ?? `rules[${position}]`}`,
        ruleset: ruleset.name,
        peers: rule.peers,
        ports: withDeadline(
          formatTargets(passing.ports) + throughText(rule.interfaces),
          ruleDeadline(rule),
        ),
        pairs:
          addresses === undefined
            ? workloadPairs(reach, passing.callers, callers.members, own)
            : fromAddresses,
      };
    });
  return all.filter(({ pairs }) => pairs > 0);
}
