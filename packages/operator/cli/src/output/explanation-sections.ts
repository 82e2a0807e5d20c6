/** The parts of `ringwall explain`'s text around one verdict: groups, deciding rules and the draft. */
import {
  type AllowDraft,
  type CommittedRule,
  count,
  type Explanation,
  exampleText,
  GROUPS_SHOWN,
  groupTitle,
  type OpenPorts,
  summaryText,
  type VerdictGroup,
  type WholeAnswer,
} from "@ringwall/client";
import { formatExplanation } from "./explanation.ts";
import { foldLine } from "./fold-line.ts";
import { type Line, type Out, verbatim } from "./out.ts";

type Layout = Pick<Out, "paint" | "columns">;

const TITLES: Readonly<
  Record<Explanation["verdict"], readonly [string, "green" | "yellow" | "red"]>
> = {
  allowed: ["ALLOWED", "green"],
  partial: ["PARTLY ALLOWED", "yellow"],
  mixed: ["MIXED", "yellow"],
  unknown: ["UNKNOWN", "yellow"],
  passes: ["PASSES", "yellow"],
  masqueraded: ["PASSES", "yellow"],
  uncertain: ["DENIED, but may pass", "yellow"],
  "cut-off": ["DENIED", "red"],
  denied: ["DENIED", "red"],
};

/** Formats the answer for many connections: how many get each verdict, and an example of each group. */
export function groupLines(
  layout: Layout,
  { from, to, target }: { readonly from: string; readonly to: string; readonly target: string },
  { verdict, groups, notes }: Explanation,
): string[] {
  const { paint, columns } = layout;
  const [title, colour] = TITLES[verdict];
  const hidden = groups.length - GROUPS_SHOWN;
  return [
    ...foldLine(
      `${paint[colour](title)}  ${paint.bold(from)} → ${paint.bold(to)} ${target}`.trimEnd(),
      columns,
    ),
    ...foldLine(`  ${summaryText(groups)}`, columns),
    ...questionNoteLines(layout, notes),
    ...groups.slice(0, GROUPS_SHOWN).flatMap((group) => ["", ...oneGroupLines(layout, group)]),
    ...(hidden > 0 ? ["", `and ${count(hidden, "more group")}; --json lists all`] : []),
  ];
}

function oneGroupLines({ paint, columns }: Layout, group: VerdictGroup): string[] {
  const { example, target, problem = "" } = group;
  const title = foldLine(groupTitle(group), columns).map((line) =>
    paint[TITLES[group.verdict][1]](line),
  );
  if (example === undefined) return [...title, ...foldLine(`  ${problem}`, columns)];
  const [, ...body] = formatExplanation(paint, { ...example, target }, columns);
  const which = exampleText(group);
  return [
    ...title,
    ...(which === "" ? [] : foldLine(`  ${which}:`, columns).map((line) => paint.dim(line))),
    ...body.flatMap((line) => foldLine(line, columns)),
  ];
}

/** Formats the answer to a question without a port. Rows name their ends only if those differ. */
export function openPortLines(
  { paint, columns }: Layout,
  { from, to }: { readonly from: string; readonly to: string },
  { rows, rest, gaps }: OpenPorts,
): string[] {
  const lines = rows.flatMap(({ verdict, ports, ends, why }) => {
    const [title, colour] = TITLES[verdict];
    const whose = ends === `${from} → ${to}` ? "" : `  ${ends}`;
    return foldLine(
      `  ${paint[colour](title.padEnd("ALLOWED".length))}  ${ports}${whose}  ${paint.dim(`(${why})`)}`,
      columns,
      9,
    );
  });
  const gapLines = questionNoteLines(
    { paint, columns },
    gaps.map((gap) => `gap: ${gap}`),
  );
  return [`${paint.bold(from)} → ${paint.bold(to)}`, ...lines, `  ${rest}`, ...gapLines];
}

export function questionNoteLines({ paint, columns }: Layout, notes: readonly string[]): string[] {
  return notes
    .flatMap((note) => foldLine(`  ${note}`, columns, 2))
    .map((line) => paint.yellow(line));
}

/** Names the scope and the last commit of each deciding rule's ruleset. A cluster's policy has no commit, so its rule is shown. */
export function decidingRuleLines(
  { paint, columns }: Layout,
  rules: readonly CommittedRule[],
): string[] {
  return [...new Map(rules.map((rule) => [rule.ruleset, rule])).values()]
    .flatMap(({ ruleset, scope, lastCommit, policy }) =>
      policy
        ? [
            `${paint.bold(policy.title)} applies to ${policy.pods}:`,
            ...policy.text
              .trimEnd()
              .split("\n")
              .map((line) => `  ${line}`),
          ]
        : [`ruleset ${paint.bold(ruleset)} applies to ${scope}`, `  ${lastCommitText(lastCommit)}`],
    )
    .flatMap((line) => foldLine(line, columns));
}

function lastCommitText(commit: CommittedRule["lastCommit"]): string {
  if (commit === null)
    return "its last commit is unknown, because the control plane did not report it";
  if (commit.kind === "cluster") return "it comes from the Kubernetes cluster, so it has no commit";
  const time = `${new Date(commit.timeUnixMs).toISOString().slice(0, 16).replace("T", " ")} UTC`;
  const [subject] = commit.message.split("\n");
  return `last changed in commit ${commit.sequence} by ${commit.author}, ${time}${subject ? `: ${subject}` : ""}`;
}

/** Formats a draft. Its YAML is neither indented nor folded, so that it can be copied. */
export function draftLines({ paint, columns }: Layout, draft: AllowDraft | undefined): Line[] {
  if (draft === undefined) return [];
  const { obstacles, networkPolicies } = draft;
  const { yaml, summary, warnings } = networkPolicies ?? draft;
  const fold = (text: string) => foldLine(`  ${text}`, columns, 0);
  const cautions = [...obstacles, ...warnings].flatMap(fold).map((line) => paint.yellow(line));
  const heading = paint.bold("How to allow");
  if (yaml === "") return [heading, ...cautions];
  return [
    heading,
    ...fold(summary),
    ...cautions,
    ...fold("Save the draft, and review it with `ringwall apply -f FILE --dry-run`."),
    ...(networkPolicies ? fold("Then apply it with kubectl.") : []),
    "",
    ...verbatim(yaml),
  ];
}

/** Says where the ends' modes come from. The verdict has already named a default mode. */
export function modeSourceLines({ paint, columns }: Layout, modes: WholeAnswer["modes"]): string[] {
  return modes
    .filter(({ source }) => source !== "default")
    .flatMap(({ workload, mode, source }) =>
      foldLine(`the mode ${mode} of ${workload} comes from ${source}`, columns, 2),
    )
    .map((line) => paint.dim(line));
}
