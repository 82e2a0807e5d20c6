import { type LiveFile, type Operator, PREVIOUS_RELEASE, readFeatureUses } from "@ringwall/client";
import { fileText } from "../output/file-text.ts";
import { type Check, listed, MAX_LISTED, ok } from "./check.ts";

const SUBJECT = "downgrade";

/** Names the documents that the previous release cannot read. Using a new feature is no warning. */
export async function downgradeChecks(
  operator: Operator,
  files: readonly LiveFile[],
): Promise<Check[]> {
  const uses = await readFeatureUses(operator, files);
  if (uses.length === 0) return [ok(SUBJECT, `${PREVIOUS_RELEASE} can read every document`)];
  return uses.map(({ feature, files }) => {
    const start = `${PREVIOUS_RELEASE} cannot read ${feature.name} in`;
    return {
      ...ok(SUBJECT, `${start} ${files.join(", ")}`),
      brief: `${start} ${listed(files.map(fileText))}${files.length > MAX_LISTED ? "; --json lists all" : ""}`,
      todo: `before a downgrade, ${feature.remedy}`,
    };
  });
}
