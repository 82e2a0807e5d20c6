import type { GuestFlowWatermark } from "@ringwall/wire";
import type { HostedGuests } from "../guests/hosted-guests.ts";

/**
 * Takes a host's flow watermarks for its guests. Nearly all advance to the same time, which goes into
 * the host's row. Only a guest with a new page of flows, or with another time, gets a new row.
 */
export function applyGuestWatermarks(
  hosted: HostedGuests,
  watermarks: readonly GuestFlowWatermark[],
  nowMs: number,
): void {
  const own = watermarks.filter(({ workload }) => hosted.members.has(workload));
  const byGuest = new Map(own.map((watermark) => [watermark.workload, watermark]));
  let latest = 0n;
  for (const { flowsUntilUnixS } of own) if (flowsUntilUnixS > latest) latest = flowsUntilUnixS;
  for (const { agent, status } of hosted.all) {
    const watermark = byGuest.get(agent.workload);
    status.setGuestFlowPosition(watermark ?? status, watermark?.flowsUntilUnixS === latest);
  }
  hosted.link.status.setGuestFlowsUntil(latest, nowMs);
}
