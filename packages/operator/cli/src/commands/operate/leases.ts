import { count, unwrapResponse } from "@ringwall/client";
import { presenceName } from "@ringwall/policy";
import { Command } from "commander";
import { type CommandContext, type Session, withSession } from "../../session.ts";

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
  leases
    .command("lift")
    .summary("resume expiry of workloads whose heartbeats stopped")
    .description(
      "Confirms that the workloads with frozen expiries are gone: they expire now and are no " +
        "longer peers. A workload that sends a heartbeat again is restored immediately.",
    )
    .requiredOption("--reason <text>", "reason, recorded in the registrar's log")
    .action((options: { reason: string }, command: Command) =>
      withSession(context, command, (session) => lift(session, options.reason)),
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

async function lift(session: Session, reason: string): Promise<void> {
  const operator = await session.operator();
  const { lifted } = unwrapResponse(
    "lease.lift",
    await operator.call("lease.lift", {
      reason,
    }),
  );
  session.out.result({ lifted }, () => [
    `${count(lifted, "workload")} ${lifted === 1 ? "expires" : "expire"}`,
  ]);
}
