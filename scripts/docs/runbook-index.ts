// Writes the catalogue of problems into the runbook.
import { alertName, PROBLEMS, type ProblemType } from "../../packages/model/problems/src/index.ts";

const GENERATED = /(?<=<!-- generated from the catalogue of problems -->\n).*?(?=<!-- end -->)/s;

/** Returns the runbook with a current index. Throws if it lacks the index's place, or a section. */
export function withProblemIndex(runbook: string): string {
  if (!GENERATED.test(runbook)) throw new Error("the runbook has lost its generated index");
  const lines = [
    "| problem | line in `status` | severity | alert |",
    "|---|---|---|---|",
    ...Object.values(PROBLEMS).map((type) => row(type, runbook)),
  ];
  return runbook.replace(GENERATED, () => `\n${lines.join("\n")}\n\n`);
}

function row(type: ProblemType, runbook: string): string {
  const { title, topic, shownBy, severity, alert } = type;
  const heading = type.runbook ?? (alert && alertName(alert));
  const marks = [`\n## ${heading}\n`, `<a id="${heading?.toLowerCase()}">`];
  if (heading !== undefined && !marks.some((mark) => runbook.includes(mark)))
    throw new Error(`the runbook has no section for ${heading}`);
  const cells = [
    heading === undefined ? title : `[${title}](#${heading.toLowerCase().replaceAll(" ", "-")})`,
    shownBy === undefined ? `\`${topic}\`` : `${shownBy} only`,
    severity,
    alert === undefined ? "" : `\`${alert}\``,
  ];
  return `| ${cells.join(" | ")} |`;
}
