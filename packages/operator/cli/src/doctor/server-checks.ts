import { MAX_CLOCK_SKEW_MS } from "@ringwall/bus/client";
import { hasQuorum, type ServerReport } from "@ringwall/wire";
import { type Check, fail, ok, warn } from "./check.ts";

const SKEW_WARN_MS = 500;

/** Lists each faulty server and, for a cluster, the state of its quorum. */
export function serverChecks(report: ServerReport | undefined, isClustered: boolean): Check[] {
  if (report === undefined) {
    const found = "not checked: your role may not, and no version-keeper reports on them";
    return isClustered ? [warn("servers", found, "ask an admin to run ringwall doctor")] : [];
  }
  const faults = report.problems.map(({ detail, repair }) => fail("server", detail, repair));
  if (!isClustered) return faults;
  return [
    ...faults,
    checkQuorum(report),
    ...report.unchecked.map((reason) => warn("servers", `not checked: ${reason}`, "")),
  ];
}

function checkQuorum(report: ServerReport): Check {
  const subject = "quorum";
  const { quorum, summary, problems } = report;
  if (quorum === "ok") return ok(subject, summary);
  if (!hasQuorum(report)) {
    const todo = "get most servers running and connected; hosts keep their policy meanwhile";
    return fail(subject, summary, todo);
  }
  return problems.some(({ kind }) => kind !== "clock")
    ? fail(subject, summary, "repair that server before you stop another")
    : warn(subject, summary, "ringwall topology apply --replicas 3");
}

/** Checks this machine's clock, given its distance from most NATS servers' clocks. */
export function checkLocalClock(skewMs: number | undefined): Check {
  const subject = "clock";
  if (skewMs === undefined) return warn(subject, "not checked: no NATS server told its time", "");
  const found = `${Math.round(skewMs)} ms from the NATS server's clock`;
  if (skewMs < SKEW_WARN_MS) return ok(subject, found);
  const todo = "synchronise both clocks with NTP: reported rollout times are off by this amount";
  return skewMs < MAX_CLOCK_SKEW_MS ? warn(subject, found, todo) : fail(subject, found, todo);
}
