import { dataplaneOf } from "@ringwall/analysis";
import { servingTags } from "@ringwall/policy";
import {
  explainRoute,
  type Route,
  type RouteVerdict,
  type SplitShare,
  splitShares,
} from "@ringwall/routes";
import { OperatorError } from "./errors.ts";
import { type FleetSnapshot, findWorkload } from "./fleet.ts";

/** Which route a workload takes to a service, and why. */
export interface RouteView {
  readonly outbounds: readonly string[];
  readonly isDeclared: boolean;
  /** Undefined for the implicit route. */
  readonly selected: Route | undefined;
  /** Effective traffic share of each split. A split without endpoints gets none. */
  readonly shares: readonly SplitShare[];
  readonly verdicts: readonly RouteVerdict[];
}

/**
 * Evaluates every route for a calling workload and a service. Throws OperatorError if either is
 * unknown.
 */
export function routeView(estate: FleetSnapshot, id: string, service: string): RouteView {
  const caller = findWorkload(estate, id);
  checkService(estate, service);
  const dataplane = dataplaneOf(caller);
  const { selected, verdicts } = explainRoute(dataplane, service, estate.configuration.routes);
  return {
    outbounds: caller.outbounds,
    isDeclared: caller.outbounds.includes(service),
    selected,
    shares: splitShares(selected?.split ?? [], servingTags(estate.workloads)),
    verdicts,
  };
}

/** Rejects an unknown service, because a typo would otherwise appear to use the implicit route. */
function checkService({ workloads }: FleetSnapshot, service: string): void {
  const known = new Set(
    workloads.flatMap(({ workload, outbounds }) => [
      ...workload.rows.map((row) => row.service),
      ...outbounds,
    ]),
  );
  if (known.has(service)) return;
  const name = service.slice(service.indexOf("/") + 1);
  const near = [...known].filter((each) => each.includes(name) || each.startsWith(service));
  throw new OperatorError("refused", `no workload serves or calls "${service}"`, {
    hint:
      near.length > 0
        ? `did you mean ${near.sort().slice(0, 5).join(", ")}?`
        : "`ringwall get endpoints` lists the services",
  });
}

/** Formats a candidate route's rank as its numbers of exact and wildcard matches. */
export function rankText({ rank }: RouteVerdict): string {
  return rank === undefined ? "-" : `${rank.exact} exact + ${rank.wildcard} *`;
}
