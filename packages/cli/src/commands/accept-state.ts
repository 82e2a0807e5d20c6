import { count, formatIdList, OperatorError, unwrapResponse } from "@ringwall/client";
import { toHex } from "@ringwall/wire";
import { Command, Option } from "commander";
import { type CommandContext, type Session, withSession } from "../session.ts";
import { authorOption, readCount } from "./options.ts";
import { findRegainedHosts, type RegainedHost } from "./regained-access.ts";

interface AcceptStateOptions {
  readonly expectCommits: number;
  readonly expectRegained?: number;
  readonly author?: string;
}

/** `ringwall accept-state`. */
export function acceptStateCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Releases a held control plane: accepts the current contents of the streams and gives " +
        "up on the missing data.\nRestore a stream instead if you can.\nRevocations that a " +
        "restore removed are applied again first. If they are unknown, the command lists the " +
        "hosts that may regain access and refuses without --expect-regained.",
    )
    .addOption(
      new Option("--expect-commits <count>", "current number of commits in the configuration")
        .argParser(readCount)
        .makeOptionMandatory(),
    )
    .addOption(
      new Option(
        "--expect-regained <count>",
        "number of possibly revoked hosts that may regain access (default: 0)",
      ).argParser(readCount),
    )
    .addOption(authorOption())
    .action((options: AcceptStateOptions, command: Command) =>
      withSession(context, command, (session) => acceptState(session, options)),
    );
}

async function acceptState(session: Session, options: AcceptStateOptions): Promise<void> {
  const operator = await session.operator();
  const regained = await findRegainedHosts(operator, session.interrupted);
  requireRegainedConfirmation(regained, options.expectRegained);
  const { inputs } = unwrapResponse(
    "config.accept",
    await operator.call("config.accept", {
      expect: BigInt(options.expectCommits),
      author: options.author ?? "",
    }),
  );
  const document = {
    generation: inputs?.generation ?? 0n,
    configSequence: inputs?.configSequence ?? 0n,
    commit: toHex(inputs?.commitId ?? new Uint8Array()),
    regained,
  };
  session.out.result(document, () => [
    `accepted: generation ${document.generation}, head commit ${document.configSequence}`,
  ]);
}

function requireRegainedConfirmation(
  regained: readonly RegainedHost[],
  expected: number | undefined,
): void {
  if (regained.length === 0 || regained.length === expected) return;
  const hosts = count(regained.length, "host");
  const message = `revocations since the backup are unknown, and ${hosts} may regain access; nothing was accepted`;
  throw new OperatorError("refused", message, {
    lines: regained.map(({ workload, peers }) => `${workload} would reach ${formatIdList(peers)}`),
    hint: `run \`ringwall agent revoke ID\` for each host that was revoked; to let all of these in, add --expect-regained ${regained.length}`,
    data: { regained },
  });
}
