import { OperatorError } from "@ringwall/basics";
import {
  agentFacts,
  allowingRules,
  BY_ID,
  BY_SERVICE,
  cellPorts,
  count,
  exemptText,
  filterWorkloads,
  groupingKeys,
  groupingLabel,
  labelsForRules,
  type MatrixCell,
  type MatrixQuery,
  type MatrixSide,
  type MatrixView,
  matrixView,
  OWN_HOST_TEXT,
  omittedTexts,
  outsideLines,
  type Reachability,
  serviceOfGroup,
  splitDivider,
  toEveryone,
  unlessDenied,
} from "@ringwall/client";
import type { Cell, CellAnswer, CellRule, MatrixAnswer, MatrixGroup } from "../../shared/matrix.ts";
import { type MatrixParams, matrixKey, type Queries } from "../../shared/queries.ts";
import { shownMode } from "../../shared/workloads.ts";
import type { FleetMember, FleetView } from "../fleet-view.ts";
import { documentOf, peerText } from "../rules.ts";
import {
  checkWorkloadLimit,
  filterableMembers,
  filterProblem,
  readFilter,
} from "../typed-filter.ts";
import { type CellEnd, cellRestrictions } from "./cell-restrictions.ts";
import { cellFlowLinks, sourcesFlowSelector } from "./flow-links.ts";
import {
  byEnvironment,
  completeGrouping,
  defaultGroupKey,
  groupTerms,
  keysOf,
} from "./grouping.ts";

/** A map shows one group with its neighbours, so it can have more than a table. */
const MAP_GROUPS_MAX = 200;

/** Cache key for a matrix. With a filter it includes agent states, which filters can match. */
export function matrixCacheKey(fleetView: FleetView, { callers, called }: MatrixQuery): string {
  return callers === "" && called === "" ? fleetView.rulesStamp : fleetView.stamp;
}

/**
 * Computes the connectivity matrix. Returns undefined until the registry and configuration are
 * loaded. Throws FleetTooLargeError or DataUnavailableError.
 */
export function matrixAnswer(fleetView: FleetView, query: MatrixParams): MatrixAnswer | undefined {
  // Do not compute a matrix from a partly loaded registry.
  const members = fleetView.ruled && fleetView.members;
  if (members === undefined) return undefined;
  // Check the size before the expensive computation. Only one side has to be within the limit.
  const sides = [query.callers, query.called].map(
    (text) => filterRegistered(fleetView, text).length,
  );
  checkWorkloadLimit(Math.min(...sides));
  const { reach } = fleetView;
  if (reach === undefined) return undefined;
  const keys = keysOf(members);
  const by = query.by || defaultGroupKey(members, keys);
  const grouping = groupingOf(fleetView, members, { ...query, by });
  const view = viewOf(fleetView, reach, { ...query, by: grouping });
  const enforced = enforcedAmong(members);
  const everywhere = view.cells.map((row) => row.every((cell) => verdictOf(cell) !== "none"));
  return {
    keys,
    by,
    grouping,
    groupingKeys: groupingKeys(grouping),
    rows: view.rows.map((side, at) => groupOf(grouping, side, enforced, everywhere[at] === true)),
    columns: view.columns.map((side) => groupOf(grouping, side, enforced, false)),
    cells: view.cells.map((row) => row.map(cellOf)),
    outside: outsideLines(view, grouping),
    omitted: omittedTexts(view),
    workloads: members.length,
    flowSelector: sourcesFlowSelector(query),
    alwaysAccept: agentNotes(fleetView, view.rows, view.columns),
    problems: {
      callers: filterProblem(fleetView, query.callers),
      called: filterProblem(fleetView, query.called),
    },
  };
}

/** One cell with the rules that allow it. */
export function cellAnswer(
  fleetView: FleetView,
  query: Queries["cell"]["ask"],
): CellAnswer | undefined {
  const { estate, members, reach } = fleetView;
  if (estate === undefined || members === undefined || reach === undefined) return undefined;
  const grouping = groupingOf(fleetView, members, query);
  const view = viewOf(fleetView, reach, { ...query, by: grouping });
  const row = view.rows.findIndex(({ key }) => key === query.from);
  const column = view.columns.findIndex(({ key }) => key === query.to);
  const [callers, called, cell] = [view.rows[row], view.columns[column], view.cells[row]?.[column]];
  if (callers === undefined || called === undefined || cell === undefined) {
    throw new OperatorError("refused", `group ${query.from} or ${query.to} no longer exists`);
  }
  const enforced = enforcedAmong(members);
  const rules = allowingRules(reach, callers, called).map(
    ({ ruleset, peers, ...rule }): CellRule => ({
      ...rule,
      document: documentOf(estate.tree, ruleset),
      peers: peers.map(peerText).join("; "),
    }),
  );
  const all = registered(fleetView);
  const endOf = ({ members: inside, cidrs }: MatrixSide): CellEnd => {
    const own = inside.flatMap((at) => all[reach.owners[at] ?? at]?.effective ?? []);
    const held = own.flatMap(({ workload }) => workload.addresses);
    return { labels: own.map(labelsForRules), addresses: [...cidrs, ...held] };
  };
  return {
    ...cellOf(cell),
    rules,
    restrictions: cellRestrictions(estate, endOf(callers), endOf(called)),
    callers: groupOf(grouping, callers, enforced, false),
    called: groupOf(grouping, called, enforced, false),
    alwaysAccept: agentNotes(fleetView, [callers], [called]),
    flows: cellFlowLinks({ ...query, by: grouping }, callers, called),
    next: drillDownKey(members, query.by, [...callers.members, ...called.members]),
  };
}

function groupingOf(
  fleetView: FleetView,
  members: readonly FleetMember[],
  { by, callers, called, isMap }: MatrixParams,
): string {
  const grouping = completeGrouping(members, by);
  if (!isMap) return grouping;
  const shown = [callers, called].flatMap((text) => filterRegistered(fleetView, text));
  return byEnvironment(shown, grouping);
}

/** Returns the registered workloads, in the order that `reach` indexes them. */
export function registered(fleetView: FleetView): readonly FleetMember[] {
  return filterableMembers(fleetView).filter(({ effective }) => effective !== undefined);
}

/** Returns the registered workloads that match the valid part of a filter. */
export function filterRegistered(fleetView: FleetView, typed: string): readonly FleetMember[] {
  return filterWorkloads(registered(fleetView), readFilter(typed).text);
}

/** Returns the indexes of the workloads whose rules are in force. */
function enforcedAmong(members: readonly FleetMember[]): Set<number> {
  return new Set(members.flatMap((member, at) => (shownMode(member) === "enforced" ? [at] : [])));
}

/** Describes what the rules alone do not show about some rows and columns. */
function agentNotes(
  fleetView: FleetView,
  rows: readonly MatrixSide[],
  columns: readonly MatrixSide[],
): string[] {
  const all = registered(fleetView);
  const idsOf = ({ members }: MatrixSide) => members.flatMap((at) => all[at]?.id ?? []);
  const { model, estate } = fleetView;
  if (estate === undefined) return [];
  const facts = agentFacts(
    estate.configuration,
    model,
    rows.flatMap(idsOf),
    columns.flatMap(idsOf),
  );
  const on = ({ workloads }: { readonly workloads: readonly string[] }) =>
    `on ${workloads.length === 1 ? workloads[0] : count(workloads.length, "workload")}`;
  const open = facts.alwaysAccept.map((port) => `${exemptText(port, "from")} ${on(port)}`);
  const fallback = facts.fallback.map((port) => `${port.target} ${on(port)}${unlessDenied(port)}`);
  return [
    ...facts.caveatLines.map((line) => `${line.charAt(0).toUpperCase()}${line.slice(1)}.`),
    ...(open.length === 0
      ? []
      : [`Open${toEveryone(facts.alwaysAccept)} (always-accept): ${open.join(", ")}.`]),
    ...(fallback.length === 0
      ? []
      : [`Open until a rule lists it (fallback): ${fallback.join("; ")}.`]),
    ...(facts.hosts.length > 0 ? [`Whatever the rules say, ${OWN_HOST_TEXT}.`] : []),
    ...(facts.unknownText === undefined ? [] : [`The ${facts.unknownText}.`]),
  ];
}

function viewOf(fleetView: FleetView, reach: Reachability, query: MatrixParams): MatrixView {
  const key = `${matrixCacheKey(fleetView, query)} ${matrixKey(query)}`;
  return fleetView.cached("matrix", key, () => {
    const { configuration } = fleetView.estate ?? {};
    if (configuration === undefined) return { rows: [], columns: [], cells: [] };
    return matrixView(
      reach,
      configuration,
      registered(fleetView),
      {
        by: query.by,
        callers: readFilter(query.callers).text,
        called: readFilter(query.called).text,
      },
      query.isMap ? MAP_GROUPS_MAX : undefined,
    );
  });
}

function verdictOf({ pairs, partly, of }: MatrixCell): Cell["verdict"] {
  if (of === 0) return "nobody";
  if (pairs === 0) return "none";
  return pairs === of && partly === 0 ? "all" : "some";
}

function cellOf(cell: MatrixCell): Cell {
  return {
    verdict: verdictOf(cell),
    pairs: cell.pairs,
    of: cell.of,
    isPartly: cell.partly > 0,
    ports: cellPorts(cell),
  };
}

function groupOf(
  grouping: string,
  { key, kind, groups, members, cidrs }: MatrixSide,
  enforced: ReadonlySet<number>,
  isEverywhere: boolean,
): MatrixGroup {
  const open = members.reduce((sum, at) => sum + Number(!enforced.has(at)), 0);
  const [own, environment] = splitDivider(key);
  const name = kind === "without" ? `no ${groupingLabel(grouping)}` : serviceOfGroup(own);
  const terms = groupTerms(grouping, { key, kind });
  return {
    key,
    kind,
    groups,
    size: members.length,
    cidrs,
    open,
    isEverywhere,
    terms,
    ...(name && { name }),
    ...(environment && {
      name: `${name ?? own} (${environment})`,
      parts: { group: name ?? own, environment },
    }),
  };
}

/**
 * Chooses the drill-down key: the one with the fewest values that splits the cell, or else `id`.
 */
function drillDownKey(
  members: readonly FleetMember[],
  by: string,
  inside: readonly number[],
): string {
  if (by === BY_ID) return "";
  const some = inside.flatMap((at) => members[at] ?? []);
  const used = by === BY_SERVICE ? [by, ...by.split(",")] : [by];
  return keysOf(some).find(({ key, values }) => !used.includes(key) && values > 1)?.key ?? BY_ID;
}
