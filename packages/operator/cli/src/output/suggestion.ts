import { PRIVATE_NETWORKS } from "@ringwall/addresses";
import { abbreviateLines } from "@ringwall/basics";
import type {
  NetworkPolicy,
  OmittedFlow,
  PolicySuggestion,
  RulesetSuggestion,
  SkippedWorkload,
  Suggestion,
} from "@ringwall/client";
import {
  type ContainerFlow,
  count,
  formatIdList,
  isAggregated,
  namesText,
  targetText,
  type WithLeftOut,
} from "@ringwall/client";
import {
  containsCidr,
  POOL_REASON,
  POOL_REMEDY,
  type RulesetSpec,
  rulesetText,
} from "@ringwall/policy";
import { manifestText } from "@ringwall/text-formats";
import { foldLine } from "./fold-line.ts";
import { type Line, verbatim } from "./out.ts";

/** Maximum number of omitted flows listed for each reason. */
const OMITTED_SHOWN = 10;
const NEVER_PUBLIC = [...PRIVATE_NETWORKS, "224.0.0.0/3", "ff00::/8"];

const HINT_COLUMNS = 80;

/** A flow that got no rule. */
type LeftOut = OmittedFlow | ContainerFlow;

const HEADINGS: Readonly<Record<LeftOut["reason"], string>> = {
  "container-address": `left out: ${POOL_REASON}`,
  denied: "left out: a deny rule decides these flows (`ringwall explain` names it)",
  temporary: "left out: a rule with a deadline allowed these flows",
  "ephemeral-port": "left out: temporary ports (for passive FTP or RPC, allow the port range)",
  "other-protocol": "left out: the host reported an invalid IP protocol number",
  "no-labels": "left out: the workload has no labels to select it by",
  "workload-prefix":
    "left out: only a prefix was recorded, and a rule for it would admit workloads",
  "unsupported-protocol": "left out: a NetworkPolicy can name only TCP, UDP and SCTP ports",
  "unlabelled-pod": "left out: the other pod has no stable label; add one to its template",
  "pod-address": "left out: the other end is unknown, and an ipBlock for it would admit pods",
};

const SKIPPED_HEADINGS: Readonly<Record<SkippedWorkload["reason"], string>> = {
  "not-a-pod": "no policy: a NetworkPolicy cannot select hosts or host-network pods",
  "no-labels": "no policy: these pods have no stable label; add one to their template",
  "no-flow-data": "no policy: these pods have no flow data yet",
  "empty-namespace": "no policy: the namespace of these deleted pods has no pod now",
};

const AMBIGUOUS_HEADING =
  "review: several applications had the address, and all of them are allowed";

const PREFIX_HINT = [
  "  Hosts record workloads by address, unless their agent is old or the workload's",
  "  network is new. Use --since to leave out such flows. To record other machines",
  "  in a prefix by address, add it to the agents' --flow-exact.",
];

/** A flow and the workload that recorded it. */
type ListedFlow = Omit<OmittedFlow, "reason">;

/** Returns a function that formats suggested rulesets as YAML, with a comment on how much each rule opens. */
export function suggestionFormatter({
  pairs,
}: Pick<Suggestion, "pairs">): (rulesets: readonly RulesetSpec[]) => string {
  const comments = new Map(
    pairs.map(({ ruleset, rule, opened, seen }) => [
      `${ruleset} ${rule}`,
      `opens ${count(opened, "pair")}, ${seen} seen`,
    ]),
  );
  return (rulesets) =>
    rulesetText(rulesets, { commentOf: (ruleset, rule) => comments.get(`${ruleset} ${rule}`) });
}

/** Lists the flows that suggested rulesets do not cover, and the peers that need a review. */
export function rulesetNoteLines(suggestion: RulesetSuggestion): readonly string[] {
  return [
    ...omittedLines(suggestion.omitted),
    ...section("review: these prefixes also admit workloads", suggestion.prefixesWithWorkloads),
    ...section(
      "review: a rule for these ports ends their fallback for all other sources",
      suggestion.endsFallback.map(
        ({ ports, workloads }) => `${ports} on ${formatIdList(workloads)}`,
      ),
    ),
    ...nameHintLines(suggestion),
  ];
}

/** Points to `--dns-observe` if outbound rules have public addresses, which tend to change. */
function nameHintLines({ rulesets }: Pick<Suggestion, "rulesets">): readonly string[] {
  const hasPublicAddress = rulesets
    .flatMap(({ outbound = [] }) => outbound)
    .filter(({ entries = [] }) =>
      entries.some(({ ports = [] }) => ports.some((port) => port !== "53")),
    )
    .flatMap(({ peers }) => peers.flatMap(({ cidr }) => cidr ?? []))
    .some((cidr) => !NEVER_PUBLIC.some((network) => containsCidr(network, cidr)));
  if (!hasPublicAddress) return [];
  return [
    "review: public addresses can change. To get rules by name, run the agents with",
    "  --dns-observe yes, and use --since to leave out the time before that",
  ];
}

/** Formats policies for kubectl, which reads YAML 1.1: a label value such as `no` needs quotes. */
export function networkPolicyLines(policies: readonly NetworkPolicy[]): readonly Line[] {
  return verbatim(manifestText(policies));
}

/** Lists the flows and pods that suggested NetworkPolicies do not cover exactly. */
export function policyNoteLines({
  omitted,
  ambiguous,
  skipped,
}: WithLeftOut<PolicySuggestion>): readonly string[] {
  return [
    ...omittedLines(omitted),
    ...section(AMBIGUOUS_HEADING, ambiguous.map(flowText)),
    ...[...Map.groupBy(skipped, ({ reason }) => reason)].flatMap(([reason, pods]) =>
      section(
        SKIPPED_HEADINGS[reason],
        pods.map(({ workload }) => workload),
      ),
    ),
  ];
}

/** Lists the flows that got no rule, by reason. */
function omittedLines(omitted: readonly LeftOut[]): readonly string[] {
  return [...Map.groupBy(omitted, ({ reason }) => reason)].flatMap(([reason, flows]) => {
    const lines = section(HEADINGS[reason], flows.map(flowText));
    if (reason === "container-address")
      return [...lines, ...foldLine(`  ${POOL_REMEDY}`, HINT_COLUMNS, 0)];
    const isForPrefix = reason === "workload-prefix" || reason === "pod-address";
    const hasPrefix = isForPrefix && flows.some(({ flow }) => isAggregated(flow.source.cidr));
    return [...lines, ...(hasPrefix ? PREFIX_HINT : [])];
  });
}

/** Converts the flows that got no rule to JSON. */
export function omittedJson(omitted: readonly LeftOut[]) {
  return distinct(omitted.map((each) => ({ ...flowJson(each), reason: each.reason })));
}

/** Converts flows to JSON. */
export function flowsJson(flows: readonly ListedFlow[]) {
  return distinct(flows.map(flowJson));
}

function flowJson({ workload, direction, flow: { source, protocol, port } }: ListedFlow) {
  const remote = source.party.workload || namesText(source.names) || source.cidr;
  const [from, to] = direction === "inbound" ? [remote, workload] : [workload, remote];
  return { from, to, target: targetText(protocol, port) };
}

function flowText(flow: ListedFlow): string {
  const { from, to, target } = flowJson(flow);
  return `${from} → ${to}  ${target}`;
}

function section(heading: string, texts: readonly string[]): string[] {
  const lines = abbreviateLines(distinct(texts), OMITTED_SHOWN).map((text) => `  ${text}`);
  return lines.length === 0 ? [] : [heading, ...lines];
}

/** A flow is recorded at both of its ends, and once for each address family. */
function distinct<Item>(items: readonly Item[]): Item[] {
  return [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
}
