import type { EndpointRow, RowProblem } from "@ringwall/wire";

/** The valid values parsed from part of a report, and the problems found. */
export interface ParseResult<T> {
  readonly values: T[];
  readonly problems: RowProblem[];
}

/** The parsed service declarations of a report. */
export interface ParsedServices {
  readonly rows: EndpointRow[];
  readonly outbounds: string[];
  readonly problems: readonly RowProblem[];
  /** The problems found by the strict annotation check. */
  readonly strict: readonly RowProblem[];
}
