/** Chooses by health which endpoints get the calls to one dialled port. */

import type { Health } from "@ringwall/policy";
import { countWorkloads, type EndpointGroup, hasFamily } from "./endpoint-groups.ts";

/** The endpoints that one split has on one port. */
export interface PortPart {
  /** 0 for a weighted split, and from 1 for the fallbacks. */
  readonly level: number;
  readonly groups: readonly EndpointGroup[];
}

/** How a route treats endpoints that are not healthy. */
export interface HealthRules {
  readonly refusesFailing: boolean;
  /** True if a stopped endpoint counts as healthy, so that an agent's restart changes nothing. */
  readonly keepsStopped: boolean;
}

/** The endpoints that get a port's calls. They are all of one level. */
export interface PortChoice extends PortPart {
  readonly isPanic: boolean;
}

/**
 * The panic rule. It spans all splits, so that a split whose endpoints are down gives up its share.
 * It applies to each port by itself, so that bad health leaves no port without endpoints. Returns
 * undefined if the port refuses its calls.
 */
export function chooseEndpoints(
  candidates: readonly PortPart[],
  { refusesFailing, keepsStopped }: HealthRules,
): PortChoice | undefined {
  const parts = candidates.map(withoutReplaced);
  const good: Health[] = ["healthy", "terminating", ...(keepsStopped ? ["stopped" as const] : [])];
  const unheard: readonly Health[] = keepsStopped ? ["silent"] : ["stopped", "silent"];
  const count = (healths: readonly Health[]) => countWorkloads(having(parts, healths));
  const firstLevel = (healths: readonly Health[]): PortChoice | undefined => {
    const found = parts.filter((part) => having([part], healths).length > 0);
    if (found.length === 0) return undefined;
    const level = Math.min(...found.map((part) => part.level));
    const groups = having(
      found.filter((part) => part.level === level),
      healths,
    );
    return { level, groups, isPanic: groups.some(({ health }) => !good.includes(health)) };
  };
  const best = firstLevel(good);
  if (best === undefined)
    return firstLevel(unheard) ?? (refusesFailing ? undefined : firstLevel(["failing", "expired"]));
  if (having(parts, unheard).length === 0) return best;
  // So many hosts rarely die at once. More likely, they cannot reach the control plane.
  if (2 * count(unheard) > count([...good, ...unheard, "failing"]))
    return firstLevel([...good, ...unheard]);
  if (keepsStopped) return best;
  // An agent's restart must not take an address family away from the callers that use it.
  const restarting = parts.flatMap((part) => {
    const own = having([part], good);
    const others = own.length > 0 ? own : best.groups;
    return having([part], ["stopped"]).filter(({ family }) => !hasFamily(others, family));
  });
  return { ...best, groups: [...best.groups, ...restarting] };
}

/** As in kube-proxy, terminating pods stand in only while no endpoint of their family is ready. */
function withoutReplaced(part: PortPart): PortPart {
  const ready = having([part], ["healthy"]);
  const groups = part.groups.filter(
    ({ health, family }) => health !== "terminating" || !hasFamily(ready, family),
  );
  return { ...part, groups };
}

function having(parts: readonly PortPart[], healths: readonly Health[]): EndpointGroup[] {
  return parts.flatMap(({ groups }) => groups.filter(({ health }) => healths.includes(health)));
}
