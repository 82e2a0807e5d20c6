/**
 * Finds the endpoints whose role another has taken since their agent was last heard. For example, the agent
 * of a primary stops, and then the standby's check begins to pass.
 */
import type { CheckSpec } from "@ringwall/policy";
import type { EndpointGroup } from "./endpoint-groups.ts";

/** The health checks of one split, by workload. */
export type SplitChecks = ReadonlyMap<unknown, CheckSpec>;

interface CheckedPart {
  readonly groups: readonly EndpointGroup[];
  readonly checks?: SplitChecks | undefined;
}

/** `parts` are those of one port, and `all` are the checks of the whole route. */
export function findReplaced(
  parts: readonly CheckedPart[],
  all: readonly SplitChecks[],
): ReadonlySet<EndpointGroup> {
  const unheard = parts.flatMap(({ groups }) => groups.filter(isUnheard));
  if (unheard.length === 0) return new Set();
  // One that passed beside it shows that the service has several at a time, so that a newcomer replaces nobody.
  const firstBeganMs = earliestPassing(parts);
  const lastBeganMs = latest(all, "beganMs");
  const lastPassedMs = Math.max(lastBeganMs, latest(all, "endedMs"));
  const isReplaced = ({ health, unheardMs = Infinity }: EndpointGroup) => {
    if (firstBeganMs !== undefined) return firstBeganMs > unheardMs;
    // Another's failure during an agent's restart says nothing about this endpoint.
    return (health === "stopped" ? lastBeganMs : lastPassedMs) > unheardMs;
  };
  return new Set(unheard.filter(isReplaced));
}

function isUnheard({ health, unheardMs }: EndpointGroup): boolean {
  return unheardMs !== undefined && (health === "stopped" || health === "silent");
}

/** Returns when the first of the endpoints that pass now began to. Undefined if none passes. */
function earliestPassing(parts: readonly CheckedPart[]): number | undefined {
  let earliestMs: number | undefined;
  for (const { groups, checks } of parts) {
    for (const { health, isDoubted, workloads } of groups) {
      if (isDoubted || (health !== "healthy" && health !== "flapping")) continue;
      for (const workload of workloads.keys())
        earliestMs = Math.min(earliestMs ?? Infinity, checks?.get(workload)?.beganMs ?? 0);
    }
  }
  return earliestMs;
}

function latest(all: readonly SplitChecks[], time: "beganMs" | "endedMs"): number {
  let latestMs = 0;
  for (const checks of all) {
    for (const check of checks.values()) latestMs = Math.max(latestMs, check[time] ?? 0);
  }
  return latestMs;
}
