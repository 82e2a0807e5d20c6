import { OperatorError } from "@ringwall/basics";
import {
  authorText,
  convergenceOf,
  count,
  countStates,
  hasReachedOnlineHosts,
  type NotEnforcing,
  type Operator,
  pendingCommitJson,
  readFleet,
  readHeadSummary,
  shortHex,
  stateName,
  timeText,
  unmatchedSelectors,
} from "@ringwall/client";
import {
  adviceForHold,
  type ClusterStatus,
  type Facts,
  findDownServices,
  findProblems,
  isCritical,
  NOT_ENFORCING_REASONS,
  type Problem,
  type ProblemName,
  sinkText,
  withoutEffectsOfHold,
} from "@ringwall/problems";
import type { ServiceStatusResponse } from "@ringwall/wire";
import { Command } from "commander";
import { describeHolder } from "../../connection/own-access.ts";
import { type AlertsJson, alertsJson } from "../../output/alerts.ts";
import { countedNoun } from "../../output/counted-noun.ts";
import { foldLine } from "../../output/fold-line.ts";
import { type FollowedRouteStatus, followedRouteStatus } from "../../output/followed-routes.ts";
import { type RouteStatus, routeStatus } from "../../output/route-status.ts";
import { serverNotes, serversJson } from "../../output/server-status.ts";
import { paintState } from "../../output/states.ts";
import {
  type FleetFacts,
  listedStates,
  MAX_FAULTY_CHECKED,
  MAX_OFFLINE_CHECKED,
  readFacts,
  surveyFacts,
} from "../../problems/read-facts.ts";
import { problemSentence } from "../../problems/service-problems.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { type Survey, survey } from "../../survey.ts";
import { checkStatus } from "./status/status-check.ts";
import {
  type CopiedHost,
  copiedHosts,
  type UnconfirmedPeers,
  unconfirmedPeers,
} from "./status/status-json.ts";
import { remedyLine, type StatusLine, statusLines } from "./status/status-lines.ts";

const TITLE_WIDTH = 15;

/** Other commands wait for the end of an outage. This one is asked whether there is one. */
const PATIENCE_MS = 2000;

/** Checking the selectors reads every workload and document, which would make `status` slow above this many. */
const MAX_MATCHED = 1_000;

/** The services without which `status` can read nothing but the others' answers. */
const READ_SERVICES: readonly string[] = ["version-keeper", "agent-gateway"];

/** `ringwall status`. */
export function statusCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Shows who you are, every service instance, the head of the configuration, whether it has converged, " +
        "the number of agents in each state, and each problem with its remedy.",
    )
    .option("--check", "exit with 6 if there is a critical problem; works with the monitor role")
    .action((options: { readonly check?: boolean }, command: Command) =>
      withSession(context, command, options.check === true ? checkStatus : status, {
        patienceMs: PATIENCE_MS,
      }),
    );
}

async function status(session: Session): Promise<void> {
  const found = await survey(session);
  const { services, unresponsive } = found;
  const faults = findProblems(surveyFacts(found)).filter(isCritical);
  const lines = faults.filter(({ type }) => type.topic === "servers").map(problemSentence);
  if (services.length === 0) {
    const isRunning = lines.length > 0 || unresponsive.length > 0;
    throw new OperatorError("transport", "no control plane service is responding", {
      lines: isRunning ? faults.map(problemSentence) : [],
      hint: isRunning
        ? "see `ringwall doctor`"
        : "start it (`ringwall dev`), or check --context and --prefix",
    });
  }
  const lacking = findDownServices(services).filter((name) => READ_SERVICES.includes(name));
  if (lacking.length > 0) {
    throw new OperatorError("transport", `no ${lacking.join(" and no ")} is responding`, {
      lines: faults.map(problemSentence),
      hint: "see `ringwall doctor`",
    });
  }
  await showStatus(session, found).catch((error: unknown) => {
    if (lines.length === 0 || !(error instanceof OperatorError) || error.code !== "transport")
      throw error;
    throw new OperatorError("transport", error.message, { lines, hint: "see `ringwall doctor`" });
  });
}

async function showStatus(session: Session, found: Survey): Promise<void> {
  const { out } = session;
  const { services } = found;
  const operator = await session.operator();
  const tree = await readHeadSummary(operator);
  const sequence = tree.head?.inputs?.configSequence ?? 0n;
  const [agents, convergence] = await Promise.all([countStates(operator), convergenceOf(operator)]);
  const facts = await readFacts(operator, found, tree, convergence, MAX_FAULTY_CHECKED);
  const { fleet, kubernetes, notEnforcing } = facts;
  const size = Object.values(agents).reduce((sum, each) => sum + each, tree.fileCount);
  // A held control plane may lack its configuration.
  const isReadable =
    tree.head !== undefined &&
    convergence.heldReason === "" &&
    !findDownServices(services).includes("registrar");
  const isTooLarge = size > MAX_MATCHED;
  const unmatched = isReadable && !isTooLarge ? await readUnmatched(operator) : undefined;
  const problems = withoutEffectsOfHold(findProblems({ ...facts, unmatched }));
  const having = (name: ProblemName) => problems.filter((problem) => problem.name === name);
  const frozen = having("old-agent").map(({ subject }) => subject);
  const unfiltered = having("unfiltered").map(({ subject, text }) => ({
    id: subject,
    cause: text,
  }));
  const offlineBehind = having("behind").map(({ subject }) => subject);
  const unchecked = convergence.offline === 0 ? 0 : (agents.OFFLINE ?? 0) - MAX_OFFLINE_CHECKED;
  const faulty = listedStates(convergence.heldReason).map((state) => agents[stateName(state)] ?? 0);
  const unlisted = faulty.reduce((sum, each) => sum + each, 0) - MAX_FAULTY_CHECKED;
  const alerts = alertsJson(services, tree.hasAlertSinks);
  const gatewayRoutes = followedRouteStatus(services);
  const document = {
    environment: tree.environment,
    services: services.map(serviceJson),
    ...serversJson(found),
    head:
      tree.head === undefined
        ? null
        : {
            sequence,
            id: shortHex(tree.head.inputs?.commitId ?? new Uint8Array()),
            author: tree.head.author,
            claimedAuthor: tree.head.claimedAuthor,
            message: tree.head.message,
            time: new Date(Number(tree.head.timeUnixMs)).toISOString(),
            files: tree.fileCount,
          },
    waiting: pendingCommitJson(tree.waiting),
    convergence:
      tree.head === undefined
        ? null
        : {
            rendered: convergence.rendered,
            converged: convergence.converged,
            agents: convergence.agents,
            acked: convergence.acked,
            offline: convergence.offline,
            heldReason: convergence.heldReason,
          },
    heldReason: convergence.heldReason,
    agents,
    copied: copiedHosts(facts),
    ...(offlineBehind.length === 0 ? {} : { offlineBehind }),
    ...(unchecked > 0 && { offlineUnchecked: unchecked }),
    ...(unlisted > 0 && { faultyUnchecked: unlisted }),
    ...(frozen.length === 0 ? {} : { frozen }),
    ...(unfiltered.length === 0 ? {} : { unfiltered }),
    ...(notEnforcing.length === 0 ? {} : { notEnforcing }),
    ...(fleet && routeStatus(fleet)),
    kept: fleet?.kept,
    ...(fleet?.quarantined.length && { quarantined: fleet.quarantined }),
    ...(unmatched?.length && { unmatched }),
    ...(kubernetes && { kubernetes }),
    ...(gatewayRoutes && { gatewayRoutes }),
    ...(alerts && { alerts }),
    ...unconfirmedPeers(facts),
  };
  const counted = `${countedNoun(convergence.hasGuests)}s`;
  const lines = notes(facts, document);
  if (isTooLarge)
    lines.push(["selectors", "not checked in a fleet this large; see `ringwall console`"]);
  out.result(document, () => formatStatus(session, found, document, problems, lines, counted));
}

/** `status` must also answer while the registry or a document cannot be read. */
async function readUnmatched(operator: Operator): Promise<Facts["unmatched"]> {
  try {
    const fleet = await readFleet(operator);
    return unmatchedSelectors(fleet.configuration, fleet);
  } catch (error) {
    if (!(error instanceof OperatorError)) throw error;
    return undefined;
  }
}

/** Returns the lines that are no problems: what is followed, the working sinks, and what is unknown. */
function notes(
  { services, notEnforcing, fleet }: FleetFacts,
  { kubernetes, gatewayRoutes, offlineUnchecked, faultyUnchecked }: StatusDocument,
): StatusLine[] {
  const lines: StatusLine[] = [];
  if (offlineUnchecked !== undefined) {
    const text = `${count(offlineUnchecked, "workload")} not checked; see \`ringwall get workloads\``;
    lines.push(["offline", text]);
  }
  if (faultyUnchecked !== undefined) {
    const text = `${count(faultyUnchecked, "workload")} with problems; see \`ringwall get workloads\``;
    lines.push(["not listed", text]);
  }
  if (notEnforcing.some(({ cause }) => cause === "example"))
    lines.push(["not enforcing", NOT_ENFORCING_REASONS.example]);
  if (kubernetes?.heldReason === "") {
    const noun = kubernetes.policies === 1 ? "policy" : "policies";
    lines.push(["kubernetes", `following ${kubernetes.policies} network ${noun}`]);
  }
  if (gatewayRoutes?.unavailable === "")
    lines.push(["gateway routes", `following ${count(gatewayRoutes.accepted, "route")}`]);
  for (const sink of services?.find(({ alerts }) => alerts)?.alerts?.sinks ?? [])
    if (sink.problem === "") lines.push(["alerts", `${sink.name}: ${sinkText(sink)}`]);
  if (fleet === undefined)
    lines.push(["modes", "unknown: the workloads or the configuration can't be read"]);
  return lines;
}

function serviceJson(service: ServiceStatusResponse) {
  return {
    service: service.service,
    instance: service.instance,
    ready: service.ready,
    reason: service.reason,
    environment: service.environment,
    slots: service.slots.length,
  };
}

interface StatusDocument extends UnconfirmedPeers, RouteStatus {
  readonly environment: string;
  readonly head: {
    readonly sequence: bigint;
    readonly author: string;
    readonly claimedAuthor: string;
    readonly message: string;
    readonly time: string;
    readonly files: number;
  } | null;
  readonly convergence: {
    readonly converged: boolean;
    readonly rendered: boolean;
    readonly agents: number;
    readonly acked: number;
    readonly offline: number;
    readonly heldReason: string;
  } | null;
  /** Empty unless the control plane is held. Unlike `convergence`, also set without a commit. */
  readonly heldReason: string;
  readonly agents: Readonly<Record<string, number>>;
  readonly copied: readonly CopiedHost[];
  /** Enforced hosts that are offline and may lack their latest policy. Absent if there are none. */
  readonly offlineBehind?: readonly string[];
  /** The number of offline workloads that `offlineBehind` does not cover. Absent if it covers all. */
  readonly offlineUnchecked?: number;
  /** The number of DEGRADED, HELD and UNKNOWN workloads that no list covers. Absent if there are none. */
  readonly faultyUnchecked?: number;
  /** Workloads whose agent does not support its policy. Absent if there are none. */
  readonly frozen?: readonly string[];
  /** Guests whose rules may not be in force. Absent if there are none. */
  readonly unfiltered?: readonly { readonly id: string; readonly cause: string }[];
  /** Agents that filter no packets. Absent if there are none. */
  readonly notEnforcing?: readonly NotEnforcing[];
  readonly kept: readonly { readonly id: string; readonly keptThough: string }[] | undefined;
  /** Absent without a KubernetesPolicies document. */
  readonly kubernetes?: ClusterStatus;
  /** Absent unless the registrar follows Gateway API routes. */
  readonly gatewayRoutes?: FollowedRouteStatus;
  /** Absent without an AlertSink document. */
  readonly alerts?: AlertsJson;
}

function formatStatus(
  session: Session,
  found: Survey,
  { environment, head, convergence, heldReason, agents }: StatusDocument,
  problems: readonly Problem[],
  notes: readonly StatusLine[],
  counted: string,
): string[] {
  const { out } = session;
  const { paint } = out;
  const table = out.table(
    [
      { title: "SERVICE", cell: (row: ServiceStatusResponse) => row.service },
      { title: "INSTANCE", cell: (row) => row.instance },
      { title: "READY", cell: (row) => (row.ready ? paint.green("yes") : paint.red("no")) },
      { title: "ENVIRONMENT", cell: (row) => row.environment },
      { title: "", cell: (row) => row.reason, flexible: true },
    ],
    found.services,
  );
  const titled = ([title, line]: StatusLine): string => title.padEnd(TITLE_WIDTH) + line;
  const held = problems.find(({ name }) => name === "held");
  const ofServers = problems.filter(({ type }) => type.topic === "servers");
  const others = problems.filter((problem) => problem !== held && problem.type.topic !== "servers");
  const aboutServers = serverNotes(found, problems).map((note): StatusLine => ["servers", note]);
  const holder = describeHolder(session);
  const lines = holder === undefined ? [] : [titled(["you", holder])];
  lines.push(...statusLines(ofServers, aboutServers, paint).map(titled));
  lines.push(
    head === null
      ? `configuration  ${heldReason === "" ? "no commit yet" : paint.red(`held: ${heldReason}`)}`
      : `configuration  commit ${head.sequence} in ${environment} by ${authorText(head)}, ` +
          `${timeText(head.time)}: ${head.message} (${count(head.files, "file")})`,
  );
  if (convergence !== null)
    lines.push(`convergence    ${convergenceText(session, convergence, counted)}`);
  // A faulty server may only seem to have lost the store.
  const hasNextSteps = head === null && !(held && adviceForHold(found.servers));
  if (held !== undefined && !hasNextSteps) lines.push(titled(remedyLine(held.remedy, paint)));
  const counts = Object.entries(agents).sort(([a], [b]) => (a < b ? -1 : 1));
  const text = counts.map(([state, total]) => `${total} ${paintState(state, paint)}`).join(", ");
  lines.push(`${counted.padEnd(TITLE_WIDTH)}${text || "none"}`);
  lines.push(...statusLines(others, notes, paint).map(titled));
  return [
    ...table,
    "",
    ...lines.flatMap((line) => foldLine(line, out.columns, line.startsWith(" ") ? 2 : TITLE_WIDTH)),
    ...(hasNextSteps ? ["", ...nextSteps(heldReason !== "", counts.length > 0)] : []),
  ];
}

/** Suggests next steps for a control plane that has no commit. */
function nextSteps(isHeld: boolean, hasAgents: boolean): string[] {
  if (isHeld) {
    return [
      "The store was lost; hosts keep their policy. Restore a backup, or start again:",
      "  ringwall accept-state --expect-commits 0",
      "  ringwall apply FOLDER",
    ];
  }
  return [
    "Next:",
    ...(hasAgents ? [] : ["  ringwall token create --id HOST    create a join token for a host"]),
    "  ringwall init FOLDER               write an example policy",
    "  ringwall apply FOLDER              commit your first policy",
  ];
}

function convergenceText(
  session: Session,
  state: NonNullable<StatusDocument["convergence"]>,
  counted: string,
): string {
  const { paint } = session.out;
  if (state.heldReason !== "") return paint.red(`held: ${state.heldReason}`);
  if (state.converged) return paint.green(`converged, ${state.acked} ${counted}`);
  if (!state.rendered) return paint.yellow("being rendered");
  const { acked, agents, offline } = state;
  const offlineNote = offline === 0 ? "" : `, ${offline} offline`;
  const text = `${acked} of ${agents} ${counted} have acknowledged${offlineNote}`;
  // Offline agents keep their last policy, so highlight only while online agents are pending.
  return hasReachedOnlineHosts(state) ? text : paint.yellow(text);
}
