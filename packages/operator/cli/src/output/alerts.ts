import { NO_ALERT_SENDER } from "@ringwall/problems";
import type { ServiceStatusResponse } from "@ringwall/wire";

/** The `alerts` field of `status --json`. */
export interface AlertsJson {
  /** The instance that sends alerts; null if there is none. */
  readonly sender: string | null;
  /** A problem that concerns all sinks; empty if there is none. */
  readonly problem: string;
  readonly firing: readonly string[];
  readonly sinks: readonly {
    readonly name: string;
    readonly failing: boolean;
    readonly problem: string;
    readonly queued: number;
    readonly dropped: number;
    readonly lastDelivered: string | null;
  }[];
}

/** Returns the sender's report, or undefined if neither the sender nor the tree has a sink. */
export function alertsJson(
  services: readonly ServiceStatusResponse[],
  hasSinks: boolean,
): AlertsJson | undefined {
  const sender = services.find(({ alerts }) => alerts !== undefined);
  if (sender?.alerts === undefined) {
    return hasSinks ? { sender: null, problem: NO_ALERT_SENDER, firing: [], sinks: [] } : undefined;
  }
  const { problem, firing, sinks } = sender.alerts;
  return {
    sender: sender.instance,
    problem,
    firing,
    sinks: sinks.map(({ name, problem, queued, dropped, deliveredUnixMs }) => ({
      name,
      failing: problem !== "",
      problem,
      queued,
      dropped,
      lastDelivered:
        deliveredUnixMs === 0n ? null : new Date(Number(deliveredUnixMs)).toISOString(),
    })),
  };
}
