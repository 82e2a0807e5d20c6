import type { Down } from "@ringwall/wire";
import { DEAD_INTERVALS, HEARTBEAT_MS } from "./contract.ts";
import type { OpenPhase } from "./phase.ts";

/** Pulse intervals without a message after which the agent may have been frozen. */
const SILENT_INTERVALS = 2;

/** The messages that have queued up for a frozen agent are read within this time. */
const BACKLOG_MS = 1000;

/**
 * Takes the grant for ClusterIPs from a message of the session. Call it before `lastSeenMs` is set.
 * A confirmation that follows a long silence is ignored, because it may be as old as that silence.
 */
export function followClusterLease(phase: OpenPhase, { body }: Down, nowMs: number): void {
  const silenceMs = Math.max(phase.pulseIntervalMs, HEARTBEAT_MS) * SILENT_INTERVALS;
  if (nowMs - phase.lastSeenMs > silenceMs) phase.resumedMs = nowMs;
  if (body.case !== "pulse") return;
  const mayBeOld = phase.resumedMs !== undefined && nowMs - phase.resumedMs < BACKLOG_MS;
  if (body.value.endsClusterLease) phase.clusterLease = { durationMs: 0 };
  else if (body.value.followsCluster && !mayBeOld) {
    phase.clusterLease = { durationMs: phase.pulseIntervalMs * DEAD_INTERVALS };
  }
}
