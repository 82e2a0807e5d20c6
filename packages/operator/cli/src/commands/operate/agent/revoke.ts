import { messageOf, OperatorError } from "@ringwall/basics";
import {
  type ChangeProgress,
  count,
  findLogins,
  type Lack,
  listWorkloads,
  missingWorkload,
  RegistryWatch,
} from "@ringwall/client";
import type { RevokeAgentResponse } from "@ringwall/wire";
import { Command } from "commander";
import { withKeyErrors } from "../../../input/key-errors.ts";
import { readWorkloadName } from "../../../input/workload-name.ts";
import { type CommandContext, type Session, withSession } from "../../../session.ts";
import { addWaitOptions, type WaitOptions } from "../../shared/options.ts";
import { notConvergedError, waitConverged } from "../../shared/wait-converged.ts";
import { findOwnKeys, KEYS_HELP, revokeAgent, revokeLogin } from "./revoke-login.ts";

interface RevokeOptions extends WaitOptions {
  readonly keys?: string;
}

/** What has become of a revoked host's NATS login. */
interface Login {
  readonly isRevoked: boolean;
  readonly lines: readonly string[];
  /** Set if the root keys were at hand, and the login may still be valid. */
  readonly failure?: OperatorError;
}

/** The delivery state of a workload by the reason why it lacks a change. Default: DEGRADED. */
const STATES: Readonly<Record<string, string>> = {
  behind: "PENDING",
  held: "HELD",
  "not enforcing": "SYNCED",
  offline: "OFFLINE",
  unknown: "UNKNOWN",
};

/** `ringwall agent revoke`. */
export function agentRevokeCommand(context: CommandContext): Command {
  const command = new Command("revoke")
    .summary("revoke a host's key and remove its addresses from all peers")
    .description(
      "Revokes the key of a workload's agent: it gets no more policies, and its reports are ignored. " +
        "The host keeps its rules, and can rejoin with a new join token for its exact id.\nWith " +
        "the root keys, NATS also disconnects the host and refuses its keys, unless other workloads share " +
        "them. Exits with 7 if a server does not confirm that.\nWaits until the enforced hosts have " +
        "removed its addresses from their rules. You can run the command again to check.",
    )
    .argument("<id>", "workload id", readWorkloadName)
    .option("--keys <directory>", KEYS_HELP);
  return addWaitOptions(command).action((id: string, options: RevokeOptions, invoked: Command) =>
    withSession(context, invoked, (session) => revoke(session, id, options)),
  );
}

async function revoke(session: Session, id: string, options: RevokeOptions): Promise<void> {
  const { out } = session;
  const operator = await session.operator();
  const response = await revokeAgent(operator, id);
  const { revision, sharedWith } = response;
  if (revision === 0n) throw await missingWorkload(operator, id);
  out.lines(out.json ? [] : [`${id} is revoked: registry revision ${revision}`]);
  // The registry comes first, so that a problem with the root keys delays no revocation.
  const login = await endLogin(session, id, options, response);
  out.lines(out.json ? [] : login.lines);
  const watch = new RegistryWatch(operator, { revision, ids: [id] });
  const waited = await waitConverged(session, options, watch);
  const closure = waited && closureOf(waited.progress, waited.isInForce, waited.problem);
  const loginRevoked = login.isRevoked;
  const result = { workload: id, revoked: true, revision, loginRevoked, sharedWith, ...closure };
  const data = { revocation: result };
  if (login.failure !== undefined) {
    const { code, message, details } = login.failure;
    const open = closure?.open.map(({ workload }) => workload) ?? [];
    const hosts = `${count(open.length, "host")} may still allow it: ${open.join(", ")}`;
    throw new OperatorError(code, `${id} is revoked, but can still log in to NATS`, {
      ...details,
      lines: [message, ...(details.lines ?? []), ...(open.length === 0 ? [] : [hosts])],
      data: { ...details.data, ...data },
    });
  }
  if (waited?.isInForce === false) {
    const what = `${id} is revoked, but not every host has removed it from its rules`;
    throw notConvergedError(session, what, waited, data);
  }
  const who = closure?.closed ? "no host" : "no enforced host";
  out.result(result, () => (closure === undefined ? [] : [`${who} lists ${id} as a peer`]));
}

function closureOf(progress: ChangeProgress | undefined, isInForce: boolean, problem: string) {
  const toHost = ({ workload, reason, detail }: Lack) => ({
    workload,
    state: STATES[reason] ?? "DEGRADED",
    detail,
  });
  const open = [...(progress?.pending ?? []), ...(progress?.unenforced ?? [])].map(toHost);
  return { closed: isInForce && open.length === 0, open, problem };
}

/** Keys that nobody has named are used only if they can end the login. */
async function endLogin(
  session: Session,
  id: string,
  options: RevokeOptions,
  response: RevokeAgentResponse,
): Promise<Login> {
  const { keys, sharedWith } = response;
  const canEnd = keys.length > 0 && sharedWith.length === 0;
  const directory = options.keys ?? (canEnd ? await findOwnKeys(session) : undefined);
  if (directory === undefined) return describeLogin(session, id, response);
  try {
    await withKeyErrors(() => revokeLogin(session, directory, id, response));
    return { isRevoked: true, lines: ["NATS refuses its keys"] };
  } catch (error) {
    const failure =
      error instanceof OperatorError ? error : new OperatorError("refused", messageOf(error));
    return { isRevoked: false, lines: [], failure };
  }
}

async function describeLogin(
  session: Session,
  id: string,
  { keys, sharedWith }: RevokeAgentResponse,
): Promise<Login> {
  if (sharedWith.length > 0) {
    const others = sharedWith.map((other) => `  ${other}`);
    return { isRevoked: false, lines: ["its key stays valid for other workloads:", ...others] };
  }
  if (keys.length === 0) return { isRevoked: false, lines: [] };
  const records = await listWorkloads(await session.operator(), [id]).then(
    ({ workloads }) => workloads,
    () => [],
  );
  if (
    records.some(({ isLoginRevoked }) => isLoginRevoked) &&
    findLogins(records, records).length === 0
  )
    return { isRevoked: true, lines: ["NATS refuses its keys"] };
  const lines = [
    `${id} can still log in to NATS, because the root keys are not here.`,
    "To end that, run this with them, before you rejoin the host:",
    `  ringwall agent revoke ${id} --keys KEYS`,
  ];
  return { isRevoked: false, lines };
}
