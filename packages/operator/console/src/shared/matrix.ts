import type { MatrixLine } from "@ringwall/client";
import type { FlowLink } from "./flows.ts";

/** How many pairs between two groups the rules allow. `nobody` means that there are no pairs. */
export type Verdict = "all" | "some" | "none" | "nobody";

/** One cell of the connectivity matrix. */
export interface Cell {
  readonly verdict: Verdict;
  readonly pairs: number;
  readonly of: number;
  /** True if only some of the source addresses are allowed. */
  readonly isPartly: boolean;
  /** Display text, such as `443/tcp` or `443, 8080/tcp +2`. */
  readonly ports: string;
}

/** A row (sources) or column (destinations) of the matrix. */
export interface MatrixGroup {
  /** A value of the label, `(without)`, `(rest)`, `group:corporate` or a prefix. */
  readonly key: string;
  readonly kind: "label" | "without" | "rest" | "addresses";
  /** Number of groups merged into this one. It is 1 except for `rest`. */
  readonly groups: number;
  /** Number of workloads. */
  readonly size: number;
  readonly cidrs: readonly string[];
  /** Number of workloads that are not in enforced mode. */
  readonly open: number;
  /** True if rules allow this source to reach every column. */
  readonly isEverywhere: boolean;
  /** What to call it, if that is not its key: `shop/db` for a service's containers, or `no role`. */
  readonly name?: string;
  /** Set if the groups are divided by environment. `name` then has both parts. */
  readonly parts?: { readonly group: string; readonly environment: string };
  /** The filter terms that select its workloads. Absent or empty if none can. */
  readonly terms?: readonly string[];
}

/** Returns what to call a choice for grouping. Only that of containers has two keys. */
export function groupingName(by: string): string {
  return by.includes(",") ? "project and service" : by;
}

/** The connectivity matrix. */
export interface MatrixAnswer {
  /** A filter for the Flows screen that matches at least the sources. */
  readonly flowSelector?: string;
  /** Keys by which workloads can be grouped, with the number of groups. */
  readonly keys: readonly { readonly key: string; readonly values: number }[];
  /** The one of `keys` that is chosen, or `id`. */
  readonly by: string;
  /** `by`, completed for the containers or hosts that lack its labels, and for a map's environments. */
  readonly grouping: string;
  /** The label keys of `grouping`. */
  readonly groupingKeys: readonly string[];
  readonly rows: readonly MatrixGroup[];
  readonly columns: readonly MatrixGroup[];
  readonly cells: readonly (readonly Cell[])[];
  /** What the rows may reach outside the fleet. Empty without outbound rules. */
  readonly outside: readonly MatrixLine[];
  /** Sentences about the rows and destinations that are left out. */
  readonly omitted: readonly string[];
  readonly workloads: number;
  /** Notes on always-accept ports and guests, which the cells do not show. */
  readonly alwaysAccept: readonly string[];
  /** Parse errors of the two filters. Empty if valid. */
  readonly problems: { readonly callers: string; readonly called: string };
}

/** Connections that hosts have counted between two groups. */
export interface FlowCounts {
  readonly connections: number;
  /** How many of these connections no rule allows. */
  readonly notAllowed: number;
  /** Connections that the sources' outbound rules deny, as the sources counted them. */
  readonly deniedAtSource?: number;
  /** The ports of the flows that are not allowed. Absent if there are none. */
  readonly deniedPorts?: readonly DeniedPort[];
}

/** Connections to one port that the rules of one end do not allow. */
export interface DeniedPort {
  readonly port: string;
  /** True if the sources' outbound rules deny them. */
  readonly outbound: boolean;
  readonly connections: number;
}

/** Returns a cell's key in `FlowsAnswer.cells`. */
export function flowCellKey(row: MatrixGroup, column: MatrixGroup): string {
  return JSON.stringify([row.key, column.key]);
}

/** Starts the key of a destination outside the fleet. No label value has a colon. */
export const OUTSIDE_PREFIX = "outside:";

/** Calls from one group to a destination outside the fleet that outbound rules do not allow. */
export interface OutsideDenial {
  readonly from: MatrixGroup;
  /** A domain name, an address group, an address, or several merged destinations. */
  readonly to: MatrixGroup;
  readonly ports: readonly DeniedPort[];
  readonly flows: FlowLink;
}

/** What the sources recorded, beyond the denials in the matrix's cells. */
export interface OutboundDenials {
  readonly outside: readonly OutsideDenial[];
  /** Number of connections whose verdict is unknown. */
  readonly undecided: number;
  /** True if the flow-keeper did not return all denials. */
  readonly isTruncated: boolean;
  /** Number of workloads with incomplete outbound flow data. */
  readonly missing: number;
}

/** Flows observed in the last 24 hours. */
export interface FlowsAnswer {
  /** The `matrixKey` of the matrix that this data is valid for. */
  readonly matrix: string;
  /** Keyed by `flowCellKey`. Cells without flows have no entry. */
  readonly cells: ReadonlyMap<string, FlowCounts>;
  /** Number of observed sources (addresses and address groups) that match no row. */
  readonly strangers: number;
  /** Connections that were not allowed, and whose workloads are in no row or column any more. */
  readonly departed?: number;
  /** True if the flow data is complete. Only then does a missing entry prove no traffic. */
  readonly isWhole: boolean;
  /** Number of workloads with incomplete flow data. */
  readonly missing: number;
  /** Absent if there are no outbound rules. */
  readonly outbound?: OutboundDenials;
}

/** A rule that allows some of a cell's traffic. */
export interface CellRule {
  readonly name: string;
  readonly document: string;
  readonly peers: string;
  readonly ports: string;
  /** Pairs of this cell that it allows. */
  readonly pairs: number;
}

/** An outbound rule of a cell's sources, or a deny or pass rule of its destinations. */
export interface CellRestriction extends Omit<CellRule, "pairs"> {
  readonly end: "source" | "destination";
  readonly tier: string;
  readonly action: string;
}

/** The details of one cell. */
export interface CellAnswer extends Cell {
  readonly rules: readonly CellRule[];
  readonly restrictions: readonly CellRestriction[];
  readonly callers: MatrixGroup;
  readonly called: MatrixGroup;
  /** Notes on the groups' always-accept ports and guests. */
  readonly alwaysAccept: readonly string[];
  /** Filters for the flows that the destinations and the sources recorded. */
  readonly flows: { readonly inbound: FlowLink; readonly outbound: FlowLink };
  /** The label key to drill down by. Empty if the cell already shows single workloads. */
  readonly next: string;
}
