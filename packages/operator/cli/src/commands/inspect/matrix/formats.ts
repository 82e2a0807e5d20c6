import { csvLine, escapeControls } from "@ringwall/basics";
import type { MatrixLine } from "@ringwall/client";
import type { Out } from "../../../output/out.ts";
import type { Caveat, MatrixReport } from "./report.ts";

/** Formats a matrix for a terminal. */
export function matrixTable(out: Out, { lines, summary, caveats }: MatrixReport): string[] {
  const { paint } = out;
  return [
    ...out.table<MatrixLine>(
      [
        { title: "FROM", cell: ({ caller }) => paint.bold(caller) },
        { title: "TO", cell: ({ called }) => paint.bold(called) },
        { title: "PAIRS", cell: ({ pairs }) => pairs },
        { title: "PORTS", cell: ({ ports }) => ports, flexible: true },
      ],
      lines,
    ),
    paint.dim(summary),
    ...caveats.map(({ text }) => paint.yellow(text)),
  ];
}

/**
 * Formats a matrix as CSV. Each caveat has a row without ports. One about a group names it in `from` or
 * `to`, and is repeated in that group's rows, so that no filter on a group hides it. `notes` concern no group.
 */
export function matrixCsv({ lines, caveats }: MatrixReport, notes: readonly string[]): string {
  const byCaller = Map.groupBy(caveats, ({ caller }) => caller);
  const byCalled = Map.groupBy(caveats, ({ called }) => called);
  const noteOf = ({ caller, called }: MatrixLine) => {
    const own = new Set([...(byCaller.get(caller) ?? []), ...(byCalled.get(called) ?? [])]);
    return Array.from(own, ({ text }) => text).join("; ");
  };
  const caveatRow = ({ caller = "", called = "", text }: Caveat) => [caller, called, "", "", text];
  return [
    ["from", "to", "pairs", "ports", "note"],
    ...lines.map((line) => [line.caller, line.called, line.pairs, line.ports, noteOf(line)]),
    ...caveats.map(caveatRow),
    ...notes.map((text) => caveatRow({ text })),
  ]
    .map((cells) => csvLine(cells.map(escapeControls)))
    .join("");
}
