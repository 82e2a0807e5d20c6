import type { AlertSinkStatus, ServiceStatusResponse } from "@ringwall/wire";
import { count } from "../count.ts";
import { isoTime } from "../pending-commit.ts";
import { timeText } from "../time.ts";
import { createIssue, type StatusIssue } from "./status-issue.ts";

/** The problem of a configuration that has sinks, while no instance reports on them. */
export const NO_ALERT_SENDER =
  "no version-keeper is sending alerts, so the firing ones are unknown";

/** Returns the firing alerts, and whatever keeps alerts from being sent. */
export function alertIssues(
  services: readonly ServiceStatusResponse[],
  hasSinks: boolean,
): StatusIssue[] {
  const alerts = services.find((service) => service.alerts !== undefined)?.alerts;
  if (alerts === undefined)
    return hasSinks ? [createIssue("alert-delivery", "", NO_ALERT_SENDER)] : [];
  return [
    ...alerts.firing.map((event) => createIssue("alert", event, "firing")),
    ...(alerts.problem === "" ? [] : [createIssue("alert-delivery", "", alerts.problem)]),
    ...alerts.sinks
      .filter(({ problem }) => problem !== "")
      .map((sink) => createIssue("alert-delivery", sink.name, sinkText(sink), [sink.problem])),
  ];
}

/** Describes a sink's deliveries. */
export function sinkText({ problem, deliveredUnixMs, queued, dropped }: AlertSinkStatus): string {
  const delivered =
    deliveredUnixMs === 0n
      ? "nothing sent yet"
      : `last delivery ${timeText(isoTime(deliveredUnixMs))}`;
  return [
    problem === "" ? delivered : "failing",
    ...(queued === 0 ? [] : [`${count(queued, "notification")} waiting`]),
    ...(dropped === 0 ? [] : [`${dropped} dropped`]),
  ].join(", ");
}
