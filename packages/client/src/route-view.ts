import { dataplaneOf } from "@ringwall/analysis";
import { type EndpointExclusion, Isolation, rowAddresses, servingTags } from "@ringwall/policy";
import {
  explainRoute,
  inboundTags,
  type Route,
  type RouteVerdict,
  type SplitShare,
  selectorMatches,
  splitShares,
  type Tags,
} from "@ringwall/routes";
import { OperatorError } from "./errors.ts";
import { type FleetSnapshot, findWorkload } from "./fleet.ts";

/** An address at which a workload serves, but to which routes send no calls. */
interface ExcludedEndpoint {
  readonly workload: string;
  readonly address: string;
  readonly reason: EndpointExclusion;
}

/** Which route a workload takes to a service, and why. */
export interface RouteView {
  readonly outbounds: readonly string[];
  readonly isDeclared: boolean;
  /** Undefined for the implicit route. */
  readonly selected: Route | undefined;
  /** Effective traffic share of each split. A split without endpoints gets none. */
  readonly shares: readonly SplitShare[];
  readonly verdicts: readonly RouteVerdict[];
  /** The endpoints that match the route and are left out. */
  readonly excluded: readonly ExcludedEndpoint[];
  /** False if the route has no endpoint. */
  readonly isServed: boolean;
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
  const isolation = Isolation.of(
    estate.configuration,
    estate.workloads.map(({ workload }) => workload),
  );
  const serving = servingTags(estate.workloads, isolation);
  const splits = selected?.split ?? [{ weight: 1, tags: { service } }];
  const isTarget = (own: Tags) =>
    splits.some(({ weight, tags }) => weight > 0 && selectorMatches(tags, own));
  return {
    outbounds: caller.outbounds,
    isDeclared: caller.outbounds.includes(service),
    selected,
    shares: splitShares(selected?.split ?? [], serving),
    verdicts,
    excluded: excludedEndpoints(estate, isolation, isTarget),
    isServed: serving.some(isTarget),
  };
}

function excludedEndpoints(
  { workloads }: FleetSnapshot,
  isolation: Isolation,
  isTarget: (tags: Tags) => boolean,
): ExcludedEndpoint[] {
  return workloads.flatMap(({ workload, labels }) => {
    const reasons = new Map<string, EndpointExclusion>();
    for (const row of workload.rows) {
      if (!isTarget(inboundTags(row.service, labels, row.metadata))) continue;
      for (const address of rowAddresses(workload, row)) {
        const reason = isolation.exclusion(workload, row, address);
        if (reason !== undefined) reasons.set(address, reason);
      }
    }
    return Array.from(reasons, ([address, reason]) => ({ workload: workload.id, address, reason }));
  });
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
