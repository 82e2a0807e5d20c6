import { ROOT } from "../support/plane/paths.ts";
import { Estate } from "../support/scale/estate.ts";
import type { Figures } from "../support/scale/figures.ts";
import { measure } from "../support/scale/measure.ts";
import { readSettings } from "../support/scale/settings.ts";

const LABEL_COLUMNS = 48;
const VALUE_COLUMNS = 10;

export async function bench(): Promise<void> {
  const settings = readSettings(process.env);
  const { sizes, baseline } = settings;
  // An estate refuses a bad size, which should not wait for the runs before it.
  const estates = sizes.map((pods) => new Estate(pods));
  if (baseline === undefined) {
    const results: Figures[] = [];
    for (const estate of estates) results.push(await measure(estate, settings));
    printRow("pods", sizes);
    printTable(results);
  } else {
    for (const estate of estates) {
      // A run changes its estate. Both run from their sources, because the baseline must.
      const before = await measure(new Estate(estate.pods), settings, baseline);
      const after = await measure(estate, settings, ROOT);
      const heads = ["baseline", "current"].map((head) => head.padStart(VALUE_COLUMNS));
      process.stdout.write(`\n${`${estate.pods} pods`.padEnd(LABEL_COLUMNS)}${heads.join("")}\n`);
      printTable([before, after]);
    }
  }
  process.stdout.write("\nEvery pod ended with the expected rules, and no lease lapsed.\n");
}

function printTable(results: readonly Figures[]): void {
  for (const [section, rows] of results[0] ?? []) {
    process.stdout.write(`\n${section}\n`);
    for (const row of rows.keys()) {
      printRow(
        `  ${row}`,
        results.map((figures) => figures.get(section)?.get(row) ?? Number.NaN),
      );
    }
  }
}

/** Prints a value for each run, and the ratio of the last to the first. */
function printRow(label: string, values: readonly number[]): void {
  const ratio = (values.at(-1) ?? 0) / (values[0] ?? 0);
  const cells = [
    ...values.map((value) =>
      value.toLocaleString("en-US", { maximumFractionDigits: value < 100 ? 1 : 0 }),
    ),
    ...(values.length > 1 ? [`x ${ratio.toFixed(ratio < 10 ? 2 : 1)}`] : []),
  ];
  const line = cells.map((cell) => cell.padStart(VALUE_COLUMNS)).join("");
  process.stdout.write(`${label.padEnd(LABEL_COLUMNS)}${line}\n`);
}
