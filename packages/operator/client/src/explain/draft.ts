/** The draft that `explain` offers for denied connections, in words. */

import { draftPolicies, draftRules, type FleetModel, type RuleDraft } from "@ringwall/analysis";
import { count } from "@ringwall/basics";
import { type Configuration, rulesetText } from "@ringwall/policy";
import { manifestText } from "@ringwall/text-formats";
import { formatIdList } from "../text/id-list.ts";
import type { Explanation } from "./explain-question.ts";

/** How to allow the connections of a question that the rules deny. */
export interface AllowDraft extends Omit<RuleDraft, "rulesets" | "notes"> {
  /** Documents for `ringwall apply`. Empty if no rule helps; `obstacles` then says why. */
  readonly yaml: string;
  /** What the documents allow. Empty without any. */
  readonly summary: string;
  /** What else they open, end or break. */
  readonly warnings: readonly string[];
  /** The same for `kubectl apply`, if only NetworkPolicies deny the connections. People are shown this one. */
  readonly networkPolicies?: DraftText;
}

/** A draft in words. */
export type DraftText = Pick<AllowDraft, "yaml" | "summary" | "warnings">;

/** What a draft's documents are called, and what runs the connection tests on them. */
type Words = Readonly<Record<"one" | "many" | "refuser", string>>;

const RULESETS: Words = { one: "ruleset", many: "rulesets", refuser: "`ringwall apply`" };
const POLICIES: Words = { one: "NetworkPolicy", many: "NetworkPolicies", refuser: "its preview" };

/** Returns undefined if the rules deny none of the connections. */
export function draftFor(
  configuration: Configuration,
  model: FleetModel,
  explanation: Explanation,
): AllowDraft | undefined {
  const { connections } = explanation;
  const draft = draftRules(configuration, model, connections);
  if (draft === undefined) return undefined;
  const { rulesets, notes: _, ...facts } = draft;
  if (rulesets.length === 0) return { ...facts, yaml: "", summary: "", warnings: [] };
  const ofRulesets = {
    ...facts,
    yaml: rulesetText(rulesets),
    ...describe(draft, explanation, RULESETS),
  };
  const native = draftPolicies(configuration, model, connections);
  if (native === undefined || native.allows < draft.allows) return ofRulesets;
  const networkPolicies = {
    yaml: manifestText(native.policies),
    ...describe(native, explanation, POLICIES),
  };
  return { ...ofRulesets, networkPolicies };
}

function describe(
  draft: RuleDraft,
  { question, groups }: Explanation,
  words: Words,
): Omit<DraftText, "yaml"> {
  const { rulesets, notes } = draft;
  const warnings = [...effectTexts(draft, words), ...notes];
  if (groups.some(({ verdict }) => verdict === "unknown"))
    warnings.push("The draft leaves out the connections whose verdict is unknown.");
  const isAnyPartial = groups.some(({ verdict }) => verdict === "partial");
  if (isAnyPartial)
    warnings.push(
      "The draft leaves out the connections that are allowed in part. Ask about their denied addresses, interfaces or ICMP types.",
    );
  const rules = rulesets.flatMap(({ rules = [], outbound = [] }) => [...rules, ...outbound]);
  if (question.interface !== undefined && rules.some(({ interfaces }) => interfaces === undefined))
    warnings.push(
      "The rules without `interfaces` apply on every interface. Only a host's inbound rules can name one.",
    );
  return { summary: summaryOf(draft, isAnyPartial, words), warnings };
}

/** Warns that a workload's first ordinary ruleset ends its other traffic in that direction. */
export function closingText(
  direction: "inbound" | "outbound",
  workloads: readonly string[],
): string {
  return `The draft also denies other ${direction} traffic of ${formatIdList(workloads)}, which is allowed only while no ordinary ruleset applies there.`;
}

function summaryOf(
  { rulesets, needed, allows }: RuleDraft,
  isAnyPartial: boolean,
  { one, many }: Words,
): string {
  const subject =
    rulesets.length === 1 ? `This ${one} allows` : `These ${rulesets.length} ${many} allow`;
  const object =
    allows < needed || isAnyPartial
      ? "only some of the denied connections"
      : needed === 1
        ? "it"
        : "all that the rules deny";
  const ends = [
    rulesets.some(({ outbound }) => outbound) && "source",
    rulesets.some(({ rules }) => rules) && "destination",
  ].filter(Boolean);
  return `${subject} ${object}, at the ${ends.join(" and at the ")}. Labels in a rule also match the workloads that get them later.`;
}

function effectTexts(
  { alsoFrom, alsoTo, closes, failingTests }: RuleDraft,
  { refuser }: Words,
): string[] {
  const texts = [];
  if (alsoFrom.length > 0)
    texts.push(`The draft also opens the port from ${formatIdList(alsoFrom)}.`);
  if (alsoTo.length > 0) texts.push(`The draft also opens the port on ${formatIdList(alsoTo)}.`);
  for (const direction of ["inbound", "outbound"] as const)
    if (closes?.[direction].length) texts.push(closingText(direction, closes[direction]));
  if (failingTests?.length) {
    texts.push(
      `The draft breaks ${count(failingTests.length, "connection test")}, so ${refuser} refuses it until you change ${formatIdList(failingTests)}.`,
    );
  }
  if (closes === null || failingTests === null)
    texts.push(
      "The fleet is too large to check which other traffic the draft ends, and which tests it breaks.",
    );
  return texts;
}
