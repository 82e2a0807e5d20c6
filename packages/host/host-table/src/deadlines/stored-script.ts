/** Prepares a table's script for being loaded at an unknown time, without an agent. */
import { hasEnded, type TimeBounds } from "@ringwall/rendered";
import { RuleAction } from "@ringwall/wire";
import type { PolicyTable } from "../table/name-demand.ts";
import { replaceTimers, TIMER_SETS } from "./timers.ts";

/** The matches of `deadlineTerms`. It also matches quoted text, so that a comment is skipped. */
const CLOCK_MATCH = new RegExp(
  String.raw`"[^"]*"|meta time < (\d+)( meta mark & 0 \| \d+ @${TIMER_SETS.allow})?`,
  "g",
);
const NEVER = "meta time < 1";

/**
 * Adds what the rules with deadlines need to `script`, which loads `table`. Each load starts the timers
 * again, so an allow rule also needs the wall clock to be between `wallMs` and the time at which the rule
 * ends by that clock. A deny rule gets no timer. A rule that has ended matches under no clock.
 */
export function storedScript(
  script: string,
  { name, deadlines }: Pick<PolicyTable, "name" | "deadlines">,
  now: TimeBounds,
  wallMs: number = Date.now(),
): string {
  if (deadlines.size === 0) return script;
  const behindS = Math.max(0, Math.ceil((now.latestMs - wallMs) / 1000));
  const limited = script.replace(CLOCK_MATCH, (found, deadline?: string, timer?: string) => {
    if (deadline === undefined) return found;
    const expiresUnixS = Number(deadline);
    const action = timer === undefined ? RuleAction.DENY : RuleAction.ALLOW;
    if (hasEnded({ action, expiresUnixS }, now)) return NEVER;
    if (timer === undefined) return found;
    const fromS = Math.floor(wallMs / 1000);
    return `meta time >= ${fromS} meta time < ${expiresUnixS - behindS}${timer}`;
  });
  const allowing = deadlines.values().filter(({ set }) => set === TIMER_SETS.allow);
  return limited + replaceTimers(name, allowing, now);
}
