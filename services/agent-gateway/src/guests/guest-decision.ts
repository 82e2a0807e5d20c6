import { CLOCK_SKEW_MS, isBelow } from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";
import type { GuestRecord } from "../logs/guest-index.ts";
import type { Logs } from "../logs/logs.ts";
import type { Guest, Session } from "../session/session.ts";

/**
 * Returns why the guest's head cannot be attributed to its registered instance; empty if it can. A
 * pod can be recreated under the same id with other labels, and a head does not name its instance.
 * So the head must be rendered from a revision that has this instance, and from none that the
 * gateway has not read, which might have the next one. A container guest waits for the latter too,
 * because its head might allow an address whose holder the gateway does not know.
 */
export function whyNotForInstance({ agent, placement }: Guest, logs: Logs): string {
  const record = logs.registry.guests.get(agent.workload);
  if (record === undefined || (record.instance === "" && record.project === "")) return "";
  // The host already holds a head of this instance, and heads only advance.
  const isKnown = placement.instance === record.instance;
  const { inputs, refused } = logs.versions;
  const reached = logs.versions.reachedBy(agent.workload);
  if (!isKnown && (reached?.registryRevision ?? 0n) < record.sinceRevision) {
    return "not rendered yet";
  }
  const refusal = refused.get(agent.workload);
  if (!isKnown && refusal !== undefined) return `not rendered: ${refusal}`;
  return logs.hasReadRegistry(inputs?.registryRevision ?? 0n)
    ? ""
    : "the gateway has not yet read the registry that the policy is from";
}

/** True if the host has acknowledged the guest's registered instance and addresses. */
export function hasRecord({ agent, placement }: Guest, logs: Logs): boolean {
  return placement.delivered === logs.registry.guests.get(agent.workload);
}

/** Returns the instance and the addresses that go with the guest's next head. */
export function recordToSend({ agent, placement }: Guest, logs: Logs): GuestRecord | undefined {
  return placement.widened ?? logs.registry.guests.get(agent.workload);
}

/** True if the host's policy for the guest belongs to an earlier instance. */
export function hasEarlierInstance({ agent, placement }: Guest, logs: Logs): boolean {
  const record = logs.registry.guests.get(agent.workload);
  return (
    placement.instance !== "" && record !== undefined && record.instance !== placement.instance
  );
}

/**
 * True if a host may drop the policy of a guest that the registry does not assign to it. A missing
 * record alone is no proof: the registry may have lost it, or this gateway may not have read it.
 */
export function hasDeparted(guest: Guest, logs: Logs): boolean {
  const { agent, link, sync, placement } = guest;
  if (placement.hasLeft || hasMovedSince(guest, logs)) return true;
  const { inputs } = sync;
  const { generation, head } = logs.config;
  if (head === undefined || !(logs.hasInputs(inputs) || isOverruled(inputs, link, logs)))
    return false;
  if (inputs?.generation === generation && !logs.hasReadRegistry(inputs.registryRevision)) {
    return false;
  }
  const { registry } = logs;
  const host = registry.guests.get(agent.workload)?.host;
  if (host !== undefined) return host !== link.agent.workload;
  if (registry.has(agent.workload)) return isReplaced(guest, logs);
  const { versions } = logs;
  const isCurrent =
    versions.blocked === "" && !logs.isOverruled && !isBelow(versions.inputs, inputs);
  return isCurrent && (versions.heads.get(agent.workload)?.digest ?? "") === "";
}

/**
 * True if this gateway saw the guest placed on another host after its policy was rendered. It
 * compares times, so it applies only where a loss or an acceptance has made revisions incomparable.
 */
function hasMovedSince({ agent, link, sync }: Guest, logs: Logs): boolean {
  const record = logs.registry.guests.get(agent.workload);
  const renderedUnixMs = Number(sync.inputs?.registryTimeUnixMs ?? 0n);
  if (record === undefined || renderedUnixMs === 0) return false;
  if (sync.inputs?.generation === logs.config.generation && logs.hasInputs(sync.inputs))
    return false;
  const isLater = record.placedUnixMs > renderedUnixMs + CLOCK_SKEW_MS;
  return isLater && record.host !== link.agent.workload;
}

/**
 * True if a guest's `inputs` predate an acceptance that has released its host. An acceptance names
 * the lost commits that STATUS lists, and a guest that has left its host has no row there.
 */
export function isOverruled(inputs: Inputs | undefined, link: Session, logs: Logs): boolean {
  const hostInputs = link.sync.inputs;
  const isHostReleased = hostInputs !== undefined && logs.hasInputs(hostInputs);
  return isHostReleased && (inputs?.generation ?? 0n) < logs.config.generation;
}

/**
 * True if the guest's id now belongs to a host, or to another pod that has no host. Any other record
 * without a host may be the same pod, whose node has not joined again yet.
 */
function isReplaced({ agent: { workload }, placement }: Guest, { registry }: Logs): boolean {
  if (registry.keysOf(workload).length > 0 || registry.isOnHostNetwork(workload)) return true;
  const instance = registry.guests.instanceWithoutHost(workload);
  return instance !== undefined && ![placement.instance, placement.sentInstance].includes(instance);
}
