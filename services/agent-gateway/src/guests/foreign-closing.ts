import { EnforcementMode, type GuestPush } from "@ringwall/wire";
import type { BodyCache } from "../content/body-cache.ts";
import type { Logs } from "../logs/logs.ts";
import { isMemberHeld } from "../session/decision.ts";
import type { HostedGuests } from "./hosted-guests.ts";

export type ForeignClosing = Pick<GuestPush, "closeForeign" | "openForeign">;

/**
 * Returns what a host has yet to be told about the foreign guests that it lists, and records it as told.
 * The host closes the enforced ones on its own links. `loading` is called if a guest's mode is not known yet.
 */
export function takeForeignClosing(
  hosted: HostedGuests,
  logs: Logs,
  bodies: BodyCache,
  loading: () => void,
): ForeignClosing {
  const closing: ForeignClosing = { closeForeign: [], openForeign: [] };
  const told = new Map<string, boolean>();
  for (const { workload } of hosted.link.status.foreignGuests) {
    const digest = logs.versions.heads.get(workload)?.digest;
    if (!digest) continue;
    const mode = bodies.modeOf(digest) || bodies.get(digest)?.policy.mode;
    if (mode === undefined) {
      loading();
      continue;
    }
    const closes = mode === EnforcementMode.ENFORCED;
    const isChanged = hosted.closesForeign.get(workload) !== closes;
    // A lost commit may have enforced the guest.
    if (
      isChanged &&
      !closes &&
      [hosted.link, ...hosted.members.values()].some((each) => isMemberHeld(each, logs))
    )
      continue;
    told.set(workload, closes);
    if (isChanged) (closes ? closing.closeForeign : closing.openForeign).push(workload);
  }
  hosted.closesForeign = told;
  return closing;
}
