/** Decides which wide sets and inputs go with a guest's head. See ADR 23. */
import { failure, type Result, success } from "@ringwall/basics";
import type { Canonical } from "@ringwall/rendered";
import { wideSetsOf } from "@ringwall/streams";
import type { Inputs, WorkloadPolicy } from "@ringwall/wire";
import type { BodyObjects } from "../content/body-objects.ts";
import type { NamedSets } from "../content/wide-list.ts";
import { withoutWideSets } from "../logs/delivery-log.ts";
import type { Logs } from "../logs/logs.ts";
import type { Guest, Member } from "../session/session.ts";

/** What is sent with a guest's head. */
export interface Cut {
  readonly inputs: Inputs;
  /** Undefined if the body names none. */
  readonly wideSets: NamedSets | undefined;
  /** Has the members of those sets. */
  readonly policy: Canonical<WorkloadPolicy>;
}

/** True if the body that the host has for a guest names wide sets. A claim shows that by its inputs. */
export function namesWideSets({ sync, placement }: Guest): boolean {
  return Boolean(placement.onHost?.wideNames) || sync.inputs?.wideSets !== undefined;
}

/** False if the host may lack the current members of a wide set that it needs for the member. */
export function hasWideSets(member: Member, logs: Logs): boolean {
  if (member.link === undefined || !namesWideSets(member)) return true;
  return areCurrent(member.placement.setsOnHost, logs);
}

/** True if these are still the members of the sets. */
export function areCurrent(sets: NamedSets | undefined, { versions }: Logs): boolean {
  return sets !== undefined && sets.digest === versions.wideList?.select(sets.names)?.digest;
}

/** Returns what goes with the body of a guest's head, or why the body must not be sent now. */
export function cutFor(guest: Guest, { wideNames, policy }: BodyObjects, logs: Logs): Result<Cut> {
  const { agent } = guest;
  const { inputs, cut, wideList, refused } = logs.versions;
  if (wideNames === "") {
    if (inputs === undefined) return failure("not rendered yet");
    return success({ inputs: withoutWideSets(inputs), wideSets: undefined, policy });
  }
  // Its rules are from an earlier render, so newer members could allow what no policy did.
  const refusal = refused.get(agent.workload);
  if (refusal !== undefined) return failure(`not rendered: ${refusal}`);
  const isRead = cut !== undefined && wideList?.digest === wideSetsOf(cut) && logs.hasInputs(cut);
  const wideSets = isRead ? wideList.select(wideNames) : undefined;
  if (cut === undefined || wideList === undefined || wideSets === undefined)
    return failure("the gateway has not yet read the peers that it shares with other guests");
  return success({ inputs: cut, wideSets, policy: wideList.join(policy) });
}
