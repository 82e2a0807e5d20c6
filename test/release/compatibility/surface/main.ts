/**
 * `npm run generate surface` writes what this checkout's docs show into snapshot.txt. It drops nothing
 * that the checkout has lost. `--print` prints the whole surface instead. `--root DIR` reads another
 * checkout, such as a release.
 */
import { realpathSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { commandEntries } from "./commands.ts";
import { keepDocumented } from "./documented.ts";
import { errorCodeEntries, exportEntries } from "./libraries.ts";
import * as programs from "./programs.ts";
import { lostEntries, readSnapshot, writeSnapshot } from "./snapshot.ts";

async function readSurface(root: string): Promise<string[]> {
  const entries = [
    ...(await programs.serviceEntries(root)),
    ...(await commandEntries(root)),
    ...(await exportEntries(root)),
    ...errorCodeEntries(root),
    ...programs.variableEntries(root),
    ...(await programs.exitCodeEntries(root)),
    ...(await programs.telemetryEntries(root)),
    ...(await programs.subjectEntries(root)),
  ];
  return [...new Set(entries)].sort();
}

const { values } = parseArgs({ options: { print: { type: "boolean" }, root: { type: "string" } } });
const root = realpathSync(values.root ?? join(import.meta.dirname, "../../../.."));
const surface = await readSurface(root);
const lost = lostEntries(readSnapshot(), surface);
if (values.print) {
  process.stdout.write(`${surface.join("\n")}\n`);
} else if (lost.length > 0) {
  for (const entry of lost) process.stderr.write(`missing from this checkout: ${entry}\n`);
  process.exitCode = 1;
} else writeSnapshot(keepDocumented(root, surface));
