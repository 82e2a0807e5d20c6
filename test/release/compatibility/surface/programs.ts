import { execFile } from "node:child_process";
import { existsSync, globSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { promisify } from "node:util";
import { PACKAGE_FOLDERS, packagePath } from "../../../../scripts/workspace.ts";
import type { Sources } from "./sources.ts";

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
export function variableEntries({ root, files }: Sources): string[] {
  const scripts = globSync(join(root, PACKAGE_FOLDERS, "src/**/*.mjs"));
  return [
    ...files(/^(?:packages|services)\//).map(({ text }) => text),
    ...scripts.map((path) => readFileSync(path, "utf8")),
  ]
    .flatMap((text) => captures(text, /(?:\w\??\.|const \{ |\(environment, ")(RINGWALL_[A-Z_]+)/g))
    .map((name) => `variable ${name}`);
}

/** Returns the exit codes of the CLI, and the `EXIT_…` constants of the services and the agent. */
export async function exitCodeEntries({ root, files }: Sources): Promise<string[]> {
  const { EXIT_CODES }: typeof import("../../../../packages/operator/cli/src/errors.ts") =
    await import(packagePath(root, "cli/src/errors.ts"));
  const constants = (program: string, pattern: RegExp): string[] =>
    files(pattern)
      .flatMap(({ text }) => captures(text, /const EXIT_([A-Z_]+ = \d+)/g))
      .map((each) => `exit-code ${program} ${each.toLowerCase().replace(" = ", " ")}`);
  return [
    ...Object.entries(EXIT_CODES).map(([name, code]) => `exit-code ringwall ${name} ${code}`),
    ...constants("services", /\/bus\/src\//),
    ...constants("agent", /^services\/agent\//),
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
export async function subjectEntries({ root, files }: Sources): Promise<string[]> {
  // Older releases call the package `logs`.
  const streams = existsSync(join(root, "packages/logs/src")) ? "logs" : "streams";
  const { names }: typeof import("@ringwall/streams") = await import(
    packagePath(root, `${streams}/src/names.ts`)
  );
  const { CALLS }: typeof import("@ringwall/wire") = await import(
    packagePath(root, "wire/src/index.ts")
  );
  const { api, internal, prefix: _, stream: __, ...others } = names();
  const calls = Object.entries(CALLS).flatMap(([name, { places }]) =>
    places.map((place) => (place === "api" ? api(name) : internal(name))),
  );
  // Some subjects carry no request and response, so they are not in CALLS.
  const literals = files(/^(?:packages|services)\//).flatMap(({ text }) => [
    ...captures(text, /\.api\("([a-z.-]+)"/g).map((name) => api(name)),
    ...captures(text, /\.internal\("([a-z.-]+)"/g).map((name) => internal(name)),
  ]);
  return [...calls, ...literals, ...subjectsIn(others)].map((subject) => `subject ${subject}`);
}

function subjectsIn(value: unknown): string[] {
  if (typeof value === "string") return value.endsWith(">") ? [] : [value];
  if (typeof value === "function") return subjectsIn(value(...Array(value.length).fill("*")));
  return Object.values(Object(value)).flatMap(subjectsIn);
}

function captures(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, first = ""]) => first);
}
