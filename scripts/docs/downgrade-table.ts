// Writes the list of what the previous release cannot read into the upgrade guide.
import {
  NEW_FEATURES,
  PREVIOUS_RELEASE,
} from "../../packages/operator/client/src/upgrade/new-features.ts";

const GENERATED = /(?<=<!-- generated from new-features\.ts -->\n).*?(?=<!-- end -->)/s;

/** Returns the guide with a current table. Throws if the guide has no place for it. */
export function withDowngradeTable(guide: string): string {
  if (!GENERATED.test(guide)) throw new Error("the upgrade guide has lost its generated table");
  return guide.replace(GENERATED, () => `\n${tableLines().join("\n")}\n\n`);
}

function tableLines(): string[] {
  if (NEW_FEATURES.length === 0)
    return [`This release has nothing that ${PREVIOUS_RELEASE} cannot read.`];
  return [
    `| ${PREVIOUS_RELEASE} does not know | before you downgrade | \`doctor\` finds it |`,
    "|---|---|---|",
    ...NEW_FEATURES.map(
      ({ name, remedy, documents }) => `| ${name} | ${remedy} | ${documents ? "yes" : "no"} |`,
    ),
  ];
}
