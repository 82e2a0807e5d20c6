import type { Outcome } from "@ringwall/changes";
import { count } from "@ringwall/client";
import { commitText } from "../shared/commit-result.ts";
import type { Report } from "./draft.ts";

/** Words the result of `label` or `mode`. `done` says what it did, such as "labelled db-1". */
export function editReport(
  { change, commit, modes }: Outcome,
  done: string,
  more: Report["data"] = {},
): Report {
  const { dryRun } = change;
  const puts = [...change.puts, ...change.removals];
  const data = { changed: puts.map(({ layer, path }) => `${layer}/${path}`), ...more };
  if (dryRun)
    return { data, lines: [`would have ${done}: ${count(puts.length, "document")} to write`] };
  const isSame = puts.length === 0 && modes.weakened.length === 0;
  const headline = isSame ? "nothing changed: already set as of" : `${done}:`;
  return { data, lines: [`${headline} ${commitText(commit)}`] };
}
