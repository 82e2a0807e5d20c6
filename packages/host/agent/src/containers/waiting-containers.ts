import { isDeepStrictEqual } from "node:util";
import { abbreviateList } from "@ringwall/basics";
import type { AdmittedProjects } from "@ringwall/rendered";
import type { DerivedBindings } from "../guests/rebind.ts";

const MAX_NAMES_SHOWN = 3;

/**
 * Says what the kernel's table still lacks for the containers of `projects`. Returns undefined once
 * every running one has its policy.
 */
export function describeWaiting(
  projects: AdmittedProjects,
  installed: DerivedBindings | undefined,
): string | undefined {
  const plan = installed?.inputs.containers;
  if (installed === undefined || plan === undefined || !isDeepStrictEqual(plan.projects, projects))
    return "the rules for this host's containers are not installed yet";
  const { guests } = installed.inputs.list;
  const waiting = plan.guests.filter(({ workload }) => {
    const held = guests.get(workload);
    return held === undefined || held.isDeparted;
  });
  const refused = waiting.find(
    ({ container }) => projects.get(container?.project ?? "")?.isWithdrawn,
  );
  if (refused !== undefined)
    return `${refused.workload} gets no policy, because no document admits its project any more`;
  if (waiting.length > 0)
    return `no policy has arrived for ${listed(waiting.map(({ workload }) => workload))}`;
  if (plan.reused.length === 0) return undefined;
  return `closed until the control plane knows its new holder: ${listed(plan.reused)}`;
}

function listed(names: readonly string[]): string {
  return abbreviateList(names, MAX_NAMES_SHOWN);
}
