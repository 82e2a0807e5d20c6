import { routeModelOf } from "@ringwall/client";
import type { EffectiveWorkload } from "@ringwall/policy";
import type { WorkloadRoutes } from "../../shared/workloads.ts";
import type { FleetView } from "../fleet-view.ts";
import { routeAnswer } from "./explain.ts";

/** Every pod has all of its cluster's producer routes, which can be thousands. */
const FOLLOWED_SHOWN = 10;

/**
 * Describes a workload's routes as the Explain screen does: those of its outbounds, and then those
 * that a pod follows. Throws DataUnavailableError.
 */
export function workloadRoutes(
  fleetView: FleetView,
  caller: EffectiveWorkload | undefined,
): WorkloadRoutes {
  const estate = fleetView.ruled;
  if (estate === undefined || caller === undefined) return { rows: [], more: 0 };
  const model = routeModelOf(estate);
  const followed = [...model.followedOf(caller).values()];
  const routes = [...model.routesOf(caller), ...followed.slice(0, FOLLOWED_SHOWN)];
  const rows = routes.flatMap(({ service, route, ports, cluster }) => {
    const ask = { workload: caller.workload.id, service };
    const explained = routeAnswer(fleetView, ask, route?.followed !== true);
    if (explained === undefined) return [];
    const addresses = [...ports, ...(cluster?.ports ?? [])].map((port) => port.virtualAddress);
    return { ...explained, service, addresses: [...new Set(addresses)] };
  });
  return { rows, more: Math.max(0, followed.length - FOLLOWED_SHOWN) };
}
