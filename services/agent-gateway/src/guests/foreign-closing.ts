import { partitionOf } from "@ringwall/streams";
import { EnforcementMode, type GuestPush } from "@ringwall/wire";
import type { BodyCache } from "../content/body-cache.ts";
import type { Logs } from "../logs/logs.ts";
import type { HostedGuests } from "./hosted-guests.ts";

export type ForeignClosing = Pick<GuestPush, "closeForeign" | "openForeign">;

/**
 * Returns what a host has yet to be told about the foreign guests that it lists, and records it as told.
 * It closes one that is enforced and has no address on its registered host. While it has one, the
 * listing may only prepare a move, and closing the address would cut this host's guests off from it.
 */
export function takeForeignClosing(
  hosted: HostedGuests,
  logs: Logs,
  bodies: BodyCache,
): ForeignClosing {
  const closing: ForeignClosing = { closeForeign: [], openForeign: [] };
  const told = new Map<string, boolean>();
  for (const { workload } of hosted.link.status.foreignGuests) {
    const digest = logs.partition(partitionOf(workload)).heads.get(workload)?.digest;
    const record = logs.registry.guests.get(workload);
    // The host's next heartbeat finds a body that is still being loaded.
    const body = digest ? bodies.get(digest) : undefined;
    if (body === undefined || record === undefined) continue;
    const closes = record.addresses === "" && body.policy.mode === EnforcementMode.ENFORCED;
    told.set(workload, closes);
    if (hosted.closesForeign.get(workload) === closes) continue;
    (closes ? closing.closeForeign : closing.openForeign).push(workload);
  }
  hosted.closesForeign = told;
  return closing;
}
