import { MAX_CLOCK_SKEW_MS } from "@ringwall/bus/client";
import { type Check, fail, ok, warn } from "@ringwall/host-setup/check";
import type { Survey } from "../survey.ts";
import { problemChecks } from "./problem-checks.ts";

const SKEW_WARN_MS = 500;

/** Lists the problems of the servers and, for a cluster, the state of its quorum. */
export function serverChecks({ servers, isClustered }: Survey): Check[] {
  if (servers === undefined) return [];
  const checks = problemChecks({ servers });
  // A single server has no quorum, and no replicas to compare.
  if (!isClustered) return checks.filter(({ subject }) => subject === "server");
  return servers.quorum === "ok" ? [...checks, ok("quorum", servers.summary)] : checks;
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
