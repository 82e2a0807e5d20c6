import { isLaterCommit, sameInputs } from "@ringwall/streams";
import { EnforcementMode, type GuestPush } from "@ringwall/wire";
import type { BodyCache } from "../content/body-cache.ts";
import type { Logs } from "../logs/logs.ts";
import { checkClosing, isMemberHeld } from "../session/decision.ts";
import type { HostedGuests } from "./hosted-guests.ts";

export type ForeignClosing = Pick<GuestPush, "closeForeign" | "closingInputs" | "openForeign">;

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
  const closing: ForeignClosing = { closeForeign: [], closingInputs: [], openForeign: [] };
  const told = new Map<string, boolean>();
  const { link, members } = hosted;
  const { inputs } = logs.versions;
  for (const { workload } of link.status.foreignGuests) {
    const digest = logs.versions.heads.get(workload)?.digest;
    if (!digest || inputs === undefined) continue;
    const mode = bodies.modeOf(digest) || bodies.get(digest)?.policy.mode;
    if (mode === undefined) {
      loading();
      continue;
    }
    const closes = mode === EnforcementMode.ENFORCED;
    const isChanged = hosted.closesForeign.get(workload) !== closes;
    const closedAt = link.sync.closings.get(workload);
    const isInDoubt = checkClosing(link, workload, logs) !== undefined;
    if (closes) {
      // Inputs that may be lost are the only evidence of the loss, so they stay.
      const at = isInDoubt && closedAt !== undefined ? closedAt : inputs;
      // The guest may have left enforcement and returned since the host was told.
      const isRenewed =
        isLaterCommit(logs.config.weakenedBy(workload), closedAt) && !sameInputs(at, closedAt);
      if (isChanged || isRenewed) {
        link.sync.setClosing(workload, at);
        closing.closeForeign.push(workload);
        closing.closingInputs.push(at);
      }
    } else if (isChanged) {
      // Lost state may have enforced the guest. The held members cover a closing without inputs.
      if (isInDoubt || [link, ...members.values()].some((each) => isMemberHeld(each, logs)))
        continue;
      link.sync.setClosing(workload, undefined);
      closing.openForeign.push(workload);
    }
    told.set(workload, closes);
  }
  hosted.closesForeign = told;
  return closing;
}
