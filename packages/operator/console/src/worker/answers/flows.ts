import { OperatorError } from "@ringwall/basics";
import {
  groupingKeys,
  groupKeyOf,
  hasOutboundRules,
  idsFitInRequest,
  type Operator,
  targetText,
  unwrapResponse,
} from "@ringwall/client";
import { containsCidr } from "@ringwall/policy";
import type { FlowGroup, GroupFlowsResponse } from "@ringwall/wire";
import {
  type DeniedPort,
  type FlowCounts,
  type FlowsAnswer,
  flowCellKey,
  type MatrixAnswer,
  type MatrixGroup,
  type OutboundDenials,
} from "../../shared/matrix.ts";
import { type MatrixParams, matrixKey } from "../../shared/queries.ts";
import type { FleetView } from "../fleet-view.ts";
import { readFilter } from "../typed-filter.ts";
import { cellFlowLinks } from "./flow-links.ts";
import { filterRegistered, matrixAnswer } from "./matrix.ts";
import { outsideDestinations } from "./outside-denials.ts";

/**
 * Fetches the last 24 hours of flows between the groups of a matrix. Returns undefined without a
 * label key. Throws OperatorError.
 */
export async function flowsAnswer(
  operator: Operator,
  fleetView: FleetView,
  query: MatrixParams,
): Promise<FlowsAnswer | undefined> {
  if (query.by === "") return undefined;
  const matrix = matrixAnswer(fleetView, query);
  if (matrix === undefined) return undefined;
  const [callers, filter] = [query.callers, query.called].map((text) =>
    matchingIds(fleetView, text),
  );
  const name = matrixKey(query);
  // The service treats an empty id list as "all workloads", so answer this case locally.
  if (callers?.ids.length === 0 || filter?.ids.length === 0) {
    return { matrix: name, cells: new Map(), strangers: 0, isWhole: true, missing: 0 };
  }
  if (!idsFitInRequest([...(callers?.ids ?? []), ...(filter?.ids ?? [])]))
    throw new OperatorError("usage", "the filters match too many workloads; narrow or clear them");
  const verb = "flow.groups";
  const { grouping } = matrix;
  // Repeating a single key gives workloads two values, which distinguishes them from address groups (one).
  const keys = matrix.groupingKeys.length > 1 ? [...matrix.groupingKeys] : [grouping, grouping];
  const request = {
    keys,
    sinceInstallation: true,
    ...(callers && { callers }),
    ...(filter && { filter }),
  };
  const inbound = assignFlowsToCells(
    matrix,
    withGroupKeys(grouping, unwrapResponse(verb, await operator.call(verb, request))),
  );
  const configuration = fleetView.estate?.configuration;
  if (configuration === undefined || !hasOutboundRules(configuration))
    return { matrix: name, ...inbound };
  // A connection that its source drops never reaches the destination, so only the source counts it.
  const response = unwrapResponse(
    verb,
    await operator.call(verb, {
      keys,
      outbound: true,
      onlyNotAllowed: true,
      ...(callers && { filter: callers }),
      ...(filter && { callers: filter }),
      sinceInstallation: true,
    }),
  );
  const sent = withGroupKeys(grouping, response);
  const cells = addOutboundDenials(matrix, inbound.cells, sent);
  const addressGroups = configuration.addressGroups.map((group) => group.name);
  const outbound = outboundDenials(matrix, { ...query, by: grouping }, sent, addressGroups);
  const departed = (inbound.departed ?? 0) + departedDenials(matrix, sent.groups);
  return { matrix: name, ...inbound, cells, outbound, departed };
}

/** Replaces the workloads' values for several labels with the key of their group, twice. */
function withGroupKeys(grouping: string, response: GroupFlowsResponse): GroupFlowsResponse {
  const keys = groupingKeys(grouping);
  if (keys.length === 1) return response;
  const convert = (values: string[]): string[] => {
    if (values.length === 1) return values;
    const labels = keys.flatMap((key, at) => (values[at] ? [[key, values[at]]] : []));
    const group = groupKeyOf(grouping, Object.fromEntries(labels)) ?? "";
    return [group, group];
  };
  const groups = response.groups.map((group) => ({
    ...group,
    caller: convert(group.caller),
    callee: convert(group.callee),
  }));
  return { ...response, groups };
}

/** True for flows with an unknown verdict, which may have been allowed by name. */
function isUndecided({ notAllowed, connections }: FlowGroup): boolean {
  return notAllowed === 0n && connections > 0n;
}

/** Returns the denied calls to the outside, and what the outbound flow data leaves out. */
export function outboundDenials(
  { rows }: Pick<MatrixAnswer, "rows">,
  query: MatrixParams,
  { groups, more, missing }: Pick<GroupFlowsResponse, "groups" | "more" | "missing">,
  addressGroups: readonly string[],
): OutboundDenials {
  const denied = groups.filter((group) => group.callee.length === 1 && !isUndecided(group));
  const outside = outsideDestinations(denied, addressGroups).flatMap(
    ({ column, peer, groups: own }) =>
      [...Map.groupBy(own, ({ caller }) => findLabelGroup(rows, caller))].flatMap(([row, some]) => {
        if (row === undefined) return [];
        const ports = some.map(
          (group): DeniedPort => ({
            port: targetText(group.protocol, group.port),
            outbound: true,
            connections: Number(group.notAllowed),
          }),
        );
        const flows = cellFlowLinks(query, row, { key: peer, kind: "addresses" }).outbound;
        return [{ from: row, to: column, ports: sumByPort(ports), flows }];
      }),
  );
  const undecided = groups
    .filter(isUndecided)
    .reduce((sum, each) => sum + Number(each.connections), 0);
  return { outside, undecided, isTruncated: more, missing };
}

/** Adds the connections that outbound rules deny to the cells of their source and destination. */
export function addOutboundDenials(
  { rows, columns }: Pick<MatrixAnswer, "rows" | "columns">,
  inbound: FlowsAnswer["cells"],
  { groups }: Pick<GroupFlowsResponse, "groups">,
): FlowsAnswer["cells"] {
  const cells = new Map(inbound);
  for (const group of groups) {
    const { caller, callee, notAllowed } = group;
    if (isUndecided(group)) continue;
    const row = findLabelGroup(rows, caller);
    // A destination outside the fleet has one value and no column.
    const column = callee.length === 1 ? undefined : findLabelGroup(columns, callee);
    if (row === undefined || column === undefined) continue;
    const key = flowCellKey(row, column);
    const known = cells.get(key) ?? { connections: 0, notAllowed: 0 };
    cells.set(key, {
      ...known,
      ...withDeniedPort(known, group, true),
      deniedAtSource: (known.deniedAtSource ?? 0) + Number(notAllowed),
    });
  }
  return cells;
}

/** Returns the ids that match a filter, or undefined for no filter. */
function matchingIds(fleetView: FleetView, typed: string): { readonly ids: string[] } | undefined {
  const { text } = readFilter(typed);
  if (text === "") return undefined;
  return { ids: filterRegistered(fleetView, text).map(({ id }) => id) };
}

/**
 * Assigns flows to matrix cells. Each workload group in the response lists its label value twice.
 */
export function assignFlowsToCells(
  { rows, columns }: Pick<MatrixAnswer, "rows" | "columns">,
  { groups, missing, more }: Pick<GroupFlowsResponse, "groups" | "missing" | "more">,
): Omit<FlowsAnswer, "matrix"> {
  const cells = new Map<string, FlowCounts>();
  const strangers = new Set<string>();
  for (const group of groups) {
    const row =
      group.caller.length === 1 ? addressRow(rows, group) : findLabelGroup(rows, group.caller);
    const column = findLabelGroup(columns, group.callee);
    if (row === undefined && group.caller.length === 1) strangers.add(group.caller.join());
    if (row === undefined || column === undefined) continue;
    const key = flowCellKey(row, column);
    const known = cells.get(key);
    cells.set(key, {
      ...known,
      ...withDeniedPort(known, group, false),
      connections: (known?.connections ?? 0) + Number(group.connections),
      notAllowed: (known?.notAllowed ?? 0) + Number(group.notAllowed),
    });
  }
  const departed = departedDenials({ rows, columns }, groups);
  return { cells, strangers: strangers.size, departed, isWhole: missing === 0 && !more, missing };
}

/** Counts the denied connections with an end whose labels no registered workload has. */
function departedDenials(
  { rows, columns }: Pick<MatrixAnswer, "rows" | "columns">,
  groups: readonly FlowGroup[],
): number {
  const isGone = (sides: readonly MatrixGroup[], values: readonly string[]) =>
    values.length > 1 && findLabelGroup(sides, values) === undefined;
  return groups
    .filter(({ caller, callee }) => isGone(rows, caller) || isGone(columns, callee))
    .reduce((sum, { notAllowed }) => sum + Number(notAllowed), 0);
}

/** Adds a group's port to a cell's denied ports, most connections first, if it was not allowed. */
function withDeniedPort(
  known: FlowCounts | undefined,
  group: FlowGroup,
  outbound: boolean,
): Pick<FlowCounts, "deniedPorts"> {
  if (group.notAllowed === 0n) return {};
  const port = targetText(group.protocol, group.port);
  const added = { port, outbound, connections: Number(group.notAllowed) };
  return { deniedPorts: sumByPort([...(known?.deniedPorts ?? []), added]) };
}

/** Merges the entries of one port and direction, and puts the most connections first. */
function sumByPort(ports: readonly DeniedPort[]): DeniedPort[] {
  const sums = new Map<string, DeniedPort>();
  for (const each of ports) {
    const key = `${each.port} ${each.outbound}`;
    sums.set(key, { ...each, connections: each.connections + (sums.get(key)?.connections ?? 0) });
  }
  return [...sums.values()].sort((a, b) => b.connections - a.connections);
}

/** Finds the row or column for a label value, falling back to the `rest` group. */
function findLabelGroup(sides: readonly MatrixGroup[], [value = ""]: readonly string[]) {
  const own = sides.find(({ kind, key }) =>
    value === "" ? kind === "without" : kind === "label" && key === value,
  );
  return own ?? sides.find(({ kind }) => kind === "rest");
}

function addressRow(rows: readonly MatrixGroup[], { caller: [name = ""] }: FlowGroup) {
  const addresses = rows.filter(({ kind }) => kind === "addresses");
  return (
    addresses.find(({ key }) => key === `group:${name}`) ??
    addresses.find(
      ({ cidrs }) => name.includes("/") && cidrs.some((cidr) => containsCidr(cidr, name)),
    )
  );
}
