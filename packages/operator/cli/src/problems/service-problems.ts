import { findProblems, type Problem } from "@ringwall/problems";
import type { ServiceStatusResponse } from "@ringwall/wire";

/** Returns one line for each required service that is down and each instance that is not ready. */
export function serviceProblems(
  services: readonly ServiceStatusResponse[],
  unresponsive: readonly string[] = [],
): string[] {
  return findProblems({ services, unresponsive })
    .filter(({ type }) => type.failsCheck)
    .map(problemSentence);
}

/** Describes a problem in one line that stands alone. */
export function problemSentence({ name, type, subject, text }: Problem): string {
  if (subject === "") return text;
  if (name === "service-down") return `${subject} is down: ${text}`;
  return type.topic === "services" ? `${subject} is ${text}` : `${subject}: ${text}`;
}
