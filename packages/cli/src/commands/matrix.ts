import { type MatrixCell, Reachability } from "@ringwall/analysis";
import {
  type AlwaysAcceptPort,
  alwaysAcceptPorts,
  cellPorts,
  count,
  type MatrixQuery,
  type MatrixSide,
  type MatrixView,
  matrixView,
  readAlwaysAccept,
  readFleet,
  unknownPortsText,
} from "@ringwall/client";
import { Command } from "commander";
import { rangeJson } from "../output/connections.ts";
import { type CommandContext, type Session, withSession } from "../session.ts";
import { parseFilterOption, toFilterInput } from "./workload-filter.ts";

interface MatrixOptions {
  readonly by: string;
  readonly callers: string;
  readonly called: string;
}

/** `ringwall matrix`. */
export function matrixCommand(context: CommandContext): Command {
  return new Command("matrix")
    .summary("show allowed connections between groups of workloads")
    .description(
      "Shows, for each source and destination group, whether the rules allow all, some or " +
        'none of the workload pairs, and on which ports.\n"In part" means that only some of ' +
        "the addresses are allowed. Ports before a semicolon are allowed for most pairs; ports " +
        "after it are all those allowed for any pair. Always-accept ports are listed as open to " +
        "anyone.",
    )
    .option("--by <key>", "label to group by; `id` for single workloads", "role")
    .option("--callers <filter>", "only these sources, for example 'env=prod role=web|api'", "")
    .option("--called <filter>", "only these destinations", "")
    .action((options: MatrixOptions, command: Command) =>
      withSession(context, command, (session) => matrix(session, options)),
    );
}

async function matrix(session: Session, query: MatrixQuery): Promise<void> {
  for (const filter of [query.callers, query.called]) parseFilterOption(filter);
  const operator = await session.operator();
  const estate = await readFleet(operator);
  const report = await readAlwaysAccept(operator, estate.registry.workloads);
  const workloads = estate.workloads.map(({ workload }) => workload);
  const reach = new Reachability(estate.configuration, workloads);
  const view = matrixView(reach, estate.configuration, toFilterInput(estate), query);
  const idsOf = ({ members }: MatrixSide) => members.flatMap((at) => workloads[at]?.id ?? []);
  const enforced = (side: MatrixSide) =>
    side.members.filter((at) => reach.modes[at] === "enforced").length;
  const alwaysOpen = (side: MatrixSide) => alwaysAcceptPorts(report, idsOf(side));
  const called = new Set(view.columns.flatMap(idsOf));
  const unknown = report.unknown.filter((id) => called.has(id));
  const document = {
    by: query.by,
    callers: view.rows.map((side) => ({ ...sideJson(side), workloads: idsOf(side) })),
    called: view.columns.map((side) => ({
      ...sideJson(side),
      workloads: idsOf(side),
      enforced: enforced(side),
      alwaysAccept: alwaysOpen(side),
    })),
    cells: view.cells.map((row) => row.map(cellJson)),
    alwaysAcceptUnknown: unknown,
  };
  session.out.result(document, () => [
    ...formatMatrix(session, view, query.by, enforced, alwaysOpen),
    ...(unknown.length === 0 ? [] : [session.out.paint.yellow(unknownPortsText(unknown))]),
  ]);
}

function sideJson({ key, kind, groups, cidrs }: MatrixSide) {
  return { key, kind, groups, ...(kind === "addresses" ? { cidrs } : {}) };
}

function cellJson({ of, pairs, partly, ports }: MatrixCell) {
  return {
    of,
    pairs,
    partly,
    ports: ports.map(rangeJson),
  };
}

interface Line {
  readonly caller: string;
  readonly called: string;
  readonly pairs: string;
  readonly ports: string;
}

/** Lists only the cells that allow traffic, because a full matrix rarely fits a terminal. */
function formatMatrix(
  { out }: Session,
  { rows, columns, cells }: MatrixView,
  by: string,
  enforced: (side: MatrixSide) => number,
  alwaysOpen: (side: MatrixSide) => readonly AlwaysAcceptPort[],
): string[] {
  const { paint } = out;
  const lines = rows.flatMap((row, at) =>
    columns.flatMap((column, place): Line[] => {
      const cell = cells[at]?.[place];
      if (cell === undefined || cell.pairs === 0) return [];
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
  const fromAnyone = columns.flatMap((side) =>
    alwaysOpen(side).map(
      ({ target, workloads: { length } }): Line => ({
        caller: "(anyone)",
        called: formatGroupName(side, by),
        pairs: length === side.members.length ? "all" : `${length} of ${side.members.length}`,
        ports: `${target} (always-accept)`,
      }),
    ),
  );
  const open = columns.filter((side) => enforced(side) < side.members.length);
  return [
    ...out.table<Line>(
      [
        { title: "FROM", cell: ({ caller }) => paint.bold(caller) },
        { title: "TO", cell: ({ called }) => paint.bold(called) },
        { title: "PAIRS", cell: ({ pairs }) => pairs },
        { title: "PORTS", cell: ({ ports }) => ports, flexible: true },
      ],
      [...lines, ...fromAnyone],
    ),
    paint.dim(
      `${lines.length} of ${rows.length * columns.length} cells; no rule allows the others`,
    ),
    ...open.map((side) => {
      const { length } = side.members;
      const who = `${length - enforced(side)} of ${count(length, "workload")}`;
      return paint.yellow(
        `${formatGroupName(side, by)}: ${who} not enforced, so all traffic passes`,
      );
    }),
  ];
}

function formatGroupName({ key, kind, groups }: MatrixSide, by: string): string {
  if (kind === "without") return `no ${by}`;
  return kind === "rest" ? `others (${groups})` : key;
}

function formatPairCount({ pairs, of, partly }: MatrixCell): string {
  if (pairs === of && partly === 0) return "all";
  return `${pairs} of ${of}${partly === 0 ? "" : ", in part"}`;
}
