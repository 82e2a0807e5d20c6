import { andMore } from "@ringwall/basics";
import {
  count,
  readConfiguration,
  readFlowSummary,
  ruleNames,
  secondsToIso,
  timeText,
} from "@ringwall/client";
import { fittedTable } from "../../../output/fitted-table.ts";
import type { Session } from "../../../session.ts";

/** `ringwall flows --unused-rules`: lists the allow rules that no flow of the window used. */
export async function listUnusedRules({ out, operator }: Session, windowMs: number): Promise<void> {
  const summary = await readFlowSummary(await operator(), { windowMs });
  const names = ruleNames((await readConfiguration(await operator())).configuration);
  const { unusedCount, unknownCount, sample } = summary;
  const rules = summary.unusedRules.map(({ id, outbound, workloads, missing }) => ({
    rule: names.get(id) ?? id,
    id,
    direction: outbound ? "outbound" : "inbound",
    status: missing === 0 ? "unused" : "unknown",
    workloads,
    workloadsWithGaps: missing,
  }));
  const since = secondsToIso(Number(summary.sinceUnixS));
  const until = secondsToIso(Number(summary.untilUnixS));
  const unlisted = unusedCount + unknownCount - rules.length;
  const table = fittedTable<(typeof rules)[number]>(
    out,
    [
      { title: "RULE", cell: ({ rule }) => out.paint.bold(rule) },
      { title: "DIRECTION", cell: ({ direction }) => direction },
      { title: "WORKLOADS", cell: ({ workloads }) => `${workloads}`, align: "right" },
      {
        title: "STATUS",
        cell: ({ workloadsWithGaps: gaps }) =>
          gaps === 0 ? "unused" : out.paint.yellow(`not known: gaps on ${gaps}`),
      },
    ],
    rules,
  );
  out.result({ rules, unusedCount, unknownCount, since, until, sample }, () => [
    ...(rules.length === 0 ? [] : [...table, ...andMore(unlisted), ""]),
    `${count(unusedCount, "unused allow rule")} since ${timeText(since)}`,
    ...(unknownCount === 0
      ? []
      : [
          `not known for ${count(unknownCount, "rule")}: \`ringwall flows\` lists the gaps in the flow data`,
        ]),
  ]);
}
