import { execFile } from "node:child_process";
import { globSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { promisify } from "node:util";
import { packagePath } from "../../../../scripts/workspace.ts";
import { captures, searchSources } from "./sources.ts";

const run = promisify(execFile);

/** Returns the flags and variables that the services and the agent list with `--help`. */
export async function serviceEntries(root: string): Promise<string[]> {
  const entries = globSync(join(root, "services/*/src/main.ts")).map(async (main) => {
    const service = basename(dirname(dirname(main)));
    const { stdout } = await run(process.execPath, [main, "--help"]);
    return [
      `command ${service}`,
      ...captures(stdout, /^ {2}(--[a-z0-9-]+)/gm).map((flag) => `flag ${service} ${flag}`),
      ...captures(stdout, /\[(RINGWALL_\w+)/g).map((name) => `variable ${service} ${name}`),
    ];
  });
  return (await Promise.all(entries)).flat();
}

/** Returns the variables that have no flag: those that the sources read directly. */
export function variableEntries(root: string): string[] {
  const names = searchSources(root, /(?:\w\??\.|const \{ |\(environment, ")(RINGWALL_[A-Z_]+)/g);
  return names.map((name) => `variable ${name}`);
}

/** Returns the exit codes of the CLI, and the `EXIT_…` constants of the services and the agent. */
export async function exitCodeEntries(root: string): Promise<string[]> {
  const { EXIT_CODES }: typeof import("../../../../packages/operator/cli/src/errors.ts") =
    await import(packagePath(root, "cli/src/errors.ts"));
  const constants = (program: string, folder: string): string[] =>
    searchSources(root, /const EXIT_([A-Z_]+ = \d+)/g, folder).map(
      (each) => `exit-code ${program} ${each.toLowerCase().replace(" = ", " ")}`,
    );
  return [
    ...Object.entries(EXIT_CODES).map(([name, code]) => `exit-code ringwall ${name} ${code}`),
    ...constants("services", "packages/runtime/bus"),
    ...constants("agent", "services/agent"),
  ];
}

/** Returns the metrics with their kinds and labels, and the variables that configure telemetry. */
export async function telemetryEntries(root: string): Promise<string[]> {
  const { allMetrics, TELEMETRY_VARIABLES }: typeof import("@ringwall/telemetry") = await import(
    packagePath(root, "telemetry/src/index.ts")
  );
  return [
    ...TELEMETRY_VARIABLES.map(({ name }) => `variable ${name}`),
    ...allMetrics().flatMap(({ name, kind, labels }) => [
      `metric ${name} ${kind}`,
      ...Object.entries(labels).flatMap(([label, values]) =>
        values.map((value) => `metric ${name} ${label}=${value}`),
      ),
    ]),
  ];
}

/** Returns the NATS subjects under the default prefix, with `*` for each variable token. */
export async function subjectEntries(root: string): Promise<string[]> {
  const { names }: typeof import("@ringwall/streams") = await import(
    packagePath(root, "streams/src/names.ts")
  );
  const { CALLS }: typeof import("@ringwall/wire") = await import(
    packagePath(root, "wire/src/index.ts")
  );
  const { api, internal, prefix: _, stream: __, ...others } = names();
  const calls = Object.entries(CALLS).flatMap(([name, { places }]) =>
    places.map((place) => (place === "api" ? api(name) : internal(name))),
  );
  // Some subjects carry no request and response, so they are not in CALLS.
  const literals = searchSources(root, /\.api\("([a-z.-]+)"/g).map((name) => api(name));
  return [...calls, ...literals, ...subjectsIn(others)].map((subject) => `subject ${subject}`);
}

function subjectsIn(value: unknown): string[] {
  if (typeof value === "string") return value.endsWith(">") ? [] : [value];
  if (typeof value === "function") return subjectsIn(value(...Array(value.length).fill("*")));
  return Object.values(Object(value)).flatMap(subjectsIn);
}
