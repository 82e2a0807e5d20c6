import { create } from "@bufbuild/protobuf";
import type { Engine } from "@ringwall/engine";
import {
  type Configuration,
  clusterHoldReason,
  findQuarantines,
  followsCluster,
} from "@ringwall/policy";
import { type RenderSummary, RenderSummarySchema } from "@ringwall/wire";
import { routeProblems } from "./route-monitor.ts";

/** Keeps the answer to `service.status` well below the message size limit. */
const MAX_KEPT_ENFORCED = 5000;
const MAX_QUARANTINED = 1000;
const MAX_LISTED = 100;

/** Cached, because finding these visits every ruleset. */
const findings = new WeakMap<Configuration, { holdReason: string; quarantined: string[] }>();

/** Summarizes a render for `ringwall status`. */
export function renderSummary(
  engine: Engine,
  configuration: Configuration,
  endpointProblems: ReadonlyMap<string, string>,
): RenderSummary {
  const { keptEnforced, routes } = engine;
  const omitsKeptEnforced = keptEnforced.size > MAX_KEPT_ENFORCED;
  const kept = omitsKeptEnforced ? [] : keptEnforced.values();
  const { holdReason, quarantined } = findings.get(configuration) ?? {
    holdReason: clusterHoldReason(configuration) ?? "",
    quarantined: findQuarantines(configuration).map(({ workload }) => workload),
  };
  findings.set(configuration, { holdReason, quarantined });
  return create(RenderSummarySchema, {
    keptEnforced: Array.from(kept, ({ id, declaredMode = "" }) => ({
      workload: id,
      declaredMode,
    })),
    omitsKeptEnforced,
    quarantined: quarantined.slice(0, MAX_QUARANTINED),
    quarantineCount: quarantined.length,
    followsCluster: followsCluster(configuration),
    clusterHoldReason: holdReason,
    routes: routeProblems(engine),
    endpointProblems: [...endpointProblems]
      .slice(0, MAX_LISTED)
      .map(([workload, message]) => ({ workload, message })),
    endpointProblemCount: endpointProblems.size,
    weightedServices: routes.weighted.slice(0, MAX_LISTED),
  });
}
