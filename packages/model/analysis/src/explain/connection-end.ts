import { compareBytes } from "@ringwall/byte-order";
import { matches } from "@ringwall/labels";
import type { Configuration, PolicyRule, RuleList, RulesetSpec } from "@ringwall/policy";
import { authoredRules, grantIdOf, joinPolicyRules, rulesetCompiler } from "@ringwall/policy";
import { appliesTo, compareRules, type Decision, decide } from "@ringwall/rendered/decide";
import { memoize, RuleAction, RuleDirection, RuleTier } from "@ringwall/wire";
import { type BitSet, EMPTY } from "../connections/bit-set.ts";
import { onInterface, patternsOf } from "../connections/conditions.ts";
import { directed, exemptionListOf, exemptionRules } from "../connections/exemption-rules.ts";
import { authoredPeers } from "../connections/resolved-rules.ts";
import { policyTitle } from "../network-policies/ruleset-policy.ts";
import type { Denial, RuleVerdict, UsedExemption } from "./explanation.ts";
import { distance, type EndQuery, OUT_OF_SCOPE_DISTANCE, ruleVerdict } from "./rule-verdict.ts";

/** A question about a service asks about each endpoint, and most of them have the same rulesets. */
const compilerOf = memoize(rulesetCompiler);
const byName = memoize(({ rulesets }: Configuration) =>
  rulesets.toSorted((a, b) => compareBytes(a.name, b.name)),
);
const selectingByLabels = memoize((_: Configuration) => new Map<string, readonly RulesetSpec[]>());

/** Some of the other end's addresses on one port. */
export interface Probe {
  readonly port: number;
  readonly peers: BitSet;
}

/** The rules that decided a connection at one end. */
export interface EndReport {
  /** The other end's addresses that are allowed on at least one of the ports. */
  readonly allowed: BitSet;
  readonly rules: readonly RuleVerdict[];
  readonly passedBy: readonly RuleVerdict[];
  /** Undefined if nothing is denied, or only by the inbound default. */
  readonly deniedBy: Denial | undefined;
  readonly nearest: RuleVerdict | undefined;
  readonly exempted: readonly UsedExemption[];
}

/** One workload's rules in one direction, evaluated for the addresses at the other end. */
export class ConnectionEnd {
  readonly query: EndQuery;
  /** The workload's rules, in evaluation order. */
  readonly rules: readonly PolicyRule[];
  /** The interfaces or domains that the workload's rules name. */
  readonly patterns: readonly string[];
  readonly #rulesets: readonly RulesetSpec[];
  /** Those whose scope matches, even if they are disabled. */
  readonly #selecting: readonly RulesetSpec[];
  readonly #inScope: ReadonlyMap<string, RulesetSpec>;
  readonly #list: RuleList;
  readonly #direction: RuleDirection;
  readonly #peers = new Map<PolicyRule, BitSet>();

  constructor(configuration: Configuration, list: RuleList, query: EndQuery) {
    this.query = query;
    this.#list = list;
    this.#direction = list === "rules" ? RuleDirection.INBOUND : RuleDirection.OUTBOUND;
    this.#rulesets = byName(configuration);
    this.#selecting = rulesetsSelecting(configuration, query.local.labels).filter(
      (ruleset) => ruleset[list] !== undefined,
    );
    const inScope = this.#selecting.filter(({ enabled }) => enabled !== false);
    this.#inScope = new Map(inScope.map((ruleset) => [ruleset.name, ruleset]));
    const rules = joinPolicyRules(inScope.map(compilerOf(configuration).compile)).filter(
      ({ direction }) => direction === this.#direction,
    );
    const exempt = exemptionRules(
      rules,
      this.#direction,
      directed(query.exemptions, this.#direction),
    );
    this.rules = onInterface([...rules, ...exempt], query.interface);
    this.patterns = patternsOf(rules);
  }

  /** Evaluates the rules, whatever the workload's mode. */
  decide({ port, peers }: Probe): Decision<PolicyRule> {
    return decide(this.rules, this.#traffic(port), peers, (rule) => this.#peersOf(rule));
  }

  /** Names the rules that decide the probes. */
  report(probes: readonly Probe[]): EndReport {
    const effective = new Map<PolicyRule, BitSet>();
    const add = (rule: PolicyRule, peers: BitSet) => {
      if (peers !== EMPTY) effective.set(rule, (effective.get(rule) ?? EMPTY) | peers);
    };
    let allowed = EMPTY;
    for (const probe of probes) {
      const decision = this.decide(probe);
      allowed |= decision.allowed;
      for (const { rule, peers } of decision.steps) {
        add(rule, peers);
        if (!isOrdinaryAllow(rule)) continue;
        // Ordinary rules have no order, so each one that matches is a reason.
        for (const other of this.rules.filter(isOrdinaryAllow)) {
          if (appliesTo(other, this.#traffic(probe.port))) add(other, peers & this.#peersOf(other));
        }
      }
    }
    const withAction = (action: RuleAction) =>
      [...effective]
        .filter(([rule]) => rule.action === action)
        .sort(([a], [b]) => compareRules(a, b));
    const denies = withAction(RuleAction.DENY);
    const [rule] = this.#verdicts(denies);
    const end = this.#list === "rules" ? "destination" : "source";
    const denial = { end, workload: this.query.local.workload.id } as const;
    const closing = [...this.#inScope.values()].filter(
      (each) => each.tier === undefined && grantIdOf(each) === undefined,
    );
    return {
      allowed,
      rules: this.#verdicts(withAction(RuleAction.ALLOW)).sort(
        (a, b) => compareBytes(a.ruleset, b.ruleset) || a.position - b.position,
      ),
      passedBy: this.#verdicts(withAction(RuleAction.PASS)),
      deniedBy:
        denies.length === 0 ? undefined : { ...denial, ...(rule ? { rule } : closedByOf(closing)) },
      nearest: allowed === EMPTY && rule === undefined ? this.#nearest() : undefined,
      exempted: withAction(RuleAction.ALLOW).flatMap(([each]) => usedExemption(each, denial) ?? []),
    };
  }

  /** Returns one verdict for each authored rule, covering only the addresses that it decided. */
  #verdicts(decided: readonly (readonly [PolicyRule, BitSet])[]): RuleVerdict[] {
    return [...Map.groupBy(decided, ([{ origin }]) => origin)].flatMap(([origin, parts]) => {
      const ruleset = this.#inScope.get(origin?.ruleset ?? "");
      if (origin === undefined || ruleset === undefined) return [];
      const verdict = ruleVerdict(this.query, ruleset, origin);
      const covered = new Set(parts.flatMap(([, peers]) => this.query.remote.textsOf(peers)));
      return [{ ...verdict, covers: verdict.covers.filter((each) => covered.has(each)) }];
    });
  }

  /** Returns the allow rule that comes closest to matching, among those that do not match. */
  #nearest(): RuleVerdict | undefined {
    if (this.query.isVerdictOnly) return undefined;
    const selecting = this.#nearestIn(this.#selecting);
    const isUnbeaten = selecting !== undefined && distance(selecting) < OUT_OF_SCOPE_DISTANCE;
    return isUnbeaten ? selecting : this.#nearestIn(this.#rulesets);
  }

  #nearestIn(rulesets: readonly RulesetSpec[]): RuleVerdict | undefined {
    return rulesets
      .flatMap((ruleset) =>
        authoredRules(ruleset)
          .filter(({ list, rule }) => list === this.#list && (rule.action ?? "allow") === "allow")
          .map((authored) => ruleVerdict(this.query, ruleset, authored)),
      )
      .filter(({ misses }) => misses.length > 0)
      .sort((a, b) => distance(a) - distance(b))[0];
  }

  #traffic(port: number) {
    const { protocol, dialledPort = port } = this.query;
    return { direction: this.#direction, protocol, port: dialledPort };
  }

  #peersOf(rule: PolicyRule): BitSet {
    const keepsExpired = rule.action !== RuleAction.ALLOW;
    const bits =
      this.#peers.get(rule) ??
      authoredPeers(rule).reduce(
        (set, peer) => set | this.query.remote.match(peer, keepsExpired).bits,
        EMPTY,
      );
    this.#peers.set(rule, bits);
    return bits;
  }
}

/** A question about two groups asks about each member many times. */
function rulesetsSelecting(
  configuration: Configuration,
  labels: EndQuery["local"]["labels"],
): readonly RulesetSpec[] {
  const known = selectingByLabels(configuration);
  const key = JSON.stringify(labels);
  const found =
    known.get(key) ?? byName(configuration).filter(({ scope }) => matches(scope, labels));
  known.set(key, found);
  return found;
}

function usedExemption(
  rule: PolicyRule,
  at: Pick<Denial, "end" | "workload">,
): UsedExemption | undefined {
  const list = exemptionListOf(rule);
  if (list !== "absolute") return list && { ...at, by: list };
  const peer = rule.peers.length === 1 ? rule.peers[0]?.cidr : undefined;
  return {
    ...at,
    by: at.end === "source" ? "always-send" : "always-accept",
    ...(peer && { peer }),
  };
}

function isOrdinaryAllow({ tier, action, origin }: PolicyRule): boolean {
  return tier === RuleTier.ORDINARY && action === RuleAction.ALLOW && origin !== undefined;
}

function closedByOf(
  rulesets: readonly RulesetSpec[],
): Pick<Denial, "closedBy" | "closedByPolicies"> {
  const closedBy = rulesets.map(({ name }) => name);
  const titles = rulesets.flatMap((each) => policyTitle(each) ?? []);
  const isOnlyPolicies = titles.length > 0 && titles.length === rulesets.length;
  return isOnlyPolicies ? { closedBy, closedByPolicies: [...new Set(titles)] } : { closedBy };
}
