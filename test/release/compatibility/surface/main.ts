/**
 * `npm run generate surface` adds the public surface of this checkout to snapshot.txt. It never drops an entry.
 * `--print` prints the surface instead. `--root DIR` reads another checkout, such as a release.
 */
import { realpathSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { commandEntries, findCommands } from "./commands.ts";
import { errorJsonEntries, jsonEntries } from "./json-fields.ts";
import { errorCodeEntries, exportEntries } from "./libraries.ts";
import * as programs from "./programs.ts";
import { extendSnapshot, lostEntries, readSnapshot } from "./snapshot.ts";
import { openSources } from "./sources.ts";

async function readSurface(root: string): Promise<string[]> {
  const services = await programs.serviceEntries(root);
  const commands = await findCommands(root);
  using sources = openSources(root);
  const entries = [
    ...services,
    ...commands.flatMap(commandEntries),
    ...jsonEntries(sources, commands),
    ...errorJsonEntries(sources),
    ...exportEntries(sources),
    ...errorCodeEntries(sources),
    ...programs.variableEntries(sources),
    ...(await programs.exitCodeEntries(sources)),
    ...(await programs.telemetryEntries(root)),
    ...(await programs.subjectEntries(sources)),
  ];
  return [...new Set(entries)].sort();
}

const { values } = parseArgs({ options: { print: { type: "boolean" }, root: { type: "string" } } });
const surface = await readSurface(
  realpathSync(values.root ?? join(import.meta.dirname, "../../../..")),
);
if (values.print) {
  process.stdout.write(`${surface.join("\n")}\n`);
} else {
  process.stdout.write(`added ${extendSnapshot(surface)} entries to the snapshot\n`);
  const lost = values.root === undefined ? lostEntries(readSnapshot(), surface) : [];
  for (const entry of lost) process.stderr.write(`missing from this checkout: ${entry}\n`);
  if (lost.length > 0) process.exitCode = 1;
}
