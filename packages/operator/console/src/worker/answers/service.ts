import { OperatorError } from "@ringwall/basics";
import {
  endpointPortsText,
  type FlowSelection,
  formatIdList,
  type LoadedFlows,
  observedShares,
  percentText,
  portText,
  type ResolvedRoute,
  routeWarnings,
} from "@ringwall/client";
import { inboundTags, SERVICE_TAG } from "@ringwall/routes";
import type { RouteAnswer } from "../../shared/explain.ts";
import type { EndpointRow, ServiceAnswer, Share, ShareRow } from "../../shared/services.ts";
import { problemOf } from "../cached-value.ts";
import type { FleetView } from "../fleet-view.ts";
import type { FlowStore } from "../flow-store.ts";
import { routeAnswer, toSentence } from "./explain.ts";
import { type ServiceIndex, serviceIndex } from "./services.ts";

const MAX_ENDPOINTS = 200;
const MAX_GROUPS = 20;
const CALLERS_NAMED = 8;
const DAY_MS = 86_400_000;

/** Returns a cache key for the flows of a service's callers, and keeps them loading. */
export function serviceFlowStamp(fleetView: FleetView, flows: FlowStore, service: string): string {
  // A problem of the fleet's data is reported by the answer.
  const selection = fleetView.isRuled ? selectionOf(serviceIndex(fleetView), service) : undefined;
  return selection === undefined ? "" : flows.stamp(selection);
}

/** Describes one service. Undefined while the fleet is loading. Throws OperatorError for an unknown one. */
export function serviceAnswer(
  fleetView: FleetView,
  flows: FlowStore,
  service: string,
): ServiceAnswer | undefined {
  const index = serviceIndex(fleetView);
  if (index === undefined) return undefined;
  if (!index.endpoints.has(service) && !index.routes.has(service)) {
    throw new OperatorError("refused", `no workload serves or calls "${service}"`);
  }
  const { loaded, state } = readFlows(flows, selectionOf(index, service));
  const today = Math.floor(Date.now() / DAY_MS);
  const groups = routesOf(index, service).flatMap(([route, { first: sampled, lists, count }]) => {
    const explained = routeAnswer(
      fleetView,
      { workload: sampled[0] ?? "", service },
      !route.route?.followed,
    );
    if (explained === undefined) return [];
    const days = sampled
      .flatMap((id) => loaded?.table.days(id) ?? [])
      .filter(({ day }) => day === today);
    return {
      selected: explained.selected,
      ports: explained.ports,
      notes: explained.notes,
      warnings: Array.from(
        routeWarnings(index.estate, fleetView.model, route, lists.flat()),
        ([message, ids]) =>
          toSentence(ids.length === count ? message : `for ${formatIdList(ids)}: ${message}`),
      ),
      // The routes that do not match the first caller say nothing about the others.
      candidates: explained.candidates.filter(({ rank }) => rank !== "-"),
      callers: sampled.slice(0, CALLERS_NAMED),
      callerCount: count,
      sampled: sampled.length,
      clusterIps: [...new Set(route.cluster?.ports.map(({ virtualAddress }) => virtualAddress))],
      shares: shareRows(
        observedShares(
          index.model,
          route,
          days.flatMap((day) => [...day.flows(0)]),
        ),
      ),
      declaredPort: declaredPort(route, explained),
    };
  });
  const endpoints = endpointRows(index, service);
  return {
    endpoints: endpoints.slice(0, MAX_ENDPOINTS),
    endpointCount: endpoints.length,
    groups,
    moreGroups: Math.max(0, (index.routes.get(service)?.length ?? 0) - MAX_GROUPS),
    flows: state,
  };
}

/** The backends of a followed route share the calls to their own port only. */
export function shareRows(parts: ReturnType<typeof observedShares>): ShareRow[] {
  const shareOf = (fraction: number): Share => ({ fraction, percent: percentText(fraction) });
  const totals = new Map<string | undefined, number>();
  for (const { dialled, connections } of parts)
    totals.set(dialled, (totals.get(dialled) ?? 0) + connections);
  return parts.map(({ name, dialled, declared, connections }) => {
    const total = totals.get(dialled) ?? 0;
    const observed = total === 0 ? undefined : shareOf(connections / total);
    return { name, declared: shareOf(declared), observed, connections };
  });
}

function declaredPort({ route, ports }: ResolvedRoute, explained: RouteAnswer): string {
  const first = ports.find(({ isSecondary }) => !isSecondary);
  const isAlike = route ? explained.shares.length > 0 : explained.ports.length <= 1;
  return first === undefined || isAlike ? "" : `${portText(first)} over IPv${first.family}`;
}

function routesOf(index: ServiceIndex | undefined, service: string) {
  return (index?.routes.get(service) ?? []).slice(0, MAX_GROUPS);
}

/** The callers' own records are read, because each has all endpoints as of one moment. */
function selectionOf(index: ServiceIndex | undefined, service: string): FlowSelection | undefined {
  const workloads = routesOf(index, service).flatMap(([, callers]) => callers.first);
  return workloads.length === 0 ? undefined : { windowMs: DAY_MS, workloads, outbound: true };
}

function readFlows(
  flows: FlowStore,
  selection: FlowSelection | undefined,
): { loaded?: LoadedFlows; state: ServiceAnswer["flows"] } {
  try {
    const loaded = selection && flows.read(selection);
    return loaded?.isComplete
      ? { loaded, state: { state: "known", value: true } }
      : { state: { state: "loading" } };
  } catch (error) {
    return { state: { state: "problem", problem: problemOf(error) } };
  }
}

/** Those that are not healthy come first. */
function endpointRows({ endpoints, model }: ServiceIndex, service: string): EndpointRow[] {
  const labels = new Map(model.serversOf(service).map((each) => [each.workload.id, each.labels]));
  return (endpoints.get(service) ?? [])
    .map((view) => {
      const { workload, addresses, weight, health, reason, metadata } = view;
      const { [SERVICE_TAG]: _, ...tags } = inboundTags(
        service,
        labels.get(workload) ?? {},
        metadata,
      );
      const texts = Object.entries(tags).map(([key, value]) => `${key}=${value}`);
      return {
        workload,
        ...(view.slice !== undefined && { isSlice: true as const }),
        addresses,
        weight,
        health,
        reason,
        ports: endpointPortsText(view),
        tags: texts.sort(),
      };
    })
    .sort((a, b) => Number(a.health === "healthy") - Number(b.health === "healthy"));
}
