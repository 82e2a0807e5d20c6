import { type Cell, targetText } from "@ringwall/devenv";
import type { WorkloadSpec } from "@ringwall/policy";
import type { Out } from "../../../output/out.ts";

/** One round of connection probes: which connections the policy allows, and which succeeded. */
export interface ProbeMatrix {
  readonly workloads: readonly WorkloadSpec[];
  readonly modes: ReadonlyMap<string, string>;
  readonly cells: readonly Cell[];
  readonly declared: ReadonlySet<Cell>;
  readonly observed: ReadonlySet<Cell>;
}

/** Returns the connections whose observed result differs from the policy. */
export function mismatches({ cells, declared, observed }: ProbeMatrix): readonly Cell[] {
  return cells.filter((cell) => declared.has(cell) !== observed.has(cell));
}

/** Draws the matrix, with sources as rows, destinations as columns and one symbol per pair. */
export function probeMatrixLines(out: Out, matrix: ProbeMatrix): string[] {
  const { paint } = out;
  const { workloads, modes, cells } = matrix;
  const wrong = mismatches(matrix);
  const width = Math.max(...workloads.map(({ id }) => id.length));
  const addressed = workloads.filter(({ addresses }) => addresses.length > 0);
  const numbers = addressed.map((_each, index) => String(index + 1).padStart(2));
  const byPair = Map.groupBy(cells, ({ from, to }) => `${from}>${to}`);
  const sign = (from: string, to: string): string => {
    const pair = byPair.get(`${from}>${to}`) ?? [];
    if (from === to || pair.length === 0) return "  ";
    if (pair.some((cell) => wrong.includes(cell))) return paint.red(" !");
    const open = pair.filter((cell) => matrix.observed.has(cell)).length;
    if (open === 0) return paint.dim(" ·");
    return open === pair.length ? paint.yellow(" ●") : paint.green(" ◐");
  };
  return [
    "Rows are sources; columns are destinations.",
    `${" ".repeat(width + 4)}${numbers.join(" ")}`,
    ...addressed.map(({ id }, index) => {
      const row = addressed.map((to) => sign(id, to.id)).join(" ");
      return `${numbers[index]} ${id.padEnd(width)} ${row}  ${paint.dim(modes.get(id) ?? "")}`;
    }),
    "",
    `${paint.yellow("●")} all probed ports open   ${paint.green("◐")} some open   ${paint.dim("·")} none open   ${paint.red("!")} not as declared`,
    wrong.length === 0
      ? paint.green(`all ${cells.length} probed connections match the policy`)
      : paint.red(`${wrong.length} of ${cells.length} connections do not match the policy`),
    ...wrong.slice(0, 5).map((cell) => {
      const was = matrix.observed.has(cell) ? "is open" : "is blocked";
      return `  ${cell.from} → ${cell.to} ${targetText(cell)} from ${cell.source} ${was}`;
    }),
  ];
}
