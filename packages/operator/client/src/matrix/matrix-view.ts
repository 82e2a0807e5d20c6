import {
  addressColumn,
  addressRow,
  connectionMatrix,
  groupWorkloads,
  hasOutboundRules,
  type MatrixCell,
  nameColumn,
  type Reachability,
  type WorkloadGroup,
  withLaterCells,
} from "@ringwall/analysis";
import { type Configuration, isEnded, type RuleList } from "@ringwall/policy";
import type { FilterableWorkload } from "../filter/filter-terms.ts";
import { matchesFilter, parseFilter } from "../filter/workload-filter.ts";
import { groupKeyOf } from "./matrix-grouping.ts";

/** Maximum number of groups per axis. Any others are merged into one more group. */
const GROUPS_MAX = 40;
/** Maximum number of rows for address groups and prefixes. */
const ADDRESSES_MAX = 40;
/** The grouping key that gives each workload its own group. */
export const BY_ID = "id";

type Groups = readonly (readonly number[])[];

/** Grouping and filters for a connection matrix. */
export interface MatrixQuery {
  /** A label key or another grouping of `matrix-grouping.ts`; `id` for single workloads. */
  readonly by: string;
  /** Filters for source and destination workloads; empty matches all. */
  readonly callers: string;
  readonly called: string;
}

/** A matrix row (sources) or column (destinations). */
export interface MatrixSide {
  /** Unique key: a label value, `(without)`, `(rest)`, `group:corporate` or a prefix. */
  readonly key: string;
  readonly kind: "label" | "without" | "rest" | "addresses";
  /** Number of groups merged into this one; always 1 except for `rest`. */
  readonly groups: number;
  /** Indexes into the workload list; empty for an address row. */
  readonly members: readonly number[];
  /** Prefixes of an address group. */
  readonly cidrs: readonly string[];
}

/** A matrix of the connections that the rules allow, ignoring modes and agents' exemptions. */
export interface MatrixView {
  readonly rows: readonly MatrixSide[];
  readonly columns: readonly MatrixSide[];
  readonly cells: readonly (readonly MatrixCell[])[];
  /**
   * Destinations outside the fleet: all of them, then those that outbound rules name. The cells
   * have one row for each group of workloads in `rows`. Present only if there are outbound rules.
   */
  readonly outbound?: Pick<MatrixView, "columns" | "cells">;
  /** Number of prefixes and address groups beyond the limit. Absent if there are none. */
  readonly omittedAddresses?: number;
  /** The first names in the sources' rules, with cells like those of `outbound`. Absent without any. */
  readonly domains?: {
    readonly names: readonly string[];
    readonly cells: readonly (readonly MatrixCell[])[];
    /** For each row, the names in its own rules. */
    readonly namedBy: readonly (readonly string[])[];
    /** Number of names beyond the limit. */
    readonly omitted: number;
  };
}

/**
 * Groups sources and destinations by a label and computes what the rules allow for each pair of
 * groups. Throws OperatorError `usage` for an invalid filter.
 */
export function matrixView(
  reach: Reachability,
  configuration: Configuration,
  workloads: readonly FilterableWorkload[],
  query: MatrixQuery,
  maxGroups = GROUPS_MAX,
): MatrixView {
  const [from = [], to = []] = [query.callers, query.called].map((filter) => {
    const parsed = parseFilter(filter, workloads);
    return workloads.flatMap((workload, at) => (matchesFilter(parsed, workload) ? at : []));
  });
  const labelOf = (at: number) =>
    query.by === BY_ID ? workloads[at]?.id : groupKeyOf(query.by, workloads[at]?.labels ?? {});
  const reaching = (groups: Groups) =>
    connectionMatrix(reach, groups, [to]).map(([cell]) => Boolean(cell?.pairs));
  const reached = (groups: Groups) =>
    (connectionMatrix(reach, [from], groups)[0] ?? []).map(({ pairs }) => pairs > 0);
  const connected = (groups: Groups) => {
    const others = reached(groups);
    return reaching(groups).map((is, at) => is || others[at] === true);
  };
  const side = (members: readonly number[], findConnected: (groups: Groups) => boolean[]) =>
    groupWorkloads(members, labelOf, maxGroups, findConnected).map(sideOf);
  // With one filter, the rows and the columns are the same groups.
  const isSymmetric = query.callers === query.called;
  const columns = side(to, isSymmetric ? connected : reached);
  const callers = isSymmetric ? columns : side(from, reaching);
  const called = columns.map(({ members }) => members);
  const sources = callers.map(({ members }) => members);
  // A source filter selects workloads, so omit the address rows when one is set.
  const allAddresses = query.callers === "" ? addressSides(configuration, "rules") : [];
  const addresses = allAddresses.slice(0, ADDRESSES_MAX);
  const isOutboundShown = query.called === "" && hasOutboundRules(configuration);
  // A prefix that holds only workloads is covered by their columns, which also ask their end.
  const named = (isOutboundShown ? addressSides(configuration, "outbound") : []).filter(
    ({ cidrs }) => reach.hasOutside(cidrs),
  );
  const omittedAddresses =
    allAddresses.length - addresses.length + named.splice(ADDRESSES_MAX).length;
  return {
    rows: [...callers, ...addresses],
    columns,
    cells: withLaterCells(reach, (then) => [
      ...connectionMatrix(then, sources, called),
      ...addresses.map(({ cidrs }) => addressRow(then, cidrs, called)),
    ]),
    ...(isOutboundShown && { outbound: outboundView(reach, named, callers) }),
    ...(omittedAddresses > 0 && { omittedAddresses }),
    ...(isOutboundShown && domainView(reach, callers)),
  };
}

function outboundView(
  reach: Reachability,
  named: readonly MatrixSide[],
  callers: readonly MatrixSide[],
): Pick<MatrixView, "columns" | "cells"> {
  const outside = addressSide("(outside)", ["0.0.0.0/0", "::/0"]);
  const columns = [outside, ...named];
  const groups = callers.map(({ members }) => members);
  const cells = withLaterCells(reach, (then) => {
    const byColumn = columns.map(({ cidrs }) => addressColumn(then, cidrs, groups));
    return groups.map((_, row) => byColumn.flatMap((column) => column[row] ?? []));
  });
  return { columns, cells };
}

function domainView(
  reach: Reachability,
  callers: readonly MatrixSide[],
): Pick<MatrixView, "domains"> {
  const groups = callers.map(({ members }) => members);
  const namedBy = groups.map((group) => reach.domainsOf(group));
  const all = [...new Set(namedBy.flat())].sort();
  if (all.length === 0) return {};
  const names = all.slice(0, ADDRESSES_MAX);
  const cells = withLaterCells(reach, (then) => {
    const byColumn = names.map((name) => nameColumn(then, name, groups));
    return groups.map((_, row) => byColumn.flatMap((column) => column[row] ?? []));
  });
  return { domains: { names, cells, namedBy, omitted: all.length - names.length } };
}

function sideOf({ value, isRest, groups, members }: WorkloadGroup): MatrixSide {
  const kind = isRest ? "rest" : value === undefined ? "without" : "label";
  return { key: value ?? `(${kind})`, kind, groups, members, cidrs: [] };
}

function addressSide(key: string, cidrs: readonly string[]): MatrixSide {
  return { key, kind: "addresses", groups: 1, members: [], cidrs };
}

/** Returns the address groups and literal prefixes that the rules of one direction refer to. */
function addressSides({ addressGroups, rulesets }: Configuration, list: RuleList): MatrixSide[] {
  const rules = rulesets.flatMap((ruleset) => ruleset[list] ?? []);
  const peers = rules.flatMap((rule) => (isEnded(rule) ? [] : rule.peers));
  const named = new Set(peers.flatMap(({ addressGroup }) => addressGroup ?? []));
  const prefixes = new Set(peers.flatMap(({ cidr }) => cidr ?? []));
  return [
    ...addressGroups
      .filter(({ name }) => named.has(name))
      .map(({ name, cidrs }) => addressSide(`group:${name}`, cidrs)),
    ...[...prefixes].sort().map((cidr) => addressSide(cidr, [cidr])),
  ];
}
