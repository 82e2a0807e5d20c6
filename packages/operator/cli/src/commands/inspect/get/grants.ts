import { type AuthoredGrant, count, isoTime, listGrants, timeText } from "@ringwall/client";
import { Command } from "commander";
import { grantJson } from "../../../output/grants.ts";
import { type CommandContext, type Session, withSession } from "../../../session.ts";

/** `ringwall get grants`. */
export function getGrantsCommand(context: CommandContext): Command {
  return new Command("grants")
    .summary("temporary access from `ringwall allow`")
    .description(
      "Lists the grants that `ringwall allow` has made, starting with the one that ends first.",
    )
    .action((_options: object, command: Command) => withSession(context, command, list));
}

async function list(session: Session): Promise<void> {
  const { out } = session;
  const grants = await listGrants(await session.operator());
  out.result({ grants: grants.map(grantJson) }, () => {
    if (grants.length === 0) return ["no grants; `ringwall allow` makes one"];
    const table = out.table<AuthoredGrant>(
      [
        { title: "ID", cell: ({ id }) => id },
        { title: "FROM", cell: ({ from }) => from },
        { title: "TO", cell: ({ to }) => to },
        { title: "PORT", cell: ({ port }) => port },
        { title: "ENDS (UTC)", cell: ({ expiresUnixS }) => timeText(isoTime(expiresUnixS * 1000)) },
        { title: "AUTHOR", cell: ({ author }) => author },
        { title: "WHY", cell: ({ why }) => why, flexible: true },
      ],
      grants,
    );
    return [...table, out.paint.dim(count(grants.length, "grant"))];
  });
}
