import { count, unwrapResponse } from "@ringwall/client";
import type { RefusedRow } from "@ringwall/wire";
import { Command } from "commander";
import { type CommandContext, type Session, withSession } from "../../../session.ts";

/** `ringwall get rows`. */
export function getRowsCommand(context: CommandContext): Command {
  return new Command("rows")
    .summary("service endpoints that were rejected, with the reason")
    .description(
      "Lists stored endpoint rows that were rejected and are ignored, with the reason for each. " +
        "For the rows in use, run `ringwall get endpoints`.",
    )
    .action((_options: unknown, command: Command) => withSession(context, command, getRows));
}

async function getRows(session: Session): Promise<void> {
  const operator = await session.operator();
  const rows: RefusedRow[] = [];
  let after = "";
  let revision = 0n;
  for (;;) {
    const answer = unwrapResponse(
      "workload.list",
      await operator.call("workload.list", { onlyRefused: true, after }),
    );
    rows.push(...answer.refused);
    revision = answer.revision;
    const last = answer.workloads.at(-1);
    if (!answer.more || last === undefined) break;
    after = last.id;
  }
  const { out } = session;
  const summaries = rows.map(({ workload, reason, row }) => ({
    workload,
    service: row?.service ?? "",
    reason,
  }));
  out.result({ revision, rows: summaries }, () => [
    ...out.table(
      [
        { title: "WORKLOAD", cell: (each: (typeof summaries)[number]) => each.workload },
        { title: "SERVICE", cell: (each) => each.service },
        { title: "REASON", cell: (each) => out.paint.red(each.reason) },
      ],
      summaries,
    ),
    out.paint.dim(
      `${count(summaries.length, "row")} ${summaries.length === 1 ? "is" : "are"} not used`,
    ),
  ]);
}
