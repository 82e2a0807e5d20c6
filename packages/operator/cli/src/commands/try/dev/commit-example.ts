import { OperatorError } from "@ringwall/basics";
import { requireAccepted } from "@ringwall/changes";
import { type Operator, readLiveTree, submit } from "@ringwall/client";
import type { StartUpRetry } from "../../../connection/start-up-retry.ts";
import { filesOfRepo } from "../../../input/find-files.ts";
import { readSources } from "../../../input/read-sources.ts";

/** Commits the example unless there is a commit already. Returns the number of its documents. */
export async function commitExample(
  operator: Operator,
  directory: string,
  environment: string,
  retry: StartUpRetry,
): Promise<number> {
  const files = await filesOfRepo(directory, environment);
  const sources = readSources(files, { layer: "core", environment });
  if (sources.findings.some((finding) => !finding.warning)) {
    throw new OperatorError("invalid", `${directory} can't be applied`, {
      findings: sources.findings,
    });
  }
  await retry("the first commit", async () => {
    // An attempt that timed out may have been stored, either by now or just before this one.
    const base = await readLiveTree(operator);
    if (base.head !== undefined) return;
    const outcome = await submit(operator, {
      base,
      puts: sources.puts,
      removals: [],
      message: "the example estate",
      environment,
      dryRun: false,
    });
    if (outcome.kind !== "conflict") requireAccepted(outcome, (file) => sources.origins.get(file));
  });
  return sources.puts.length;
}
