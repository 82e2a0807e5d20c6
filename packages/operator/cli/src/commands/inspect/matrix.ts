import {
  type AlwaysAcceptPort,
  agentFacts,
  alwaysAcceptPorts,
  BY_SERVICE,
  cellPorts,
  count,
  exemptText,
  type FallbackPort,
  fallbackPorts,
  filterableFleet,
  groupingLabel,
  groupingSteps,
  hasOutboundRules,
  listStatus,
  type MatrixCell,
  type MatrixQuery,
  type MatrixSide,
  type MatrixView,
  matrixView,
  needsStatus,
  OWN_HOST_TEXT,
  openFallbacksOf,
  parseFilter,
  partWordNotes,
  reachabilityOf,
  readFleet,
  readFleetModel,
  serviceOfGroup,
  unlessDenied,
} from "@ringwall/client";
import { Command, InvalidArgumentError } from "commander";
import { FILTER_HELP } from "../../help/filter-help.ts";
import { warnIfClusterHeld } from "../../output/cluster-policies.ts";
import { rangeJson } from "../../output/connections.ts";
import { notEnforcingLines } from "../../output/not-enforcing.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";

interface MatrixOptions {
  readonly groupBy: string;
  readonly callers: string;
  readonly called: string;
}

/** `ringwall matrix`. */
export function matrixCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Shows, for each source and destination group, whether the rules allow all, some or " +
        'none of the workload pairs, and on which ports.\n"In part" means that only some of ' +
        "the addresses are allowed. Ports are open for every allowed pair, except those marked " +
        '"for some". Always-accept ports are listed as open to ' +
        "anyone. With outbound rules, both ends must allow a connection, and addresses outside " +
        `the fleet and domain names are listed as destinations too.\n` +
        `Containers are grouped by service with --group-by ${BY_SERVICE}. A label key before or after ` +
        `those two groups the other workloads; the first that applies decides.\n${FILTER_HELP}`,
    )
    .option("--group-by <key>", "label to group by; `id` for single workloads", readKey, "role")
    .option("--callers <filter>", "only these sources, for example 'env=prod role=web|api'", "")
    .option("--called <filter>", "only these destinations", "")
    .action(({ groupBy, callers, called }: MatrixOptions, command: Command) =>
      withSession(context, command, (session) => matrix(session, { by: groupBy, callers, called })),
    );
}

function readKey(text: string): string {
  const labels = groupingSteps(text).filter((step) => step !== BY_SERVICE);
  if (labels.some((key) => key.includes(",")))
    throw new InvalidArgumentError("The matrix groups by one label key.");
  return text;
}

async function matrix(session: Session, query: MatrixQuery): Promise<void> {
  const filters = [query.callers, query.called].map((text) => parseFilter(text, []));
  const operator = await session.operator();
  const estate = await readFleet(operator);
  warnIfClusterHeld(session.out, estate.configuration);
  const model = await readFleetModel(operator, estate.registry.workloads);
  const workloads = estate.workloads.map(({ workload }) => workload);
  const reach = reachabilityOf(estate, model);
  // The model tolerates missing statuses, but a filter on them would then match nothing.
  const statuses = filters.some(needsStatus) ? await listStatus(operator) : [];
  const fleet = filterableFleet(estate, statuses);
  const view = matrixView(reach, estate.configuration, fleet, query);
  const notes = [query.callers, query.called].flatMap((text) => partWordNotes(text, fleet));
  for (const note of new Set(notes)) session.out.note(note);
  const idsOf = ({ members }: MatrixSide) => members.flatMap((at) => workloads[at]?.id ?? []);
  const enforced = (side: MatrixSide) =>
    side.members.filter(
      (at) => reach.modes[at] === "enforced" && !model.isUnfiltered(workloads[at]?.id ?? ""),
    ).length;
  const alwaysOpen = (side: MatrixSide) => alwaysAcceptPorts(model.alwaysAccept, idsOf(side));
  const hasOutbound = hasOutboundRules(estate.configuration);
  const alwaysSent = (side: MatrixSide) =>
    hasOutbound ? alwaysAcceptPorts(model.alwaysSend, idsOf(side)) : [];
  const fallback = (side: MatrixSide) =>
    fallbackPorts(openFallbacksOf(estate.configuration)(model), idsOf(side));
  const fallbackSent = (side: MatrixSide) =>
    hasOutbound ? alwaysAcceptPorts(model.fallbackSend, idsOf(side)) : [];
  const facts = agentFacts(
    estate.configuration,
    model,
    view.rows.flatMap(idsOf),
    view.columns.flatMap(idsOf),
  );
  const { unknown, unknownText, hosts, caveats, notEnforcing } = facts;
  const document = {
    by: query.by,
    callers: view.rows.map((side) => ({
      ...sideJson(side),
      workloads: idsOf(side),
      ...(hasOutbound && {
        enforced: enforced(side),
        alwaysSend: alwaysSent(side),
        fallbackSend: fallbackSent(side),
      }),
    })),
    called: view.columns.map((side) => ({
      ...sideJson(side),
      workloads: idsOf(side),
      enforced: enforced(side),
      alwaysAccept: alwaysOpen(side),
      fallback: fallback(side),
    })),
    cells: view.cells.map((row) => row.map(cellJson)),
    ...(view.outbound && {
      outbound: {
        destinations: view.outbound.columns.map(sideJson),
        cells: view.outbound.cells.map((row) => row.map(cellJson)),
      },
    }),
    ...(view.domains && {
      domains: { ...view.domains, cells: view.domains.cells.map((row) => row.map(cellJson)) },
    }),
    alwaysAcceptUnknown: unknown,
    ...(hosts.length > 0 && { hosts: Object.fromEntries(hosts) }),
    ...(caveats && { guestCaveats: caveats }),
    ...(notEnforcing.length > 0 && { notEnforcing }),
  };
  session.out.result(document, () => [
    ...formatMatrix(session, view, query.by, {
      enforced,
      alwaysOpen,
      alwaysSent,
      fallback,
      fallbackSent,
      hasOutbound,
    }),
    ...notEnforcingLines(notEnforcing, session.out.paint),
    ...facts.caveatLines.map((line) => session.out.paint.yellow(line)),
    ...(hosts.length === 0 ? [] : [session.out.paint.yellow(OWN_HOST_TEXT)]),
    ...(unknownText === undefined ? [] : [session.out.paint.yellow(unknownText)]),
  ]);
}

function sideJson({ key, kind, groups, cidrs }: MatrixSide) {
  return { key, kind, groups, ...(kind === "addresses" ? { cidrs } : {}) };
}

function cellJson({ of, pairs, partly, ports, later }: MatrixCell): object {
  return {
    of,
    pairs,
    partly,
    ports: ports.map(rangeJson),
    ...(later && { later: { from: later.from, isExact: later.isExact, ...cellJson(later) } }),
  };
}

interface Line {
  readonly caller: string;
  readonly called: string;
  readonly pairs: string;
  readonly ports: string;
}

/** What the rules alone do not show about a group of workloads. */
interface HostFacts {
  readonly enforced: (side: MatrixSide) => number;
  readonly alwaysOpen: (side: MatrixSide) => readonly AlwaysAcceptPort[];
  readonly alwaysSent: (side: MatrixSide) => readonly AlwaysAcceptPort[];
  readonly fallback: (side: MatrixSide) => readonly FallbackPort[];
  readonly fallbackSent: (side: MatrixSide) => readonly AlwaysAcceptPort[];
  readonly hasOutbound: boolean;
}

/** Lists only the cells that allow traffic, because a full matrix rarely fits a terminal. */
function formatMatrix(
  { out }: Session,
  view: MatrixView,
  by: string,
  { enforced, alwaysOpen, alwaysSent, fallback, fallbackSent, hasOutbound }: HostFacts,
): string[] {
  const { rows, columns, cells } = view;
  const { paint } = out;
  const lines = rows.flatMap((row, at) =>
    columns.flatMap((column, place): Line[] => {
      const cell = cells[at]?.[place];
      if (cell === undefined || isClosed(cell)) return [];
      return [
        {
          caller: formatGroupName(row, by),
          called: formatGroupName(column, by),
          pairs: formatPairCount(cell),
          ports: cellPorts(cell),
        },
      ];
    }),
  );
  const fromAnyone = columns.flatMap((side) => {
    const line = (
      caller: string | undefined,
      { length }: readonly string[],
      ports: string,
    ): Line => ({
      caller: caller ?? "(anyone)",
      called: formatGroupName(side, by),
      pairs: length === side.members.length ? "all" : `${length} of ${side.members.length}`,
      ports,
    });
    return [
      ...alwaysOpen(side).map(({ target, peer, workloads }) =>
        line(peer, workloads, `${target} (always-accept)`),
      ),
      ...fallback(side).map((port) =>
        line(undefined, port.workloads, `${port.target} (fallback${unlessDenied(port)})`),
      ),
    ];
  });
  const [sent = [], byFallback = []] = [alwaysSent, fallbackSent].map((portsOf) => [
    ...new Set(rows.flatMap(portsOf).map((port) => exemptText(port, "to"))),
  ]);
  const isOpen = (side: MatrixSide) => enforced(side) < side.members.length;
  const open = columns.filter(isOpen);
  const unfiltered = rows.filter(
    (row) => hasOutbound && isOpen(row) && !open.some(({ key }) => key === row.key),
  );
  return [
    ...out.table<Line>(
      [
        { title: "FROM", cell: ({ caller }) => paint.bold(caller) },
        { title: "TO", cell: ({ called }) => paint.bold(called) },
        { title: "PAIRS", cell: ({ pairs }) => pairs },
        { title: "PORTS", cell: ({ ports }) => ports, flexible: true },
      ],
      [...lines, ...outboundLines(view, by), ...domainLines(view, by), ...fromAnyone],
    ),
    paint.dim(
      `${lines.length} of ${rows.length * columns.length} cells; ${hasOutbound ? "the rules deny" : "no rule allows"} the others`,
    ),
    ...(view.domains?.omitted
      ? [
          paint.yellow(
            `${count(view.domains.omitted, "more domain name")} not shown; choose fewer sources with --callers`,
          ),
        ]
      : []),
    ...(sent.length === 0
      ? []
      : [paint.yellow(`outbound rules do not filter ${sent.join(", ")} (always-send)`)]),
    ...(byFallback.length === 0
      ? []
      : [paint.yellow(`only admin rules filter outbound ${byFallback.join(", ")} (fallback)`)]),
    ...[...open, ...unfiltered].map((side) => {
      const { length } = side.members;
      const who = `${length - enforced(side)} of ${count(length, "workload")}`;
      const effect = hasOutbound ? "their agents block no traffic" : "all traffic passes";
      return paint.yellow(`${formatGroupName(side, by)}: ${who} not enforced, so ${effect}`);
    }),
  ];
}

/** Lists the allowed cells for destinations outside the fleet. */
function outboundLines({ rows, outbound }: MatrixView, by: string): Line[] {
  return rows.flatMap((row, at) => {
    const cells = outbound?.cells[at] ?? [];
    // The first column holds every outside address, so the others add nothing if it is uniform.
    const [all] = cells;
    const isUniform = all?.ports.every(({ partly }) => partly === 0) === true && !all.later;
    return cells.slice(0, isUniform ? 1 : undefined).flatMap((cell, place) => {
      const called = outbound?.columns[place]?.key ?? "";
      const line = { caller: formatGroupName(row, by), called, pairs: formatPairCount(cell) };
      return isClosed(cell) ? [] : [{ ...line, ports: cellPorts(cell) }];
    });
  });
}

/** Lists the allowed cells for the names in each group's own rules. */
function domainLines({ rows, domains }: MatrixView, by: string): Line[] {
  return rows.flatMap((row, at) =>
    (domains?.cells[at] ?? []).flatMap((cell, place) => {
      const called = domains?.names[place] ?? "";
      if (isClosed(cell) || !domains?.namedBy[at]?.includes(called)) return [];
      return [
        {
          caller: formatGroupName(row, by),
          called,
          pairs: formatPairCount(cell),
          ports: cellPorts(cell),
        },
      ];
    }),
  );
}

/** True if the rules allow nothing, now or after a deadline. */
function isClosed({ pairs, later }: MatrixCell): boolean {
  return pairs === 0 && later === undefined;
}

function formatGroupName({ key, kind, groups }: MatrixSide, by: string): string {
  if (kind === "without") return `no ${groupingLabel(by)}`;
  return kind === "rest" ? `others (${groups})` : (serviceOfGroup(key) ?? key);
}

function formatPairCount({ pairs, of, partly }: MatrixCell): string {
  if (pairs === of && partly === 0) return "all";
  return `${pairs} of ${of}${partly === 0 ? "" : ", in part"}`;
}
