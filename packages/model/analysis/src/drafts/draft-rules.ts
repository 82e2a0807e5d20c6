/** Drafts the rulesets that would allow denied connections, and checks them by evaluating them. */

import {
  admit,
  type Configuration,
  ContainerPools,
  type EffectiveWorkload,
  effectiveWorkloads,
  type RuleSpec,
  type RulesetSpec,
} from "@ringwall/policy";
import { withoutTemporaryAccess } from "../deadlines/later-rules.ts";
import { connectionVerdict } from "../fleet/connection-verdict.ts";
import type { FleetModel } from "../fleet/fleet-model.ts";
import { translate } from "../fleet/translation.ts";
import type { ConnectionVerdict } from "../fleet/verdict.ts";
import { FleetIndex, type Labels } from "../flows/fleet-index.ts";
import { type DraftPeer, pickLabels, RulesetDraft, selectorOf } from "../flows/ruleset-draft.ts";
import { type DraftEffects, draftEffects, type WrittenRuleset } from "./draft-effects.ts";
import {
  type AskedConnection,
  type NeededRule,
  neededRules,
  type RemoteEnd,
} from "./needed-rules.ts";
import {
  baselineNotes,
  exceptionNotes,
  networkPolicyAdvice,
  obstaclesOf,
  poolObstacles,
  withException,
} from "./obstacles.ts";

/** Rulesets that allow denied connections. They are ordinary ones, except against an admin rule. */
export interface RuleDraft extends DraftEffects {
  /** Their names are not in use. Empty if no rule can allow any of the connections. */
  readonly rulesets: readonly RulesetSpec[];
  /** The number of connections that lack a rule, and of those that the rulesets allow. */
  readonly needed: number;
  readonly allows: number;
  /** Why the others stay denied, and what to do instead. One or two sentences each. */
  readonly obstacles: readonly string[];
  /** Caveats about the connections that the rulesets allow. */
  readonly notes: readonly string[];
}

/** How far the search for one connection's rules has come. */
interface Attempt {
  readonly asked: AskedConnection;
  readonly isNeeded: boolean;
  stage: "none" | "first" | "retry" | "failed";
  rules: readonly NeededRule[];
}

/** Each round evaluates every connection again. Two suffice unless rules displace each other. */
const ROUNDS_MAX = 6;

/** True if the rules deny a connection, and it passes at most because an end is not enforced. */
export function lacksRule({ by }: ConnectionVerdict): boolean {
  return by === "none" || by === "mode" || by === "no-agent";
}

/**
 * Drafts rules by labels for both ends of the connections that the rules deny. The others stay
 * allowed. Returns undefined if none is denied. With `selectable`, rules use only the labels that it returns,
 * and make no exception to an admin rule.
 * Throws ExplainError.
 */
export function draftRules(
  current: Configuration,
  fleet: FleetModel,
  given: readonly AskedConnection[],
  selectable?: (workload: EffectiveWorkload) => Labels,
): RuleDraft | undefined {
  if (!given.some(({ verdict }) => lacksRule(verdict))) return undefined;
  // A draft must not rely on temporary access at one end, nor make such access permanent.
  const configuration = withoutTemporaryAccess(current);
  const connections = given.flatMap((asked) => {
    if (configuration === current) return asked;
    const verdict = connectionVerdict(configuration, fleet, {
      ...asked.query,
      isVerdictOnly: true,
    });
    return lacksRule(verdict) === lacksRule(asked.verdict) ? { ...asked, verdict } : [];
  });
  const members = effectiveWorkloads(configuration, fleet.workloads);
  const labelled = members.map(({ workload, labels }) => ({ ...workload, labels }));
  const index = new FleetIndex(
    selectable ? members.map((each) => ({ ...each.workload, labels: selectable(each) })) : labelled,
  );
  const pools = new ContainerPools(fleet.workloads);
  const obstacles = new Set<string>();
  const attempts = connections
    .flatMap((each) => toEndpoints(configuration, fleet, each))
    .map(
      (asked): Attempt => ({ asked, isNeeded: lacksRule(asked.verdict), stage: "none", rules: [] }),
    );
  const needed = attempts.filter(({ isNeeded }) => isNeeded).length;
  const withoutRules = (...more: readonly string[]): RuleDraft => ({
    ...{ rulesets: [], needed, allows: 0, obstacles: [...obstacles, ...more], notes: [] },
    ...{ alsoFrom: [], alsoTo: [], closes: { inbound: [], outbound: [] }, failingTests: [] },
  });
  const advance = (attempt: Attempt, drafted: Configuration, verdict: ConnectionVerdict) => {
    const isRetry = attempt.stage === "first";
    const rules = neededRules(drafted, fleet, { ...attempt.asked, verdict }, isRetry).map((rule) =>
      selectable ? rule : withException(configuration, verdict, rule),
    );
    const found = [
      ...obstaclesOf(configuration, index, verdict, rules),
      ...poolObstacles(pools, index, rules),
    ];
    if (found.length === 0 && attempt.stage === "retry")
      found.push(`No allow rule helps: ${verdict.cause ?? verdict.reason}.`);
    for (const each of found) obstacles.add(each);
    attempt.stage = found.length > 0 ? "failed" : isRetry ? "retry" : "first";
    attempt.rules = found.length > 0 ? [] : [...attempt.rules, ...rules];
  };
  for (const attempt of attempts)
    if (attempt.isNeeded) advance(attempt, configuration, attempt.asked.verdict);

  for (let round = 0; round < ROUNDS_MAX; round += 1) {
    const written = write(
      configuration,
      index,
      attempts.flatMap(({ rules }) => rules),
    );
    const rulesets = written.map(({ spec }) => spec);
    if (rulesets.length === 0) return withoutRules();
    const error = admit({ ...NO_DOCUMENTS, rulesets }).find(({ warning }) => !warning);
    if (error !== undefined) return withoutRules(`No valid rule can allow it: ${error.message}.`);
    const after = { ...configuration, rulesets: [...configuration.rulesets, ...rulesets] };
    const checked = attempts
      .filter(({ stage }) => stage !== "failed")
      .map((attempt) => {
        // Only a denial after the retry is explained to the user.
        const query = { ...attempt.asked.query, isVerdictOnly: attempt.stage !== "retry" };
        return { attempt, verdict: connectionVerdict(after, fleet, query) };
      });
    // A workload's first ordinary ruleset also ends what the later tiers allowed.
    const lacking = checked.filter(({ verdict }) => lacksRule(verdict));
    for (const { attempt, verdict } of lacking) advance(attempt, after, verdict);
    if (lacking.length > 0) continue;
    const allowed = checked.filter(({ attempt }) => attempt.isNeeded);
    const notes = allowed.flatMap(({ attempt, verdict }) => [
      ...exceptionNotes(attempt.rules),
      ...baselineNotes(attempt.asked.verdict),
      ...(selectable ? [] : networkPolicyAdvice(configuration, index, attempt.rules)),
      ...verdict.gaps.map(({ message }) => `Even with the draft, ${message}.`),
    ]);
    const asked = attempts.map((attempt) => attempt.asked);
    return {
      rulesets,
      needed,
      allows: allowed.length,
      obstacles: [...obstacles],
      notes: [...new Set(notes)],
      ...draftEffects({ before: configuration, after, fleet, labelled }, written, asked),
    };
  }
  return withoutRules("No draft allows all of these connections. Ask about fewer at a time.");
}

const NO_DOCUMENTS: Configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
};

/** Replaces a connection to a service's address with those to its endpoints. */
function toEndpoints(
  configuration: Configuration,
  fleet: FleetModel,
  asked: AskedConnection,
): AskedConnection[] {
  const translation = asked.verdict.service && translate(configuration, fleet, asked.query);
  if (!translation) return [asked];
  return translation.endpoints.map(({ workload, address, port }) => {
    const { isThroughKubeProxy } = translation;
    const query = { ...asked.query, to: address, toHolder: workload, port, isThroughKubeProxy };
    const verdict = connectionVerdict(configuration, fleet, { ...query, isVerdictOnly: true });
    return { query, verdict, sourcePrefix: asked.sourcePrefix };
  });
}

function write(
  configuration: Configuration,
  index: FleetIndex,
  needed: readonly NeededRule[],
): WrittenRuleset[] {
  const taken = new Set(configuration.rulesets.map(({ name }) => name));
  return (["outbound", "inbound"] as const).flatMap((direction) => {
    const own = needed.filter((each) => each.direction === direction);
    return [...Map.groupBy(own, ({ exception }) => exception?.priority)].flatMap(
      ([priority, rules]) => {
        const drafts = new Map<string, RulesetDraft>();
        for (const { workload, remote, target } of rules) {
          const scope = pickLabels(index.labelsOf(workload) ?? {});
          const draft = drafts.get(JSON.stringify(scope)) ?? new RulesetDraft(scope);
          drafts.set(JSON.stringify(scope), draft);
          for (const peer of peersOf(index, remote)) draft.allow(peer, target);
        }
        const way = direction === "inbound" ? "to" : "from";
        const prefix = priority === undefined ? way : `admin-${way}`;
        return [...drafts.values()].flatMap((draft) =>
          draft.rulesets({ direction, prefix, hashNames: true, taken }).map((each) => ({
            ...each,
            spec: priority === undefined ? each.spec : asException(each.spec, priority),
            direction,
            members: index.withLabels(draft.scope),
          })),
        );
      },
    );
  });
}

function asException(spec: RulesetSpec, priority: number): RulesetSpec {
  const allowing = (rules: readonly RuleSpec[]) =>
    rules.map((rule): RuleSpec => ({ ...rule, action: "allow" }));
  return {
    ...spec,
    tier: "admin",
    priority,
    ...(spec.rules && { rules: allowing(spec.rules) }),
    ...(spec.outbound && { outbound: allowing(spec.outbound) }),
  };
}

/** Names a workload by its labels if it has any, and everything else by its addresses or its name. */
function peersOf(index: FleetIndex, { workload = "", addresses, domain }: RemoteEnd): DraftPeer[] {
  if (domain !== undefined) return [{ spec: { domain }, sources: () => [] }];
  const labels = pickLabels(index.labelsOf(workload) ?? {});
  if (Object.keys(labels).length > 0)
    return [{ spec: { workloads: selectorOf(labels) }, sources: () => index.withLabels(labels) }];
  return addresses.map((cidr) => ({ spec: { cidr }, sources: () => index.inNetwork(cidr) }));
}
