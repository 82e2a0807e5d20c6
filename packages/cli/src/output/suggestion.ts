import { type OmittedFlow, type Suggestion, targetText } from "@ringwall/analysis";
import { count } from "@ringwall/client";
import { groupBy } from "@ringwall/policy";
import { rulesetText } from "./ruleset-text.ts";

/** Maximum number of omitted flows listed for each reason. */
const OMITTED_SHOWN = 10;

const HEADINGS: Readonly<Record<OmittedFlow["reason"], string>> = {
  "ephemeral-port": "left out: past ephemeral ports (for passive FTP or RPC, allow the port range)",
  "other-protocol": "left out: rules cannot allow these protocols, so enforcing denies them",
  "no-labels": "left out: the destination has no labels to select it by",
};

/** Formats suggested rulesets as YAML, with a comment above each rule that says how much the rule opens. */
export function suggestionLines({ rulesets, pairs }: Suggestion): readonly string[] {
  const comments = new Map(
    pairs.map(({ ruleset, rule, opened, seen }) => [
      `${ruleset} ${rule}`,
      `opens ${count(opened, "pair")}, ${seen} seen`,
    ]),
  );
  const text = rulesetText(rulesets, (ruleset, rule) => comments.get(`${ruleset} ${rule}`));
  return text.trimEnd().split("\n");
}

/** Lists the flows that got no rule, by reason. */
export function omittedLines(omitted: readonly OmittedFlow[]): readonly string[] {
  return [...groupBy(omitted, ({ reason }) => reason)].flatMap(([reason, flows]) => [
    HEADINGS[reason],
    ...omittedJson(flows.slice(0, OMITTED_SHOWN)).map(
      ({ from, to, target }) => `  ${from} → ${to}  ${target}`,
    ),
    ...(flows.length > OMITTED_SHOWN ? [`  and ${flows.length - OMITTED_SHOWN} more`] : []),
  ]);
}

/** Converts the flows that got no rule to JSON. */
export function omittedJson(omitted: readonly OmittedFlow[]) {
  return omitted.map(({ workload, flow: { source, protocol, port }, reason }) => ({
    from: source.party.workload || source.cidr,
    to: workload,
    target: targetText(protocol, port),
    reason,
  }));
}
