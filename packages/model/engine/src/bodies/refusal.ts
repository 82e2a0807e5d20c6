import { LIMITS, type LimitName } from "@ringwall/policy";

/** Why a workload can't be rendered: a limit with the actual and the allowed value. */
export interface Refusal {
  readonly limit: LimitName;
  readonly actual: number;
  readonly allowed: number;
}

/** Formats a refusal as one line, which is stored in batches and shown to users. */
export function refusalText({ limit, actual, allowed }: Refusal): string {
  return `${limit}: ${actual}, allowed are ${allowed}`;
}

/** Makes a refusal if the actual value is above the limit. */
export function refuseIfAbove(limit: LimitName, actual: number): Refusal | undefined {
  const allowed = LIMITS[limit];
  return actual > allowed ? { limit, actual, allowed } : undefined;
}
