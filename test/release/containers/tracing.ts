import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { eventually } from "@ringwall/testkit";
import { readPage } from "../../support/docs/pages.ts";
import { readSpans } from "../../system/telemetry/otlp-spans.ts";
import { readBlocks } from "./documented.ts";
import type { Workstation } from "./workstation.ts";

/** The value of COMPOSE_FILE that replaces the collector with a receiver. */
export const FILES_WITH_RECEIVER = "compose.yaml:test/release/containers/tracing.override.yaml";

const EXPORT_TIMEOUT_MS = 60_000;

/** Returns what the receiver has printed. */
type ReadExports = () => Promise<string>;

/** Waits until the receiver has printed metrics, and then makes the guide's commit. */
export async function commitWithTrace(
  workstation: Workstation,
  readExports: ReadExports,
): Promise<void> {
  const hasMetrics = (log: string) => log.includes("export /v1/metrics");
  await eventually("the metrics", readExports, hasMetrics, EXPORT_TIMEOUT_MS);
  const commit = async () => {
    const output = await workstation.run(`${readBlocks("traced-commit")} 2>&1`);
    // On an overloaded machine, the CLI gives up on its span.
    if (output.includes("no answer within"))
      await workstation.run(readBlocks("undo-traced-commit"));
    return output;
  };
  const isExported = (output: string) => !output.includes("cannot export");
  await eventually("a commit with its span", commit, isExported, 3 * EXPORT_TIMEOUT_MS);
}

/** Waits until the receiver has printed the spans that the table in docs/operations/tracing.md lists. */
export async function expectDocumentedTrace(readExports: ReadExports): Promise<void> {
  const rows = readPage("docs/operations/tracing.md").matchAll(/^\| (.+?) \| (ringwall-\S+) \|/gm);
  const documented = Array.from(rows, ([, name, service]) => `${service}: ${name}`);
  assert.notEqual(documented.length, 0, "docs/operations/tracing.md lists no spans");
  for (const workload of ["bastion-1", "db-1"]) {
    await eventually(
      `the trace from the CLI to ${workload}`,
      async () => findPath(await readExports(), workload),
      (path) => isDeepStrictEqual(path, documented),
      EXPORT_TIMEOUT_MS,
    );
  }
}

/** Returns the workload's latest `agent.apply` span and its ancestors, starting at the root. */
function findPath(log: string, workload: string): string[] {
  const spans = [...log.matchAll(/export \/v1\/traces (\w+) end/g)].flatMap(([, hex = ""]) =>
    readSpans(Buffer.from(hex, "hex")),
  );
  const byId = new Map(spans.map((span) => [span.spanId, span]));
  const last = spans.findLast(
    ({ name, attributes }) =>
      name === "agent.apply" &&
      attributes["ringwall.workload"] === workload &&
      attributes["ringwall.status"] === "applied",
  );
  const path: string[] = [];
  for (let span = last; span !== undefined; span = byId.get(span.parentId))
    path.unshift(`${span.service}: ${span.name}`);
  return path;
}
