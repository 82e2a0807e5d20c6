import { groupBy, OperatorError } from "@ringwall/basics";
import {
  authorText,
  convergenceOf,
  count,
  countStates,
  formatIdList,
  keptEnforcedLines,
  listNotEnforcing,
  listStatus,
  type NotEnforcing,
  type Operator,
  pendingCommitJson,
  pendingCommitText,
  readFleetSummary,
  readHeadSummary,
  shortHex,
  timeText,
} from "@ringwall/client";
import {
  AgentState,
  decodeReason,
  type ServiceStatusResponse,
  StatusReason,
  serverProblemLines,
} from "@ringwall/wire";
import { Command } from "commander";
import { type CopiedHost, copiedHosts, copiedLines } from "../copied-hosts.ts";
import { type AlertsJson, alertLines, alertsJson } from "../output/alerts.ts";
import {
  type ClusterStatus,
  clusterStatusLines,
  readClusterStatus,
} from "../output/cluster-policies.ts";
import { countedNoun } from "../output/counted-noun.ts";
import { foldLine } from "../output/fold-line.ts";
import {
  type FollowedRouteStatus,
  followedRouteLines,
  followedRouteStatus,
} from "../output/followed-routes.ts";
import { notEnforcingLines } from "../output/not-enforcing.ts";
import { type RouteStatus, routeStatus, routeStatusLines } from "../output/route-status.ts";
import { serverLines, serversJson } from "../output/server-status.ts";
import { paintState } from "../output/states.ts";
import {
  readUnconfirmedPeers,
  type UnconfirmedPeers,
  unconfirmedPeerLines,
} from "../output/unconfirmed-peers.ts";
import { serviceProblems } from "../service-problems.ts";
import { type CommandContext, type Session, withSession } from "../session.ts";
import { type Survey, survey } from "../survey.ts";
import { checkStatus } from "./status-check.ts";

const TITLE_WIDTH = 15;
const MAX_CAUSES = 5;

/** `ringwall status`. */
export function statusCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Shows every service instance, the head of the configuration, whether it has converged, and " +
        "the number of agents in each state.",
    )
    .option("--check", "only check the services and servers; exit with 6 if one is unhealthy")
    .action((options: { readonly check?: boolean }, command: Command) =>
      withSession(context, command, options.check === true ? checkStatus : status),
    );
}

async function status(session: Session): Promise<void> {
  const found = await survey(session);
  const { services, unresponsive, servers } = found;
  const lines = servers ? serverProblemLines(servers) : [];
  if (services.length === 0) {
    const isRunning = lines.length > 0 || unresponsive.length > 0;
    throw new OperatorError("transport", "no control plane service is responding", {
      lines: isRunning ? [...lines, ...serviceProblems(services, unresponsive)] : [],
      hint: isRunning
        ? "see `ringwall doctor`"
        : "start it (`ringwall dev`), or check --context and --prefix",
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
  const [agents, { kept, kubernetes, routes }, convergence, degraded, notEnforcing, unconfirmed] =
    await Promise.all([
      countStates(operator),
      fleetStatus(operator, services, sequence),
      convergenceOf(operator),
      listDegraded(operator),
      listNotEnforcing(operator),
      readUnconfirmedPeers(operator, services),
    ]);
  const { copied, frozen, unfiltered } = degraded;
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
    copied,
    ...(frozen.length === 0 ? {} : { frozen }),
    ...(unfiltered.length === 0 ? {} : { unfiltered }),
    ...(notEnforcing.length === 0 ? {} : { notEnforcing }),
    ...routes,
    kept,
    ...(kubernetes && { kubernetes }),
    ...(gatewayRoutes && { gatewayRoutes }),
    ...(alerts && { alerts }),
    ...unconfirmed,
  };
  const waits = pendingCommitText(tree.waiting);
  const counted = `${countedNoun(convergence.hasGuests)}s`;
  out.result(document, () => formatStatus(session, found, document, waits, counted));
}

/**
 * Returns the hosts that stay enforced although the inventory gives them a weaker mode, and the state
 * of the Kubernetes policies and of routes. All are undefined if the registry or the tree cannot be read.
 */
async function fleetStatus(
  operator: Operator,
  services: readonly ServiceStatusResponse[],
  sequence: bigint,
) {
  try {
    const fleet = await readFleetSummary(operator, services, sequence);
    return {
      kept: fleet.kept,
      kubernetes: await readClusterStatus(operator, fleet),
      routes: routeStatus(fleet),
    };
  } catch (error) {
    if (error instanceof OperatorError)
      return { kept: undefined, kubernetes: undefined, routes: undefined };
    throw error;
  }
}

/** Returns the copied hosts, those whose agent is too old, and the guests that may be unfiltered. */
async function listDegraded(operator: Operator) {
  const degraded = await listStatus(operator, [], [AgentState.DEGRADED]);
  const having = (reason: StatusReason) =>
    degraded.filter((status) => decodeReason(status).reason === reason);
  return {
    copied: copiedHosts(degraded),
    frozen: having(StatusReason.AGENT_TOO_OLD).map(({ workload }) => workload),
    unfiltered: having(StatusReason.NOT_ENFORCED).map((status) => ({
      id: status.workload,
      cause: decodeReason(status).cause,
    })),
  };
}

/** Returns one line for each of the first few causes. */
function unfilteredLines(guests: StatusDocument["unfiltered"] = []): string[] {
  const groups = [...groupBy(guests, ({ cause }) => cause)];
  const ids = (group: typeof guests) => formatIdList(group.map(({ id }) => id));
  const rest = groups.splice(MAX_CAUSES).flatMap(([, group]) => group);
  return [
    ...groups.map(([cause, group]) => `${ids(group)}: ${cause}`),
    ...(rest.length > 0 ? [`${ids(rest)}: see \`ringwall get workloads\``] : []),
  ];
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
  /** Workloads whose agent is too old for its policy. Absent if there are none. */
  readonly frozen?: readonly string[];
  /** Guests whose rules may not be in force. Absent if there are none. */
  readonly unfiltered?: readonly { readonly id: string; readonly cause: string }[];
  /** Agents that filter no packets. Absent if there are none. */
  readonly notEnforcing?: readonly NotEnforcing[];
  readonly kept: readonly { readonly id: string; readonly keptThough: string }[] | undefined;
  /** Absent without a KubernetesPolicies document. */
  readonly kubernetes?: ClusterStatus;
  /** Absent unless the registrar follows TCPRoutes and UDPRoutes. */
  readonly gatewayRoutes?: FollowedRouteStatus;
  /** Absent without an AlertSink document. */
  readonly alerts?: AlertsJson;
}

function formatStatus(
  session: Session,
  found: Survey,
  {
    environment,
    head,
    convergence,
    heldReason,
    agents,
    copied,
    frozen,
    unfiltered,
    notEnforcing = [],
    kept,
    kubernetes,
    gatewayRoutes,
    alerts,
    ...rest
  }: StatusDocument,
  waits: string,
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
      { title: "SLOTS", cell: (row) => `${row.slots.length}`, align: "right" },
      { title: "", cell: (row) => row.reason, flexible: true },
    ],
    found.services,
  );
  const lines = serverLines(out, found).map((line) => "servers".padEnd(TITLE_WIDTH) + line);
  lines.push(
    head === null
      ? `configuration  ${heldReason === "" ? "no commit yet" : paint.red(`held: ${heldReason}`)}`
      : `configuration  commit ${head.sequence} in ${environment} by ${authorText(head)}, ` +
          `${timeText(head.time)}: ${head.message} (${count(head.files, "file")})`,
  );
  if (waits !== "") lines.push(`confirmation   ${paint.yellow(waits)}`);
  if (convergence !== null)
    lines.push(`convergence    ${convergenceText(session, convergence, counted)}`);
  const counts = Object.entries(agents).sort(([a], [b]) => (a < b ? -1 : 1));
  const text = counts.map(([state, total]) => `${total} ${paintState(state, paint)}`).join(", ");
  lines.push(`${counted.padEnd(TITLE_WIDTH)}${text || "none"}`);
  lines.push(...notEnforcingLines(notEnforcing, paint, "not enforcing".padEnd(TITLE_WIDTH)));
  lines.push(...copiedLines(copied).map((line) => `copied         ${paint.red(line)}`));
  lines.push(...unfilteredLines(unfiltered).map((line) => `unfiltered     ${paint.red(line)}`));
  if (frozen !== undefined) {
    lines.push(
      `frozen         ${paint.red("agent too old, gets no updates until you upgrade it:")}`,
      `               ${formatIdList(frozen)}`,
    );
  }
  for (const [at, line] of (kubernetes ? clusterStatusLines(out, kubernetes) : []).entries()) {
    lines.push(`${at === 0 ? "kubernetes" : "          "}     ${line}`);
  }
  for (const [at, line] of (gatewayRoutes
    ? followedRouteLines(gatewayRoutes, paint)
    : []
  ).entries())
    lines.push((at === 0 ? "gateway routes" : "").padEnd(TITLE_WIDTH) + line);
  lines.push(...unconfirmedPeerLines(out, rest));
  for (const [title, line] of routeStatusLines(rest, paint))
    lines.push(title.padEnd(TITLE_WIDTH) + line);
  for (const [at, line] of (alerts ? alertLines(out, alerts) : []).entries()) {
    lines.push(`${at === 0 ? "alerts" : "      "}         ${line}`);
  }
  const modes =
    kept === undefined
      ? ["unknown: the workloads or the configuration can't be read"]
      : keptEnforcedLines(kept);
  lines.push(...modes.map((line) => `modes          ${line}`));
  return [
    ...table,
    "",
    ...lines.flatMap((line) => foldLine(line, out.columns, line.startsWith(" ") ? 0 : TITLE_WIDTH)),
    ...(head === null ? ["", ...nextSteps(heldReason !== "", counts.length > 0)] : []),
  ];
}

/** Suggests next steps for a control plane that has no commit. */
function nextSteps(isHeld: boolean, hasAgents: boolean): string[] {
  if (isHeld) {
    return [
      "The store was lost; hosts keep their policy. Restore a backup, or start again:",
      "  ringwall accept-state --expect-commits 0",
      "  ringwall apply -f FOLDER",
    ];
  }
  return [
    "Next:",
    ...(hasAgents ? [] : ["  ringwall token create --id HOST    create a join token for a host"]),
    "  ringwall init FOLDER               write an example policy",
    "  ringwall apply -f FOLDER           commit your first policy",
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
  return acked + offline === agents ? text : paint.yellow(text);
}
