import { create } from "@bufbuild/protobuf";
import type { Engine } from "@ringwall/engine";
import { type Configuration, clusterHoldReason, followsCluster } from "@ringwall/policy";
import { type RenderSummary, RenderSummarySchema } from "@ringwall/wire";
import { routeProblems } from "./route-monitor.ts";

/** Keeps the answer to `service.status` well below the message size limit. */
const MAX_KEPT_ENFORCED = 5000;
const MAX_LISTED = 100;

/** Cached, because finding a reason visits every ruleset. */
const holdReasons = new WeakMap<Configuration, string>();

/** Summarizes a render for `ringwall status`. */
export function renderSummary(
  engine: Engine,
  configuration: Configuration,
  endpointProblems: ReadonlyMap<string, string>,
): RenderSummary {
  const { keptEnforced, routes } = engine;
  const omitsKeptEnforced = keptEnforced.size > MAX_KEPT_ENFORCED;
  const kept = omitsKeptEnforced ? [] : keptEnforced.values();
  const holdReason = holdReasons.get(configuration) ?? clusterHoldReason(configuration) ?? "";
  holdReasons.set(configuration, holdReason);
  return create(RenderSummarySchema, {
    keptEnforced: Array.from(kept, ({ id, declaredMode = "" }) => ({
      workload: id,
      declaredMode,
    })),
    omitsKeptEnforced,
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
