import { messageOf, OperatorError } from "@ringwall/basics";
import { missingWorkload, unwrapResponse } from "@ringwall/client";
import { partitionOf } from "@ringwall/streams";
import type { RevokeAgentResponse } from "@ringwall/wire";
import { Command } from "commander";
import { withKeyErrors } from "../../../input/key-errors.ts";
import { readWorkloadName } from "../../../input/workload-name.ts";
import { type CommandContext, type Session, withSession } from "../../../session.ts";
import { readSeconds } from "../../shared/options.ts";
import { DEFAULT_WAIT_SECONDS } from "../../shared/wait-converged.ts";
import { revokeLogin } from "./revoke-login.ts";
import { revocationLines, waitClosed } from "./wait-closed.ts";

interface RevokeOptions {
  readonly wait?: number | true;
  readonly keys?: string;
}

/** Time that healthy hosts get to close, without `--wait`, before the open ones are listed. */
const GRACE_SECONDS = 2;

/** `ringwall agent revoke`. */
export function agentRevokeCommand(context: CommandContext): Command {
  return new Command("revoke")
    .summary("revoke a host's key and remove its addresses from all peers")
    .description(
      "Revokes the key of a workload's agent: it gets no more policies, and its reports are ignored. " +
        "The host keeps its rules, and can rejoin with a new join token for its exact id.\nWith " +
        "--keys, NATS also disconnects the host and refuses its keys, unless other workloads share " +
        "them. Exits with 7 if a server does not confirm that.\nLists the other hosts that have not yet removed its " +
        "addresses from their rules. You can run the command again to check.",
    )
    .argument("<id>", "workload id", readWorkloadName)
    .option("--keys <directory>", "keys directory with the root keys, to revoke its NATS login too")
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

async function revoke(session: Session, id: string, { wait, keys }: RevokeOptions): Promise<void> {
  const operator = await session.operator();
  const response = unwrapResponse(
    "agent.revoke",
    await operator.call("agent.revoke", { id }, { partition: partitionOf(id) }),
  );
  const { revision } = response;
  if (revision === 0n) throw await missingWorkload(operator, id);
  // The registry comes first, so that a problem with the root keys delays no revocation.
  const failure = keys === undefined ? undefined : await tryRevokeLogin(session, keys, response);
  const loginRevoked = keys !== undefined && failure === undefined;
  const seconds = wait === true ? DEFAULT_WAIT_SECONDS : (wait ?? GRACE_SECONDS);
  const closure = await waitClosed(operator, id, seconds, session.interrupted);
  const { sharedWith } = response;
  const result = { workload: id, revoked: true, revision, loginRevoked, sharedWith, ...closure };
  const lines = revocationLines(id, closure);
  if (failure !== undefined) {
    const { code, message, details } = failure;
    throw new OperatorError(code, `${id} is revoked, but can still log in to NATS`, {
      ...details,
      lines: [...lines, message, ...(details.lines ?? [])],
      data: { ...details.data, revocation: result },
    });
  }
  const login = loginRevoked ? ["NATS refuses its keys"] : remainingLoginLines(id, response);
  if (wait !== undefined && !closure.closed) {
    throw new OperatorError(
      session.interrupted.aborted ? "interrupted" : "not-converged",
      `${id} is revoked, but not every host has removed it from its rules`,
      {
        lines: [...lines, ...login],
        hint: "`ringwall get workloads` shows the states; run this command again to keep waiting",
        data: { revocation: result },
      },
    );
  }
  session.out.result(result, () => [
    `${id} is revoked: registry revision ${revision}`,
    ...lines,
    ...login,
  ]);
}

async function tryRevokeLogin(
  session: Session,
  directory: string,
  response: RevokeAgentResponse,
): Promise<OperatorError | undefined> {
  try {
    await withKeyErrors(() => revokeLogin(session, directory, response));
    return undefined;
  } catch (error) {
    return error instanceof OperatorError ? error : new OperatorError("refused", messageOf(error));
  }
}

function remainingLoginLines(id: string, { keys, sharedWith }: RevokeAgentResponse): string[] {
  if (sharedWith.length > 0) {
    return ["its key stays valid for other workloads:", ...sharedWith.map((other) => `  ${other}`)];
  }
  if (keys.length === 0) return [];
  return [
    "to refuse its keys in NATS too, run this with the root keys, before you",
    "deregister the host or join it again:",
    `  ringwall agent revoke ${id} --keys KEYS`,
  ];
}
