/** What all callers' routes reach together. */
import { RouteModel } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { workloadSpec } from "@ringwall/policy";
import { serviceListOf, WorkloadSource } from "@ringwall/wire";
import type { FleetSnapshot } from "../fleet/fleet.ts";
import { listWorkloads } from "../fleet/registry.ts";
import type { Operator } from "../operator.ts";
import { readConfiguration } from "../tree/tree.ts";
import { routeModelOf } from "./route-view.ts";

/** A called service's virtual addresses. One is empty unless the routes of all callers offer its family. */
export interface ServiceAddresses {
  readonly outbound: string;
  readonly virtualAddressV4: string;
  readonly virtualAddressV6: string;
}

/** Returns the addresses of these services, or else of all, and whether a container calls one. Throws OperatorError. */
export function calledAddresses(
  fleet: FleetSnapshot,
  services: readonly string[],
): { readonly named: ServiceAddresses[]; readonly hasContainer: boolean } {
  const model = routeModelOf(fleet);
  const missing = services.filter((name) => !model.addresses.has(name));
  if (missing.length > 0)
    throw new OperatorError("refused", `no workload calls ${missing.join(", ")}`);
  const routes = [...new Set(model.fleet.flatMap((caller) => model.routesOf(caller)))];
  const named = [...model.addresses]
    .filter(([outbound]) => services.length === 0 || services.includes(outbound))
    .map(([outbound, { v4, v6 }]) => {
      const own = routes.filter(({ service }) => service === outbound);
      const [has4, has6] = ([4, 6] as const).map((family) =>
        own.every(({ families }) => families.includes(family)),
      );
      return {
        outbound,
        virtualAddressV4: has4 || !has6 ? v4 : "",
        virtualAddressV6: has6 ? v6 : "",
      };
    });
  const hasContainer = model.fleet.some(
    ({ workload, outbounds }) =>
      (workload.local ?? fleet.records.get(workload.id)?.container) !== undefined &&
      named.some(({ outbound }) => outbounds.includes(outbound)),
  );
  return { named, hasContainer };
}

/**
 * Returns the endpoints of routes whose agent may claim any service of their namespace. Names a
 * container by its host, because only that can have a list.
 */
export async function findUnlimitedEndpoints(operator: Operator): Promise<string[]> {
  const { workloads } = await listWorkloads(operator);
  const records = new Map(workloads.map((record) => [record.id, record]));
  const unlimited = workloads.filter(
    (record) =>
      record.source === WorkloadSource.AGENT &&
      record.rows.length > 0 &&
      serviceListOf(record, records) === undefined,
  );
  if (unlimited.length === 0) return [];
  const { configuration } = await readConfiguration(operator, undefined, { workloads });
  const model = new RouteModel(configuration, workloads.map(workloadSpec));
  const routes = new Set(model.fleet.flatMap((caller) => model.routesOf(caller)));
  const endpoints = new Set(
    [...routes]
      .flatMap(({ ports, excluded }) => [...ports.flatMap((port) => port.endpoints), ...excluded])
      .map(({ workload }) => workload),
  );
  const ids = unlimited
    .filter(({ id }) => endpoints.has(id))
    .map(({ id, host, container }) => (container === undefined ? id : host));
  return [...new Set(ids)].sort();
}
