import { OperatorError } from "@ringwall/basics";
import { type Operator, readLiveTree, submit } from "@ringwall/client";
import { filesOfRepo } from "../../input/find-files.ts";
import { readSources } from "../../input/read-sources.ts";
import { requireAccepted } from "../commit-result.ts";

/** Commits the example to an empty configuration and returns the number of documents. */
export async function commitExample(
  operator: Operator,
  directory: string,
  environment: string,
): Promise<number> {
  const base = await readLiveTree(operator);
  const files = await filesOfRepo(directory, environment);
  const sources = readSources(files, { layer: "core", environment });
  if (sources.findings.some((finding) => !finding.warning)) {
    throw new OperatorError("invalid", `${directory} can't be applied`, {
      findings: sources.findings,
    });
  }
  const outcome = await submit(operator, {
    base,
    puts: sources.puts,
    removals: [],
    message: "the example estate",
    environment,
    dryRun: false,
  });
  requireAccepted(outcome, (file) => sources.origins.get(file));
  return sources.puts.length;
}
