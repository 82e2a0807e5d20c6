import { findProblems, isCritical, type Problem } from "@ringwall/problems";
import type { ServiceStatusResponse } from "@ringwall/wire";
import { withDetails } from "./problem-groups.ts";

/** Returns one line for each required service that is down and each instance that is not ready. */
export function serviceProblems(
  services: readonly ServiceStatusResponse[],
  unresponsive: readonly string[] = [],
): string[] {
  return findProblems({ services, unresponsive })
    .filter((problem) => problem.type.topic === "services" && isCritical(problem))
    .map(problemSentence);
}

/** Describes a problem in one line that stands alone. */
export function problemSentence({ name, type, subject, ...finding }: Problem): string {
  const text = withDetails(finding.text, finding.details);
  if (name === "unread") return `not checked: ${text}`;
  if (subject === "") return text;
  if (type.about === "service") return `route ${subject}: ${text}`;
  if (name === "service-down") return `${subject} is down: ${text}`;
  return type.topic === "services" ? `${subject} is ${text}` : `${subject}: ${text}`;
}
