import { OperatorError } from "@ringwall/basics";
import { missingWorkload, unwrapResponse } from "@ringwall/client";
import { partitionOf } from "@ringwall/streams";
import { Command } from "commander";
import { readWorkloadName } from "../../input/workload-name.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { readSeconds } from "../options.ts";
import { DEFAULT_WAIT_SECONDS } from "../wait-converged.ts";
import { revocationLines, waitClosed } from "./wait-closed.ts";

interface RevokeOptions {
  readonly wait?: number | true;
}

/** Time that healthy hosts get to close, without `--wait`, before the open ones are listed. */
const GRACE_SECONDS = 2;

/** `ringwall agent revoke`. */
export function agentRevokeCommand(context: CommandContext): Command {
  return new Command("revoke")
    .summary("revoke a host's key and remove its addresses from all peers")
    .description(
      "Revokes the key of a workload's agent: it gets no more policies, and its reports are ignored. " +
        "The host keeps its rules, and can rejoin with a new join token for its exact id.\nThe " +
        "key can still log in to NATS, open sessions for unregistered ids, and act for other " +
        "workloads that share it. Block a compromised host from the NATS servers too.\nLists the other hosts that have not yet removed its " +
        "addresses from their rules. You can run the command again to check.",
    )
    .argument("<id>", "workload id", readWorkloadName)
    .option(
      "--wait [seconds]",
      "wait until no host lists it as a peer; on timeout, list the remaining hosts and exit with code 7 " +
        `(default: ${DEFAULT_WAIT_SECONDS})`,
      readSeconds,
    )
    .action((id: string, options: RevokeOptions, command: Command) =>
      withSession(context, command, (session) => revoke(session, id, options)),
    );
}

async function revoke(session: Session, id: string, { wait }: RevokeOptions): Promise<void> {
  const operator = await session.operator();
  const { revision } = unwrapResponse(
    "agent.revoke",
    await operator.call("agent.revoke", { id }, { partition: partitionOf(id) }),
  );
  if (revision === 0n) throw await missingWorkload(operator, id);
  const seconds = wait === true ? DEFAULT_WAIT_SECONDS : (wait ?? GRACE_SECONDS);
  const closure = await waitClosed(operator, id, seconds, session.interrupted);
  const result = { workload: id, revoked: true, revision, ...closure };
  if (wait !== undefined && !closure.closed) {
    throw new OperatorError(
      session.interrupted.aborted ? "interrupted" : "not-converged",
      `${id} is revoked, but not every host has removed it from its rules`,
      {
        lines: revocationLines(id, closure),
        hint: "`ringwall get workloads` shows the states; run this command again to keep waiting",
        data: { revocation: result },
      },
    );
  }
  session.out.result(result, () => [
    `${id} is revoked: registry revision ${revision}`,
    ...revocationLines(id, closure),
  ]);
}
