import { readExpiries } from "@ringwall/bus/client";
import { listServices, OperatorError } from "@ringwall/client";
import { Command } from "commander";
import { connectOperator } from "../connection/bus-operator.ts";
import { findContext } from "../connection/context.ts";
import { withNatsUrl } from "../connection/open-tunnel.ts";
import { busChecks } from "../doctor/bus-checks.ts";
import { type Check, fail, type Verdict } from "../doctor/check.ts";
import { controlPlaneChecks } from "../doctor/control-plane-checks.ts";
import { expiryChecks } from "../doctor/expiry-checks.ts";
import { hostChecks } from "../doctor/host-checks.ts";
import { EXIT_CODES, ExitStatus, messageOf } from "../errors.ts";
import type { Out } from "../output/out.ts";
import { hangingLines } from "../output/table.ts";
import { type CommandContext, type Session, withSession } from "../session.ts";
import { cliVersion } from "./version.ts";

/** `ringwall doctor`. */
export function doctorCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Checks this host (Node, kernel, nft, permissions), NATS (version, limits, clock, " +
        "durability, streams, expiry of certificates and of your credentials) and the control " +
        "plane (services, versions, configuration, agents).\nExits with 6 if a check fails. Set " +
        "RINGWALL_NATS_MONITOR_URL to the server's monitoring endpoint.",
    )
    .option("--host", "check only this machine, not the control plane")
    .action((options: { host?: boolean }, command: Command) =>
      withSession(context, command, (session) => doctor(session, options.host === true)),
    );
}

async function doctor(session: Session, hostOnly: boolean): Promise<void> {
  const { out } = session;
  const checks = [...(await hostChecks(session.context.environment))];
  if (!hostOnly) {
    checks.push(...(await remoteChecks(session)));
    // Needs no login, so it also explains a connection that failed.
    const context = findContext(session.globals);
    const expiries = await withNatsUrl(context.url, (url) =>
      readExpiries({ ...context, url }, session.interrupted),
    ).catch(() => []);
    checks.push(...expiryChecks(expiries, Date.now()));
  }
  const count = (verdict: Verdict) => checks.filter((check) => check.verdict === verdict).length;
  const counts = { ok: count("ok"), warn: count("warn"), fail: count("fail") };
  out.result({ counts, checks }, () => [
    ...checks.flatMap((check) => lines(check, out)),
    "",
    `${counts.ok} passed, ${counts.warn} with warnings, ${counts.fail} failed`,
  ]);
  if (counts.fail > 0) throw new ExitStatus(EXIT_CODES.refused);
}

async function remoteChecks({ globals, out, interrupted, context }: Session): Promise<Check[]> {
  try {
    // Do not retry: an unreachable server is itself the diagnosis.
    await using operator = await connectOperator({ ...globals, retry: false }, out, interrupted);
    const services = await listServices(operator).catch(messageOf);
    const reports =
      typeof services === "string" ? [] : services.flatMap(({ store }) => store ?? []);
    const url = context.environment.RINGWALL_NATS_MONITOR_URL;
    return [
      ...(await busChecks(operator.bus, { url, reports })),
      ...(typeof services === "string"
        ? [fail("services", services, "run `ringwall status` for details")]
        : await controlPlaneChecks(operator, services, cliVersion(), globals.environment)),
    ];
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "usage") throw error;
    return [fail("NATS", error.message, error.details.hint ?? "start NATS")];
  }
}

const MARKS: Readonly<Record<Verdict, string>> = { ok: "✓", warn: "!", fail: "✗" };
const SUBJECT_WIDTH = 18;

function lines({ subject, verdict, found, todo }: Check, { paint, columns }: Out): string[] {
  const colour = { ok: paint.green, warn: paint.yellow, fail: paint.red }[verdict];
  const title = `${colour(MARKS[verdict])} ${subject.padEnd(SUBJECT_WIDTH)} `;
  const arrow = `  ${"".padEnd(SUBJECT_WIDTH)} ${paint.dim("→")} `;
  return [
    ...hangingLines(title, found, columns),
    ...(todo === "" ? [] : hangingLines(arrow, todo, columns)),
  ];
}
