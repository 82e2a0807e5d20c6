import { failure, messageOf, OperatorError, success } from "@ringwall/basics";
import { isClustered } from "@ringwall/bus/client";
import { latestServerReport } from "@ringwall/client";
import { hasAgent, hostChecks, mayChangeFirewall } from "@ringwall/host-setup";
import { type Check, fail, forOneHost, type Verdict } from "@ringwall/host-setup/check";
import { accountOf } from "@ringwall/keys";
import { findProblems, withoutEffectsOfHold } from "@ringwall/problems";
import { Command } from "commander";
import { connectOperator } from "../../connection/bus-operator.ts";
import { parseClusterUrl } from "../../connection/cluster-url.ts";
import { findContext } from "../../connection/context.ts";
import { surveyServices } from "../../connection/survey-services.ts";
import { busChecks } from "../../doctor/bus-checks.ts";
import { type ControlPlaneReport, inspectControlPlane } from "../../doctor/control-plane-checks.ts";
import { expiryChecks } from "../../doctor/expiry-checks.ts";
import {
  kubernetesChecks,
  type RemoteResult,
  withHostingCluster,
} from "../../doctor/kubernetes-checks.ts";
import { nodeCheck } from "../../doctor/node-check.ts";
import { problemChecks, withProblems } from "../../doctor/problem-checks.ts";
import { revocationChecks } from "../../doctor/revocation-check.ts";
import { serverChecks } from "../../doctor/server-checks.ts";
import { EXIT_CODES, ExitStatus } from "../../errors.ts";
import { foldLine } from "../../output/fold-line.ts";
import type { Out } from "../../output/out.ts";
import { readContextExpiries } from "../../problems/read-expiries.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { inspectIfAllowed } from "../../survey.ts";
import { cliVersion } from "../other/version.ts";

/** `ringwall doctor`. */
export function doctorCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Checks this host (Node, kernel, nft, permissions), NATS (version, limits, clock, " +
        "durability, streams, each server and the quorum, expiry of certificates and of your credentials) and the control " +
        "plane (services, versions, configuration, agents). If that runs in Kubernetes, it also " +
        "checks admission webhooks and access to NATS. In that case, or without CAP_NET_ADMIN, it skips this host unless it has an agent." +
        "\nExits with 6 if a check fails, as it does for every critical problem. Unless the services have it, set " +
        "RINGWALL_NATS_MONITOR_URL to the server's monitoring endpoint.",
    )
    .option("--host", "check only this machine, not the control plane")
    .action((options: { host?: boolean }, command: Command) =>
      withSession(context, command, (session) => doctor(session, options.host === true)),
    );
}

async function doctor(session: Session, hostOnly: boolean): Promise<void> {
  const { out } = session;
  const { environment } = session.context;
  const remote = hostOnly ? undefined : await remoteChecks(session);
  // Nothing depends on the kernel of a cluster's admin, or of a user who could run no agent.
  const isRemote = remote?.cluster !== undefined || !mayChangeFirewall();
  const isWorkstation = !hostOnly && isRemote && !hasAgent(environment);
  const ofHost = isWorkstation ? [] : await hostChecks(environment, fileBackendChecks);
  const { checks: ofFleet = [], hasOneHost = false } = remote ?? {};
  const checks = [
    nodeCheck(process.versions.node),
    // A machine without an agent may be about to join as the second host.
    ...(hasOneHost && hasAgent(environment) ? ofHost.map(forOneHost) : ofHost),
    ...(hasOneHost ? ofFleet.map(forOneHost) : ofFleet),
    ...(remote?.cluster ? await kubernetesChecks(remote.cluster) : []),
  ];
  // This also explains a connection that failed.
  if (!hostOnly) checks.push(...expiryChecks(await readContextExpiries(session), Date.now()));
  const count = (verdict: Verdict) => checks.filter((check) => check.verdict === verdict).length;
  const counts = { ok: count("ok"), warn: count("warn"), fail: count("fail") };
  out.result(
    { counts, checks: checks.map(({ brief: _, isBetweenHosts: __, ...check }) => check) },
    () => [
      ...checks.flatMap((check) => lines(check, out)),
      "",
      `${counts.ok} passed, ${counts.warn} with warnings, ${counts.fail} failed`,
    ],
  );
  if (counts.fail > 0) throw new ExitStatus(EXIT_CODES.refused);
}

function fileBackendChecks(isEnforced: boolean): Check[] {
  return problemChecks({ fileBackends: [{ id: "this host", isEnforced }] });
}

async function remoteChecks({
  globals,
  out,
  interrupted,
  context,
}: Session): Promise<RemoteResult & Pick<ControlPlaneReport, "hasOneHost">> {
  const address = parseClusterUrl(findContext(globals).url);
  try {
    // Do not retry: an unreachable server is itself the diagnosis.
    await using operator = await connectOperator({ ...globals, retry: false }, out, interrupted);
    const { bus } = operator;
    const hasCluster = isClustered(bus.nc);
    const inspection = await inspectIfAllowed(bus, interrupted);
    const asked = await surveyServices(operator, bus).then(success, (error: unknown) =>
      failure(messageOf(error)),
    );
    const { services = [], unresponsive = [], hungInstances = [] } = asked.ok ? asked.value : {};
    const servers = inspection?.report ?? latestServerReport(services);
    const survey = { services, unresponsive, hungInstances, servers, isClustered: hasCluster };
    const reports = services.flatMap(({ store }) => store ?? []);
    const url = context.environment.RINGWALL_NATS_MONITOR_URL;
    const expected = { version: cliVersion(), environment: globals.environment };
    const ofNats = [
      ...(await busChecks(bus, { url, reports }, address !== undefined, inspection)),
      ...serverChecks(survey),
      ...(await revocationChecks(bus, accountOf(findContext(globals).keys()), globals.context)),
    ];
    const {
      checks,
      facts,
      hasOneHost = false,
    }: ControlPlaneReport = asked.ok
      ? await inspectControlPlane(operator, survey, expected)
      : {
          checks: [fail("services", asked.reason, "run `ringwall status` for details")],
          facts: {},
        };
    // The checks of NATS have the servers' problems, and an admin's more precise measure of the store.
    const hasRoom = ofNats.every(
      ({ subject, verdict }) => subject !== "room" || verdict !== "fail",
    );
    const problems = withoutEffectsOfHold(findProblems(facts)).filter(
      ({ name, type }) => type.topic !== "servers" && (hasRoom || name !== "store-full"),
    );
    const all = withProblems([...ofNats, ...checks], problems);
    return { ...(await withHostingCluster(all, operator, address)), hasOneHost };
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "usage") throw error;
    const checks = [fail("NATS", error.message, error.details.hint ?? "start NATS")];
    return { checks, cluster: address };
  }
}

const MARKS: Readonly<Record<Verdict, string>> = { ok: "✓", warn: "!", fail: "✗" };
const SUBJECT_WIDTH = 18;

function lines(
  { subject, verdict, found, brief = found, todo }: Check,
  { paint, columns }: Out,
): string[] {
  const colour = { ok: paint.green, warn: paint.yellow, fail: paint.red }[verdict];
  const title = `${colour(MARKS[verdict])} ${subject.padEnd(SUBJECT_WIDTH)} `;
  const arrow = `  ${"".padEnd(SUBJECT_WIDTH)} ${paint.dim("→")} `;
  return [
    ...foldLine(title + brief, columns, SUBJECT_WIDTH + 3),
    ...(todo === "" ? [] : foldLine(arrow + todo, columns, 2)),
  ];
}
