import { abbreviateList } from "@ringwall/basics";
import type { GuestList } from "./guest.ts";
import { type GuestSource, runningGuests } from "./guest-source.ts";

const MAX_NAMES_SHOWN = 5;

/** Says that the stored policies of these guests are lost, and what follows from that. */
export function describeLostPolicies(workloads: readonly string[]): string {
  const names = abbreviateList(workloads, MAX_NAMES_SHOWN);
  return (
    `the last stored policy is missing or damaged for ${names}; ` +
    "such guests are closed until their policies arrive"
  );
}

/** Names the guests that may be running although the store has lost their policies. Empty if none. */
export function describeLostRunning(list: GuestList, source: GuestSource): string {
  const lost = findLostRunning(list, source);
  return lost.length === 0 ? "" : describeLostPolicies(lost);
}

function findLostRunning(list: GuestList, source: GuestSource): readonly string[] {
  if (!list.isLost && !list.lost?.length) return [];
  const running = runningGuests(source);
  if (running === undefined) return list.lost ?? [];
  const started = [...running.values()].filter(({ addresses }) => addresses.length > 0);
  const lost = new Set(list.lost);
  return started.map(({ workload }) => workload).filter((id) => list.isLost || lost.has(id));
}
