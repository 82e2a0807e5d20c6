import type { OmittedFlow, Suggestion } from "@ringwall/analysis";
import { count, targetJson } from "@ringwall/client";
import { groupBy, rulesetText } from "@ringwall/policy";

/** Maximum number of omitted flows listed for each reason. */
const OMITTED_SHOWN = 10;

const HEADINGS: Readonly<Record<OmittedFlow["reason"], string>> = {
  denied: "left out: a deny rule decides these flows (`ringwall explain` names it)",
  "ephemeral-port": "left out: temporary ports (for passive FTP or RPC, allow the port range)",
  "other-protocol": "left out: the host reported an invalid IP protocol number",
  "no-labels": "left out: the workload has no labels to select it by",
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
      ({ from, to, target, protocol }) => `  ${from} → ${to}  ${protocol ?? target}`,
    ),
    ...(flows.length > OMITTED_SHOWN ? [`  and ${flows.length - OMITTED_SHOWN} more`] : []),
  ]);
}

/** Converts the flows that got no rule to JSON. */
export function omittedJson(omitted: readonly OmittedFlow[]) {
  return omitted.map(({ workload, direction, flow: { source, protocol, port }, reason }) => {
    const remote = source.party.workload || source.cidr;
    const [from, to] = direction === "inbound" ? [remote, workload] : [workload, remote];
    return { from, to, ...targetJson(protocol, port), reason };
  });
}
