import { pendingCommitText } from "@ringwall/client";
import type { LinkAnswer } from "../../shared/queries.ts";
import type { ConnectionTracker } from "../connection-tracker.ts";
import type { FleetView } from "../fleet-view.ts";
import type { LiveFleet } from "../live-fleet.ts";

/** Returns the connection and control plane status shown above every screen. */
export function linkAnswer(
  link: ConnectionTracker,
  live: LiveFleet,
  fleetView: FleetView,
): LinkAnswer {
  const tree = live.configuration.value?.tree;
  return {
    state: link.name,
    command: link.command,
    ringwall: link.ringwall,
    user: link.user,
    role: link.role,
    heardUnixMs: live.heardUnixMs,
    downServices: (fleetView.isOld ? [] : (live.downServices ?? [])).map((name) => ({
      name,
      heardUnixMs: live.serviceTracker.answeredAt(name),
    })),
    serverProblems: live.serverProblems,
    holdAdvice: live.holdAdvice,
    held: live.held,
    acceptCommand: live.acceptCommand,
    environment: tree?.environment ?? "",
    waiting: pendingCommitText(tree?.waiting),
  };
}
