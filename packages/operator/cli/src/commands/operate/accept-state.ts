import { OperatorError } from "@ringwall/basics";
import { count, formatIdList, GenerationWatch, listStatus, unwrapResponse } from "@ringwall/client";
import { AgentState, type Inputs, toHex, type WorkloadStatus } from "@ringwall/wire";
import { Command, Option } from "commander";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { addWaitOptions, authorOption, readCount, type WaitOptions } from "../shared/options.ts";
import { convergedLines, waitForWrite } from "../shared/wait-for-change.ts";
import { findEndingQuarantines } from "./accept-state/lost-quarantines.ts";
import { findRegainedHosts, type RegainedHost } from "./accept-state/regained-access.ts";

/** Keeps the request small. The version-keeper overrules no more commits at once. */
const MAX_HELD_INPUTS = 4_096;

interface AcceptStateOptions extends WaitOptions {
  readonly expectCommits: number;
  readonly expectRegained?: number;
  readonly author?: string;
}

/** `ringwall accept-state`. */
export function acceptStateCommand(context: CommandContext): Command {
  const accept = new Command()
    .description(
      "Releases a held control plane: accepts the current contents of the streams and gives " +
        "up on the missing data.\nRestore a stream instead if you can.\nRevocations and " +
        "quarantines that a restore removed are applied again first. If they are unknown, the " +
        "command lists the workloads that may regain access and refuses without --expect-regained.",
    )
    .addOption(
      new Option("--expect-commits <count>", "current number of commits in the configuration")
        .argParser(readCount)
        .makeOptionMandatory(),
    )
    .addOption(
      new Option(
        "--expect-regained <count>",
        "number of revoked or quarantined workloads that may regain access (default: 0)",
      ).argParser(readCount),
    )
    .addOption(authorOption());
  return addWaitOptions(accept).action((options: AcceptStateOptions, command: Command) =>
    withSession(context, command, (session) => acceptState(session, options)),
  );
}

async function acceptState(session: Session, options: AcceptStateOptions): Promise<void> {
  const operator = await session.operator();
  const regained = await findRegainedHosts(operator, session.interrupted);
  const held = await listStatus(operator, [], [AgentState.HELD]);
  const released = await findEndingQuarantines(operator, held);
  requireRegainedConfirmation(regained, released, options.expectRegained);
  const { inputs, quarantined, confirmedSequence } = unwrapResponse(
    "config.accept",
    await operator.call("config.accept", {
      expect: BigInt(options.expectCommits),
      author: options.author ?? "",
      held: inputsByCommit(held),
    }),
  );
  const document = {
    generation: inputs?.generation ?? 0n,
    configSequence: inputs?.configSequence ?? 0n,
    commit: toHex(inputs?.commitId ?? new Uint8Array()),
    regained,
    released,
    quarantined,
    confirmed: confirmedSequence === 0n ? null : confirmedSequence,
  };
  const { out } = session;
  const lines = [
    `accepted: generation ${document.generation}, head commit ${document.configSequence}`,
    ...(confirmedSequence === 0n ? [] : [`commit ${confirmedSequence} is now confirmed`]),
    ...(quarantined.length === 0 ? [] : [`still quarantined: ${formatIdList(quarantined)}`]),
    ...(released.length === 0 ? [] : [`no longer quarantined: ${released.join(", ")}`]),
  ];
  out.lines(out.json ? [] : lines);
  // Without a commit, no policy is rendered, so there is nothing to wait for.
  if (document.configSequence === 0n)
    return out.result(document, () => ["hosts keep their policies until the first commit"]);
  const watch = new GenerationWatch(operator, document.generation);
  const converged = await waitForWrite(session, options, watch, "the state is accepted", document);
  out.result({ ...document, converged }, () => convergedLines(converged));
}

/** Returns the agents' inputs with the highest registry revision for each commit. */
function inputsByCommit(held: readonly WorkloadStatus[]): Inputs[] {
  const ascending = held
    .flatMap(({ inputs, closingInputs }) => closingInputs ?? inputs ?? [])
    .sort((a, b) => Number(a.registryRevision - b.registryRevision));
  const byCommit = new Map(ascending.map((inputs) => [toHex(inputs.commitId), inputs]));
  return [...byCommit.values()].slice(-MAX_HELD_INPUTS);
}

function requireRegainedConfirmation(
  regained: readonly RegainedHost[],
  released: readonly string[],
  expected: number | undefined,
): void {
  const total = new Set([...released, ...regained.map(({ workload }) => workload)]).size;
  if (total === 0 || total === expected) return;
  const unknown = [
    ...(released.length === 0 ? [] : ["quarantines"]),
    ...(regained.length === 0 ? [] : ["revocations"]),
  ];
  const steps = [
    ...(released.length === 0 ? [] : ["`ringwall quarantine ID` to keep a quarantine"]),
    ...(regained.length === 0 ? [] : ["`ringwall agent revoke ID` for each host that was revoked"]),
  ];
  const message = `${unknown.join(" and ")} since the backup are unknown, and ${count(total, "host")} may regain access; nothing was accepted`;
  throw new OperatorError("refused", message, {
    lines: [
      ...released.map((workload) => `${workload} would be released from quarantine`),
      ...regained.map(({ workload, peers }) => `${workload} would reach ${formatIdList(peers)}`),
    ],
    hint: `run ${steps.join(", and ")}; to let all of these in, add --expect-regained ${total}`,
    data: { regained, released },
  });
}
