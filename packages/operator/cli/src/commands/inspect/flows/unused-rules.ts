import { andMore } from "@ringwall/basics";
import {
  count,
  readConfiguration,
  readFlowSummary,
  ruleNames,
  secondsToIso,
  timeText,
} from "@ringwall/client";
import type { Session } from "../../../session.ts";

/** `ringwall flows --unused-rules`: lists the allow rules that no flow of the window used. */
export async function listUnusedRules({ out, operator }: Session, windowMs: number): Promise<void> {
  const summary = await readFlowSummary(await operator(), { windowMs });
  const names = ruleNames((await readConfiguration(await operator())).configuration);
  const { unusedCount, unknownCount, sample } = summary;
  const rules = summary.unusedRules.map(
    ({ id, outbound, workloads, missing, unknownDays, lastUsedUnixS }) => ({
      rule: names.get(id) ?? id,
      id,
      direction: outbound ? "outbound" : "inbound",
      status: missing + unknownDays === 0 ? "unused" : "unknown",
      workloads,
      workloadsWithGaps: missing,
      unknownDays,
      lastUsed: lastUsedUnixS === 0n ? null : secondsToIso(Number(lastUsedUnixS)),
    }),
  );
  const since = secondsToIso(Number(summary.sinceUnixS));
  const until = secondsToIso(Number(summary.untilUnixS));
  const unlisted = unusedCount + unknownCount - rules.length;
  const table = out.table<(typeof rules)[number]>(
    [
      { title: "RULE", cell: ({ rule }) => out.paint.bold(rule) },
      { title: "DIRECTION", cell: ({ direction }) => direction },
      { title: "WORKLOADS", cell: ({ workloads }) => `${workloads}`, align: "right" },
      {
        title: "LAST USED",
        cell: ({ lastUsed }) => lastUsed?.slice(0, "2026-05-04".length) ?? "-",
      },
      {
        title: "STATUS",
        cell: ({ status, workloadsWithGaps, unknownDays }) => {
          if (unknownDays > 0)
            return out.paint.yellow(`not known for ${count(unknownDays, "day")}`);
          return status === "unused"
            ? status
            : out.paint.yellow(`not known: gaps on ${workloadsWithGaps}`);
        },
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
          rules.some(({ unknownDays }) => unknownDays > 0)
            ? `not known for ${count(unknownCount, "rule")}: the flow data has gaps, or the rule or the record is younger than the window`
            : `not known for ${count(unknownCount, "rule")}: \`ringwall flows\` lists the gaps in the flow data`,
        ]),
  ]);
}
