/** The checks that the version-keeper makes for a commit, and the client for a plan or the registry. */
import { abbreviateLines, count, OperatorError, type OperatorErrorDetails } from "@ringwall/basics";
import { deniedFlowText } from "@ringwall/client";
import { fileText } from "@ringwall/policy/paths";
import { FlowCheckVerdict } from "@ringwall/wire";
import type { Check } from "./facts.ts";

const MAX_LISTED = 10;
const OVERRIDE = "--override REASON";

/** Without a credential that can commit, the applying job's role is unknown. */
export const roles: Check = ({ roles: problems = [] }) =>
  (["operator", "wider-scope"] as const).flatMap((needs) => {
    const found = problems.filter((each) => each.needs === needs && each.isMissing !== false);
    if (found.length === 0) return [];
    const files = count(found.length, "file");
    const message =
      needs === "operator"
        ? `an author may not change ${files}`
        : `this author's scope does not cover ${files}`;
    const lines = found.map(({ path, reason }) => `${path}: ${reason}`);
    const hint =
      needs === "operator" ? "apply with the operator role" : "ask the team that owns them";
    return new OperatorError("denied", message, { lines, hint });
  });

/** Refuses a change that breaks a connection test. */
export const tests: Check = ({ tests: findings = [] }, { override }) => {
  const broken = findings.filter(({ warning }) => !warning);
  if (broken.length === 0 || override) return undefined;
  const reason = "a connection test fails";
  return new OperatorError("invalid", `${reason}; nothing was written`, {
    reason,
    lines: broken.map(({ file, line, message }) => `${fileText(file)}:${line}: ${message}`),
    hint: `change the rules or the test, or add ${OVERRIDE}`,
    goAhead: OVERRIDE,
    data: { tests: broken },
  });
};

/** Refuses a change that would cut recorded traffic, and under a strict guard one that may. */
export const flows: Check = ({ flows: guarded }, { override }) => {
  if (guarded === undefined || override) return undefined;
  const { answer, untilS } = guarded.impact;
  if (answer.verdict === FlowCheckVerdict.UNSAFE) {
    const lines = answer.broken.map((each) => deniedFlowText(each, untilS));
    return flowRefusal(true, { lines: abbreviateLines(lines, MAX_LISTED, answer.brokenCount) });
  }
  if (answer.verdict === FlowCheckVerdict.SAFE || !guarded.isStrict) return undefined;
  const gaps = answer.missing.map(({ workload, reason }) => `${workload}: ${reason}`);
  return flowRefusal(false, { lines: abbreviateLines(gaps, MAX_LISTED, answer.missingCount) });
};

/** Words the flow guard's refusal. `evidence` names the flows, or the gaps in the data. */
export function flowRefusal(
  isCertain: boolean,
  evidence: Pick<OperatorErrorDetails, "lines" | "findings">,
): OperatorError {
  const reason = isCertain
    ? "this would cut recorded traffic"
    : "this may cut traffic that was not recorded";
  return new OperatorError("invalid", `${reason}; nothing was written`, {
    ...evidence,
    reason,
    hint: `if that is intended, add ${OVERRIDE}`,
    goAhead: OVERRIDE,
  });
}
