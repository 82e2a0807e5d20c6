/** Chooses by health which endpoints get the calls to one dialled port. */

import type { Health } from "@ringwall/policy";
import { countWorkloads, type EndpointGroup, hasFamily } from "./endpoint-groups.ts";
import { findReplaced, type SplitChecks } from "./replacements.ts";

/** The endpoints that one split has on one port. */
export interface PortPart {
  /** 0 for a weighted split, and from 1 for the fallbacks. */
  readonly level: number;
  readonly groups: readonly EndpointGroup[];
  readonly checks?: SplitChecks | undefined;
}

/** How a route treats endpoints that are not healthy. */
export interface HealthRules {
  readonly refusesFailing: boolean;
  /** True if a stopped endpoint counts as healthy, so that an agent's restart changes nothing. */
  readonly keepsStopped: boolean;
  /** True if the calls must not go to more than one workload. */
  readonly expectsOne?: boolean;
  /** The checks of all the route's splits. */
  readonly checks?: readonly SplitChecks[];
}

/** The endpoints that get a port's calls. They are all of one level. */
export interface PortChoice extends PortPart {
  readonly isPanic: boolean;
  /** True if the route expects one workload, and these are several. They then get no calls. */
  readonly isContested?: boolean;
}

/** Returns the health that an endpoint counts as having in one route. */
type Grade = (group: EndpointGroup) => Health;

/**
 * Applies to each port by itself, so that bad health leaves no port without endpoints. Returns
 * undefined if the port refuses its calls for lack of one.
 */
export function chooseEndpoints(
  candidates: readonly PortPart[],
  rules: HealthRules,
): PortChoice | undefined {
  const parts = candidates.map(withoutStandIns);
  const grade = gradeEndpoints(parts, rules);
  const choice = applyPanicRule(parts, grade, rules);
  return choice && rules.expectsOne ? keepOne(choice, grade) : choice;
}

function gradeEndpoints(parts: readonly PortPart[], rules: HealthRules): Grade {
  const { refusesFailing, keepsStopped, expectsOne, checks = [] } = rules;
  const replaced = refusesFailing || keepsStopped ? findReplaced(parts, checks) : undefined;
  const plainGrade: Grade = (group) => {
    if (replaced?.has(group)) return refusesFailing ? "expired" : "silent";
    const { health } = group;
    return health === "terminating" || (health === "stopped" && keepsStopped) ? "healthy" : health;
  };
  // Damping never takes away the only endpoint that passes, and never hides a second primary.
  const isSure = (group: EndpointGroup) => plainGrade(group) === "healthy" && !group.isDoubted;
  const damps = !expectsOne && parts.some(({ groups }) => groups.some(isSure));
  const flapping = damps ? "failing" : "healthy";
  return (group) => (group.health === "flapping" ? flapping : plainGrade(group));
}

/** The rule spans all splits, so that a split whose endpoints are down gives up its share. */
function applyPanicRule(
  parts: readonly PortPart[],
  grade: Grade,
  { refusesFailing }: HealthRules,
): PortChoice | undefined {
  const having = (some: readonly PortPart[], healths: readonly Health[]) =>
    some.flatMap(({ groups }) => groups.filter((group) => healths.includes(grade(group))));
  const count = (healths: readonly Health[]) => countWorkloads(having(parts, healths));
  const firstLevel = (healths: readonly Health[]): PortChoice | undefined => {
    const found = parts.filter((part) => having([part], healths).length > 0);
    if (found.length === 0) return undefined;
    const level = Math.min(...found.map((part) => part.level));
    const groups = having(
      found.filter((part) => part.level === level),
      healths,
    );
    return { level, groups, isPanic: groups.some((group) => grade(group) !== "healthy") };
  };
  const unheard: readonly Health[] = ["stopped", "silent"];
  const best = firstLevel(["healthy"]);
  if (best === undefined)
    return firstLevel(unheard) ?? (refusesFailing ? undefined : firstLevel(["failing", "expired"]));
  if (having(parts, unheard).length === 0) return best;
  // So many hosts rarely die at once. More likely, they cannot reach the control plane.
  if (2 * count(unheard) > count(["healthy", ...unheard, "failing"]))
    return firstLevel(["healthy", ...unheard]);
  // An agent's restart must not take an address family away from the callers that use it.
  const restarting = parts.flatMap((part) => {
    const own = having([part], ["healthy"]);
    const others = own.length > 0 ? own : best.groups;
    return having([part], ["stopped"]).filter(({ family }) => !hasFamily(others, family));
  });
  return { ...best, groups: [...best.groups, ...restarting] };
}

/**
 * A silent endpoint gives way to one that passes. So does one whose check is in doubt, which makes a
 * switchover as fast with a patient check as with any other. Of two that claim the role, neither is safe.
 */
function keepOne(choice: PortChoice, grade: Grade): PortChoice {
  const heard = preferring(choice.groups, (group) => grade(group) === "healthy");
  const groups = preferring(heard, ({ isDoubted }) => !isDoubted);
  const isPanic = groups.some((group) => grade(group) !== "healthy");
  return { level: choice.level, groups, isPanic, isContested: countWorkloads(groups) > 1 };
}

function preferring(
  groups: readonly EndpointGroup[],
  test: (group: EndpointGroup) => boolean,
): readonly EndpointGroup[] {
  return groups.some(test) ? groups.filter(test) : groups;
}

/** As in kube-proxy, terminating pods stand in only while no endpoint of their family is ready. */
function withoutStandIns(part: PortPart): PortPart {
  const ready = part.groups.filter(({ health }) => health === "healthy");
  const groups = part.groups.filter(
    ({ health, family }) => health !== "terminating" || !hasFamily(ready, family),
  );
  return { ...part, groups };
}
