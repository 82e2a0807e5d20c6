import { compareBytes } from "@ringwall/byte-order";
import { matches, selectorTerms } from "@ringwall/labels";
import type { RulesetSpec, SelectorSpec } from "@ringwall/policy";
import { protocolName } from "@ringwall/wire";
import { temporaryRuleTest } from "../deadlines/later-rules.ts";
import { createDenyTest, type RuleDocuments } from "./denied-by-rule.ts";
import { FleetIndex, type Labelled, type Labels } from "./fleet-index.ts";
import type { FlowTable, Span } from "./flow-table.ts";
import {
  allowNeededFlows,
  type FlowSource,
  type OmittedFlow,
  type RulesetLimit,
} from "./omitted-flows.ts";
import { protocolOf, recordedPort } from "./protocol.ts";
import { deletedGuests } from "./replicas.ts";
import {
  type DraftPeer,
  type DraftRule,
  pickLabels,
  RulesetDraft,
  selectorOf,
  type Target,
} from "./ruleset-draft.ts";
import { candidatesOf, isAggregated, type Source } from "./source.ts";
import type { ObservedFlow } from "./stored-day.ts";
import { suggestedNames } from "./suggested-names.ts";

/** The input of `suggestRules`. */
export interface SuggestionRequest extends Pick<FlowSource, "coversAlwaysAccepted"> {
  /** The flows. The rules are written for the table's direction. */
  readonly table: FlowTable;
  readonly span: Span;
  /** Every workload, with its current labels. */
  readonly fleet: readonly Labelled[];
  /** The workloads to write rules for. No scope matches beyond it. Empty means all workloads. */
  readonly selector: SelectorSpec;
  /** The only label keys that scopes and peers use, which widens them. Default: all labels of each workload. */
  readonly groupBy?: readonly string[];
  /** Ends each ruleset's name in a hash of its content, so that separate drafts never share one. */
  readonly hashNames?: boolean;
  /** Provides the address groups, the deny rules, and the ruleset names that are taken. */
  readonly configuration: RuleDocuments;
}

/** How many pairs of a source and a destination a rule opens. An address peer counts as one source. */
export interface RulePairs {
  readonly ruleset: string;
  /** Position in the ruleset, from 0. */
  readonly rule: number;
  readonly opened: number;
  /** The opened pairs that had a flow to one of the rule's ports. */
  readonly seen: number;
}

/** Rules for the observed flows, and the flows that got none. */
export interface Suggestion {
  readonly rulesets: readonly RulesetSpec[];
  readonly pairs: readonly RulePairs[];
  /** Flows that never need a rule are not listed, nor are unanswered ones unless a rule denies them. */
  readonly omitted: readonly OmittedFlow<RulesetLimit>[];
  /** The addresses and prefixes in the rules that also admit workloads, such as `0.0.0.0/0`. */
  readonly prefixesWithWorkloads: readonly string[];
}

/** A possible remote end of a flow, and the peer that matches it. */
interface Caller {
  readonly source: string;
  readonly peer: DraftPeer;
}

/** A flow that a rule allows. */
interface Call {
  readonly source: string;
  readonly target: Target;
}

/** Writes the narrowest rulesets by labels that allow the observed flows of the selected workloads. */
export function suggestRules(request: SuggestionRequest): Suggestion {
  const { table, span, fleet, selector, groupBy } = request;
  const index = new FleetIndex(fleet);
  const callers = new CallerResolver(request, index);
  // The next pod of a deleted pod's kind needs the same rules.
  const isRegistered = (id: string) => index.labelsOf(id) !== undefined;
  const recorded = [...fleet, ...deletedGuests(table, isRegistered, span.sinceS)];
  const isDenied = createDenyTest(request.configuration, recorded, table, span);
  const isTemporary = temporaryRuleTest(request.configuration.rulesets);
  const required = selectorTerms(selector).filter(
    ({ operator }) => operator === "in" || operator === "present",
  );
  const scopeKeys = groupBy && [...groupBy, ...required.map(({ key }) => key)];
  const drafts = new Map<string, RulesetDraft>();
  const calls = new Map<string, Call[]>();
  const omitted: OmittedFlow<RulesetLimit>[] = [];
  const prefixes = new Set<string>();
  for (const { id, labels } of recorded.filter((each) => isSelected(each, selector))) {
    const scope = pickLabels(labels, scopeKeys);
    const key = JSON.stringify(scope);
    const draft = drafts.get(key) ?? new RulesetDraft(scope);
    const allowed: Call[] = [];
    const namesOf = suggestedNames(table.flowsTo(id, span));
    const left = allowNeededFlows({ ...request, isDenied, isTemporary }, id, (flow) => {
      const target = targetOf(flow);
      if (target === undefined) return "other-protocol";
      if (isEmpty(scope)) return "no-labels";
      // The caller may have been a workload, and a rule for the prefix would admit all its neighbours.
      const { cidr } = flow.source;
      if (isAggregated(cidr) && index.mayHaveWorkloads(cidr)) return "workload-prefix";
      drafts.set(key, draft);
      const names = namesOf(flow);
      for (const { source, peer } of callers.resolve(
        flow.source,
        draft.hasRoomFor(names) ? names : [],
      )) {
        draft.allow(peer, target);
        if (source === cidr) prefixes.add(cidr);
        allowed.push({ source, target });
      }
      return undefined;
    });
    calls.set(id, allowed);
    for (const each of left) omitted.push(each);
  }
  return {
    ...writeRulesets([...drafts.values()], request, index, calls),
    omitted,
    prefixesWithWorkloads: [...prefixes]
      .filter((cidr) => index.inNetwork(cidr).length > 0)
      .sort(compareBytes),
  };
}

function writeRulesets(
  drafts: RulesetDraft[],
  { configuration, selector, table, hashNames = false }: SuggestionRequest,
  index: FleetIndex,
  calls: ReadonlyMap<string, readonly Call[]>,
): Pick<Suggestion, "rulesets" | "pairs"> {
  const { direction } = table;
  const naming = {
    direction,
    prefix: direction === "inbound" ? "seen" : "sent",
    hashNames,
    taken: new Set(configuration.rulesets.map(({ name }) => name)),
  };
  const rulesets: RulesetSpec[] = [];
  const pairs: RulePairs[] = [];
  for (const draft of drafts.sort((a, b) => compareBytes(a.title, b.title))) {
    const scope = { ...selectorOf(draft.scope), ...exclusionsOf(selector, draft.scope) };
    const members = index
      .withLabels(draft.scope)
      .filter((id) => matches(scope, index.labelsOf(id) ?? {}));
    for (const { spec, rules } of draft.rulesets(naming, scope)) {
      rulesets.push(spec);
      for (const [at, rule] of rules.entries()) {
        pairs.push({ ruleset: spec.name, rule: at, ...countPairs(rule, members, calls) });
      }
    }
  }
  return { rulesets, pairs };
}

/** Returns the selector's `!=` terms for keys that a scope lacks. Without them, the scope would match more. */
function exclusionsOf(selector: SelectorSpec, scope: Labels): SelectorSpec {
  const terms = Object.entries(selector).filter(([key, values]) =>
    selectorTerms({ [key]: values }).some((term) => !Object.hasOwn(scope, term.key)),
  );
  return Object.fromEntries(terms);
}

/** Counts a rule's pairs. A workload is not paired with itself: local traffic always passes. */
function countPairs(
  { peers, covers }: DraftRule,
  members: readonly string[],
  calls: ReadonlyMap<string, readonly Call[]>,
): Pick<RulePairs, "opened" | "seen"> {
  const sources = new Set(peers.flatMap((peer) => peer.sources()));
  let [opened, seen] = [0, 0];
  for (const id of members) {
    opened += sources.size - (sources.has(id) ? 1 : 0);
    const matching = (calls.get(id) ?? []).filter(
      ({ source, target }) => source !== id && sources.has(source) && covers(target),
    );
    seen += new Set(matching.map(({ source }) => source)).size;
  }
  return { opened, seen };
}

/** Chooses the peer for each possible remote end of a flow. */
class CallerResolver {
  readonly #request: SuggestionRequest;
  readonly #index: FleetIndex;
  readonly #resolved = new Map<Source, readonly Caller[]>();
  readonly #groupMembers = new Map<string, readonly string[] | undefined>();

  constructor(request: SuggestionRequest, index: FleetIndex) {
    this.#request = request;
    this.#index = index;
  }

  /** `names` replace an address or an address group, but never a workload. */
  resolve(source: Source, names: readonly string[]): readonly Caller[] {
    const callers = this.#withoutNames(source);
    if (names.length === 0) return callers;
    const candidates = candidatesOf(source.party);
    return callers.flatMap((caller, at) =>
      candidates[at]?.workload === "" ? names.map(byName) : caller,
    );
  }

  #withoutNames(source: Source): readonly Caller[] {
    const callers =
      this.#resolved.get(source) ??
      candidatesOf(source.party).map(({ workload, labels, addressGroup }) =>
        workload === ""
          ? this.#byAddress(source.cidr, addressGroup)
          : this.#byWorkload(source.cidr, workload, labels),
      );
    this.#resolved.set(source, callers);
    return callers;
  }

  /** Uses the workload's current labels, or the recorded ones if the workload is gone. */
  #byWorkload(cidr: string, id: string, recorded: Labels): Caller {
    const labels = pickLabels(this.#index.labelsOf(id) ?? recorded, this.#request.groupBy);
    if (isEmpty(labels)) return { source: id, peer: { spec: { cidr }, sources: () => [id] } };
    const spec = { workloads: selectorOf(labels) };
    return { source: id, peer: { spec, sources: () => this.#index.withLabels(labels) } };
  }

  /** An address group that contains workloads, such as 10.0.0.0/8, would admit them all, so it needs `groupBy`. */
  #byAddress(cidr: string, addressGroup: string): Caller {
    const members = this.#membersOf(addressGroup);
    if (members !== undefined && (members.length === 0 || this.#request.groupBy !== undefined)) {
      const source = `group ${addressGroup}`;
      return { source, peer: { spec: { addressGroup }, sources: () => [source, ...members] } };
    }
    const sources = () => [cidr, ...this.#index.inNetwork(cidr)];
    return { source: cidr, peer: { spec: { cidr }, sources } };
  }

  /** Returns the workloads in an address group, or undefined if the group does not exist. */
  #membersOf(name: string): readonly string[] | undefined {
    if (!this.#groupMembers.has(name)) {
      const group = this.#request.configuration.addressGroups.find((each) => each.name === name);
      this.#groupMembers.set(
        name,
        group?.cidrs.flatMap((cidr) => this.#index.inNetwork(cidr)),
      );
    }
    return this.#groupMembers.get(name);
  }
}

function byName(domain: string): Caller {
  const source = `domain ${domain}`;
  return { source, peer: { spec: { domain }, sources: () => [source] } };
}

function isSelected({ labels }: Labelled, selector: SelectorSpec): boolean {
  return isEmpty(selector) || matches(selector, labels);
}

function isEmpty(record: Labels | SelectorSpec): boolean {
  return Object.keys(record).length === 0;
}

function targetOf(flow: ObservedFlow): Target | undefined {
  const protocol = protocolOf(flow.protocol);
  if (protocol === undefined) return undefined;
  return { protocol: protocolName(protocol), port: recordedPort(flow.protocol, flow.port) };
}
