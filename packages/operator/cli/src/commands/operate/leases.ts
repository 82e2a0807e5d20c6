import { count, ExpiryWatch, unwrapResponse } from "@ringwall/client";
import { presenceName } from "@ringwall/policy";
import { Command } from "commander";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { addWaitOptions, type WaitOptions } from "../shared/options.ts";
import { convergedLines, waitForWrite } from "../shared/wait-for-change.ts";

interface LiftOptions extends WaitOptions {
  readonly reason: string;
}

/** `ringwall leases show|lift`. */
export function leasesCommand(context: CommandContext): Command {
  const leases = new Command().description(
    "Manages workload leases. Expiry is frozen when too many heartbeats stop at once.",
  );
  leases
    .command("show")
    .summary("count workload leases and show whose expiry is paused")
    .description("Counts workloads by lease, and shows which expiries are frozen.")
    .action((_options: unknown, command: Command) => withSession(context, command, show));
  const lifting = leases
    .command("lift")
    .summary("resume expiry of workloads whose heartbeats stopped")
    .description(
      "Confirms that the workloads with frozen expiries are gone: they expire now and are no " +
        "longer peers. A workload that sends a heartbeat again is restored immediately.",
    )
    .requiredOption("--reason <text>", "reason, recorded in the registrar's log");
  addWaitOptions(lifting).action((options: LiftOptions, command: Command) =>
    withSession(context, command, (session) => lift(session, options)),
  );
  return leases;
}

async function show(session: Session): Promise<void> {
  const operator = await session.operator();
  const answer = unwrapResponse("lease.get", await operator.call("lease.get", {}));
  const { leased, stale, expired } = answer;
  const frozen = answer.frozen.map((freeze) => ({
    stage: presenceName(freeze.stage),
    since: new Date(Number(freeze.sinceUnixMs)).toISOString(),
    held: freeze.held,
    workloads: freeze.workloads,
  }));
  const { out } = session;
  out.result({ leased, stale, expired, frozen }, () => [
    `${count(leased, "workload")} ${leased === 1 ? "sends" : "send"} heartbeats, ${stale} ${stale === 1 ? "is" : "are"} stale, ${expired} ${expired === 1 ? "has" : "have"} expired`,
    ...frozen.flatMap(({ stage, since, held, workloads }) => [
      out.paint.red(`${held} would be ${stage}, held back since ${since}:`),
      `  ${workloads.join(" ")}${held > workloads.length ? " …" : ""}`,
    ]),
  ]);
}

async function lift(session: Session, options: LiftOptions): Promise<void> {
  const { out } = session;
  const operator = await session.operator();
  const { lifted, workloads } = unwrapResponse(
    "lease.lift",
    await operator.call("lease.lift", { reason: options.reason }),
  );
  const headline = `${count(lifted, "workload")} ${lifted === 1 ? "expires" : "expire"}`;
  out.lines(out.json ? [] : [headline]);
  const watch = new ExpiryWatch(operator, workloads);
  const converged = await waitForWrite(session, options, watch, "the freeze is lifted", { lifted });
  out.result({ lifted, converged }, () => convergedLines(converged));
}
