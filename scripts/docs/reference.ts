/**
 * `npm run generate` generates docs/reference and the runbook's index. With `--check` it only reports
 * whether they are up to date, and prints `N passed, M failed` last.
 */
import { execFileSync } from "node:child_process";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ROOT } from "../../test/support/plane/paths.ts";
import { cliPage } from "./cli-page.ts";
import { configurationPage } from "./configuration-page.ts";
import { documentsPage } from "./documents-page.ts";
import { limitsPage } from "./limits-page.ts";
import { metricsPage } from "./metrics-page.ts";
import { withProblemIndex } from "./runbook-index.ts";
import { documentSchema, estateSchema, type Schema } from "./schema.ts";

const FOLDER = join(ROOT, "docs", "reference");
const PAGES: Readonly<Record<string, (before: string) => string | Promise<string>>> = {
  "cli.md": cliPage,
  "configuration.md": configurationPage,
  "documents.md": documentsPage,
  "estate.schema.json": () => json(estateSchema()),
  "limits.md": limitsPage,
  "metrics.md": metricsPage,
  "schema.json": () => json(documentSchema()),
  "../runbook.md": withProblemIndex,
  // The CLI bundles this copy for `ringwall init`.
  "../../packages/operator/cli/src/declared/schema.json": () => json(documentSchema()),
};

/** Formats a schema as Biome does. */
function json(schema: Schema): string {
  const biome = join(ROOT, "node_modules/.bin/biome");
  const input = JSON.stringify(schema, undefined, 2);
  return execFileSync(biome, ["format", "--stdin-file-path=schema.json"], {
    cwd: ROOT,
    input,
    encoding: "utf8",
  });
}

const check = process.argv.includes("--check");
await mkdir(FOLDER, { recursive: true });
let failed = 0;
for (const [name, make] of Object.entries(PAGES)) {
  const path = join(FOLDER, name);
  const before = await readFile(path, "utf8").catch(() => "");
  const text = await make(before);
  if (!check) {
    await writeFile(path, text);
  } else if (before !== text) {
    failed += 1;
    process.stdout.write(`${join("docs/reference", name)} is out of date: run npm run generate\n`);
  }
}
if (check) {
  process.stdout.write(`${Object.keys(PAGES).length - failed} passed, ${failed} failed\n`);
  process.exitCode = failed === 0 ? 0 : 1;
}
