import {
  BY_ID,
  labelsOfGroup,
  type MatrixQuery,
  type MatrixSide,
  parseFilter,
} from "@ringwall/client";
import { formatSelector, selectorTerms } from "@ringwall/labels";
import { withoutLabelTerm } from "../../shared/flows.ts";
import type { CellAnswer } from "../../shared/matrix.ts";
import { readFilter } from "../typed-filter.ts";

type Side = Pick<MatrixSide, "key" | "kind">;

/**
 * Returns the Flows screen's filters for a matrix cell. A link may show more than the cell, but
 * never less.
 */
export function cellFlowLinks(
  query: MatrixQuery,
  source: Side,
  destination: Side,
): CellAnswer["flows"] {
  const ends = [
    { side: source, selector: selectorOf(query.by, source, query.callers) },
    { side: destination, selector: selectorOf(query.by, destination, query.called) },
  ] as const;
  const isOne = ({ kind }: Side) => query.by === BY_ID && kind === "label";
  const link = (own: (typeof ends)[number], other: (typeof ends)[number]) => ({
    workload: isOne(own.side) ? own.side.key : "",
    selector: isOne(own.side) ? "" : own.selector,
    peer: isOne(other.side) || other.side.kind === "addresses" ? other.side.key : other.selector,
  });
  return { inbound: link(ends[1], ends[0]), outbound: link(ends[0], ends[1]) };
}

function selectorOf(by: string, { key, kind }: Side, typed: string): string {
  const { selector, terms } = parseFilter(readFilter(typed).text, []);
  const own = labelsOfGroup(by, kind === "label" ? key : undefined);
  const kept = Object.entries(selector).filter(([name, values]) =>
    selectorTerms({ [name]: values }).every((term) => kind === "rest" || !own.has(term.key)),
  );
  const isGroup = kind === "label" || kind === "without";
  const labels = isGroup ? [...own] : [];
  const present = labels.flatMap(([name, value]) => (value === undefined ? [] : [[name, [value]]]));
  return [
    formatSelector(Object.fromEntries([...kept, ...present])),
    // In flows, a word is exact if it is the id of a workload, even of a deleted one.
    ...terms
      .filter(({ isNegated, words }) => isNegated || words.every((word) => word.kind !== "part"))
      .map(({ text }) => text),
    ...labels.flatMap(([name, value]) => (value === undefined ? withoutLabelTerm(name) : [])),
  ]
    .filter(Boolean)
    .join(" ");
}

/** Returns a filter for the Flows screen that matches at least the sources of a matrix. */
export function sourcesFlowSelector({ by, callers }: MatrixQuery): string {
  return selectorOf(by, { key: "", kind: "rest" }, callers);
}
