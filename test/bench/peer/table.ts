import { AVERAGES, type Measurement, ratiosOf, type Sample } from "./summary.ts";

/** The title of each measure's column. */
const TITLES = { wall: "wall", cpu: "CPU", centralCpu: "control", hostsCpu: "hosts" };

/** Lays out every system's averages, each with its ratio to the last system, in 80 columns. */
export function formatTable(measurements: readonly Measurement[]): string {
  const titles = Object.values(TITLES).flatMap((title) => [title, "ratio"]);
  const lines = [
    `Milliseconds, and ratios to ${measurements[0]?.all.at(-1)?.system} within each round.`,
    "CPU time is the sum of the control plane's and the hosts'.",
    formatRow("case", "system", titles),
    ...measurements.flatMap(rowsOf),
  ];
  return `${lines.join("\n")}\n`;
}

function rowsOf({ name, average, all }: Measurement): readonly string[] {
  const cell = (rounds: readonly Sample[], measure: string, digits: number) => {
    const values = rounds.flatMap((sample) => sample[measure] ?? []);
    return values.length === 0 ? "" : AVERAGES[average](values).toFixed(digits);
  };
  return all.map((own, index) => {
    const reference = all.at(-1) ?? own;
    const ratios = own === reference ? [] : ratiosOf(own, reference);
    const cells = Object.keys(TITLES).flatMap((measure) => [
      cell(own.rounds, measure, 0),
      cell(ratios, measure, 2),
    ]);
    return formatRow(index === 0 ? name : "", own.system, cells);
  });
}

/** `cells` alternate between a time and its ratio. */
function formatRow(name: string, system: string, cells: readonly string[]): string {
  const figures = cells.map((cell, index) => cell.padStart(index % 2 === 0 ? 8 : 7));
  return [name.padEnd(9), system.padEnd(11), ...figures].join("").trimEnd();
}
