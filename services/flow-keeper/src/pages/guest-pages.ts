import type { FlowTable } from "@ringwall/analysis";
import { ApiFailure } from "@ringwall/bus";
import type { FlowPage } from "@ringwall/wire";
import type { RegistryView } from "../estate/registry-view.ts";

/** Maximum number of runs of one guest on one day. Each is a record of its own. */
const RUNS_PER_DAY = 100;
/** How far a host's clock may be ahead of the registry's, in seconds. */
const CLOCK_SKEW_S = 300;

/**
 * Checks that `host` may report this page of a guest. It must be the guest's host, or have been its
 * host when the run began. Throws ApiFailure.
 */
export function checkGuestPage(
  registry: RegistryView,
  table: FlowTable,
  {
    workload,
    host,
    page,
  }: { readonly workload: string; readonly host: string; readonly page: FlowPage },
): void {
  const runS = Number(page.run?.sinceUnixS ?? 0n);
  if (runS === 0) throw new ApiFailure("invalid", `the flow page of guest ${workload} has no run`);
  const days = table.days(workload);
  const stored = days.find((each) => each.runS === runS);
  const leftS = registry.formerGuests.leftS(workload, host);
  const wasHost = registry.hostOf(workload) === host || runS <= (leftS ?? -Infinity) + CLOCK_SKEW_S;
  // A stored run outlasts this instance's memory of departures.
  if (host === "" || !(stored === undefined ? wasHost : stored.host === host)) {
    throw new ApiFailure("denied", `${workload} was not a guest of ${host}`);
  }
  const others = days.filter((each) => each.day === page.day && each.runS !== runS);
  if (others.length >= RUNS_PER_DAY) {
    throw new ApiFailure("too_large", `${workload} has started ${RUNS_PER_DAY} times on one day`);
  }
}
