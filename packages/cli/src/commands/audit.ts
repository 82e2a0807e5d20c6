import { authorText, timeText, unwrapResponse } from "@ringwall/client";
import type { AuditRecord } from "@ringwall/wire";
import { Command, Option } from "commander";
import { type CommandContext, type Session, withSession } from "../session.ts";
import { readDuration, readPositive } from "./options.ts";

interface AuditOptions {
  readonly who?: string;
  readonly verb?: string;
  readonly since?: number;
  readonly limit: number;
}

/** `ringwall audit`. */
export function auditCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Lists changes and refused requests, newest first, with the user, operation, target and " +
        "outcome. Records are kept for a year. Requires the operator role.",
    )
    .option("--who <name>", "only records of this user")
    .option("--verb <verb>", "only operations with this prefix: config., agent.revoke")
    .addOption(new Option("--since <time>", "only the last 30m, 24h, 7d").argParser(readDuration))
    .addOption(
      new Option("-n, --limit <count>", "maximum number of records")
        .default(50)
        .argParser(readPositive),
    )
    .action((options: AuditOptions, command: Command) =>
      withSession(context, command, (session) => audit(session, options)),
    );
}

async function audit(session: Session, options: AuditOptions): Promise<void> {
  const { out } = session;
  const records = await readRecords(session, options);
  const document = records.map(({ timeUnixMs, $typeName: _, ...record }) => ({
    time: new Date(Number(timeUnixMs)).toISOString(),
    ...record,
  }));
  type Row = (typeof document)[number];
  const outcome = (row: Row) =>
    row.outcome === "done" ? out.paint.green("done") : out.paint.red(row.outcome);
  out.result({ records: document }, () =>
    document.length === 0
      ? ["no audit records found"]
      : out.table<Row>(
          [
            { title: "TIME", cell: (row) => timeText(row.time) },
            {
              title: "WHO",
              cell: (row) => authorText({ ...row, author: row.who || "?" }),
              flexible: true,
            },
            { title: "VERB", cell: (row) => row.verb },
            { title: "OUTCOME", cell: outcome },
            { title: "TARGET", cell: (row) => row.target, flexible: true },
          ],
          document,
        ),
  );
}

async function readRecords(session: Session, options: AuditOptions): Promise<AuditRecord[]> {
  const { who = "", verb = "", since, limit } = options;
  const operator = await session.operator();
  const sinceUnixMs = since === undefined ? 0n : BigInt(Date.now() - since);
  const records: AuditRecord[] = [];
  let beforeSequence = 0n;
  while (records.length < limit) {
    const answer = unwrapResponse(
      "audit.list",
      await operator.call("audit.list", {
        who,
        verb,
        sinceUnixMs,
        beforeSequence,
        limit: Math.min(limit - records.length, 500),
      }),
    );
    records.push(...answer.records);
    if (answer.next === 0n) break;
    beforeSequence = answer.next;
  }
  return records;
}
