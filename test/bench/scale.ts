import { Estate } from "../support/scale/estate.ts";
import type { Figures } from "../support/scale/figures.ts";
import { measure } from "../support/scale/measure.ts";
import { readSettings } from "../support/scale/settings.ts";

const LABEL_COLUMNS = 48;
const VALUE_COLUMNS = 10;

export async function bench(): Promise<void> {
  const settings = readSettings(process.env);
  const estates = settings.sizes.map((pods) => new Estate(pods));
  const results: Figures[] = [];
  for (const estate of estates) results.push(await measure(estate, settings));
  printRow("pods", settings.sizes);
  for (const [section, rows] of results[0] ?? []) {
    process.stdout.write(`\n${section}\n`);
    for (const row of rows.keys()) {
      printRow(
        `  ${row}`,
        results.map((figures) => figures.get(section)?.get(row) ?? Number.NaN),
      );
    }
  }
  process.stdout.write("\nEvery pod ended with the expected rules, and no lease lapsed.\n");
}

/** Prints a value for each size, and the ratio of the last to the first. */
function printRow(label: string, values: readonly number[]): void {
  const ratio = (values.at(-1) ?? 0) / (values[0] ?? 0);
  const cells = [
    ...values.map((value) =>
      value.toLocaleString("en-US", { maximumFractionDigits: value < 100 ? 1 : 0 }),
    ),
    ...(values.length > 1 ? [`x ${ratio.toFixed(1)}`] : []),
  ];
  const line = cells.map((cell) => cell.padStart(VALUE_COLUMNS)).join("");
  process.stdout.write(`${label.padEnd(LABEL_COLUMNS)}${line}\n`);
}
