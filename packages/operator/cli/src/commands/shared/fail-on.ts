import type { ConnectionChanges } from "@ringwall/client";
import { type ConnectionEffect, closesAnything, type FlowImpact, isSafe } from "@ringwall/client";
import { Option } from "commander";

/** Exit code when `--check` finds a change or drift, or a `--fail-on` condition is met. */
export const EXIT_CHECK_FAILED = 1;

/** The conditions that `--fail-on` accepts, each with its predicate. */
const FAIL_ON_CONDITIONS: Readonly<
  Record<string, (flows: ConnectionEffect, seen?: FlowImpact) => boolean>
> = {
  opens: nowOrLater(opensAnything),
  "opens-outside": nowOrLater(opensOutside),
  closes: nowOrLater(closesAnything),
  // Missing flow data counts as a failure: the closed connections may be in use.
  "closes-seen": (flows, seen) => (seen === undefined ? closesAnything(flows) : !isSafe(seen)),
  "would-open": nowOrOnceEnforced(opensAnything),
  "would-open-outside": nowOrOnceEnforced(opensOutside),
  "would-close": nowOrOnceEnforced(closesAnything),
};

/** `--fail-on` of the commands that preview a change. */
export function failOnOption(): Option {
  return new Option(
    "--fail-on <what...>",
    "exit with 1 if the change has one of these effects; would-… also counts unenforced workloads",
  ).choices(Object.keys(FAIL_ON_CONDITIONS));
}

/** True if a change meets one of the conditions that `--fail-on` names. */
export function meetsFailOn(
  conditions: readonly string[] | undefined,
  flows: ConnectionEffect,
  seen: FlowImpact | undefined,
): boolean {
  return (conditions ?? []).some((what) => FAIL_ON_CONDITIONS[what]?.(flows, seen));
}

/** A later deadline opens connections, and an earlier one closes them. An effect that is not known counts too. */
function nowOrLater(
  test: (changes: ConnectionChanges) => boolean,
): (flows: ConnectionEffect) => boolean {
  return (flows) => flows.isLaterUnknown === true || [flows, ...(flows.later ?? [])].some(test);
}

function nowOrOnceEnforced(
  test: (changes: ConnectionChanges) => boolean,
): (flows: ConnectionEffect) => boolean {
  return (flows) =>
    nowOrLater(test)(flows) || (flows.onceEnforced !== undefined && test(flows.onceEnforced));
}

function opensAnything(changes: ConnectionChanges): boolean {
  return changes.opens.length > 0 || opensOutbound(changes);
}

function opensOutside(changes: ConnectionChanges): boolean {
  return changes.opens.some(({ outside }) => outside) || opensOutbound(changes);
}

function opensOutbound({ outbound }: ConnectionChanges): boolean {
  return outbound !== undefined && outbound.opens.length > 0;
}
