import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../plane/paths.ts";
import { readPage } from "./pages.ts";

/** The sources of the remedies that `ringwall doctor` prints. */
const REMEDY_SOURCES = [
  "packages/operator/cli/src/{doctor,problems}/**/*.ts",
  "packages/operator/cli/src/commands/operate/doctor.ts",
  "packages/host/host-setup/src/checks/*.ts",
  "packages/model/problems/src/**/*.ts",
  "packages/runtime/bus/src/servers/verdict.ts",
];

const IN_RUNBOOK = /(?:^|`)ringwall ([a-z][^`\n]*)/gm;
const IN_SOURCE = /\bringwall ([a-z][^`"\\\n]*)/g;
const COMMENT = /^ *(?:\/\/|\/?\*).*$/gm;

/**
 * Returns the distinct commands that the runbook and `doctor` advise, without `ringwall`. A value that
 * a source fills in is written `${name}`.
 */
export function advisedCommands(): string[] {
  const sources = globSync(REMEDY_SOURCES, { cwd: ROOT })
    .filter((path) => !path.endsWith(".test.ts"))
    .map((path) => readFileSync(join(ROOT, path), "utf8").replaceAll(COMMENT, ""));
  const matches = [
    ...readPage("docs/runbook.md").matchAll(IN_RUNBOOK),
    ...sources.flatMap((text) => [...text.matchAll(IN_SOURCE)]),
  ];
  return [...new Set(matches.map(([, command = ""]) => command.trim()))];
}
