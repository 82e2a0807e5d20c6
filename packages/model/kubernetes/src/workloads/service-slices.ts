import type { ClusterServiceSpec, EndpointSliceSpec } from "@ringwall/policy";
import { canonicalAddress, type EndpointSlice, readEndpointSlice } from "./endpoint-slice.ts";
import { asObject } from "./json.ts";
import { readMeta } from "./meta.ts";
import type { Service } from "./service.ts";

/** Limits a Service's addresses times their ports, each of which is in its callers' rules. */
const SLICE_SOCKETS_MAX = 1_000;

/** Limits the stored size of one namespace's slices, so that they displace no other's. */
const NAMESPACE_SLICE_CHARACTERS = 64 * 1024;

/** Holds a cluster's hand-written EndpointSlices, and adds them to their Services. */
export class ServiceSlices {
  /** By UID. Undefined while slices cannot be read. */
  #slices: Map<string, EndpointSlice> | undefined;

  /** Takes a full list, or `undefined` if the slices cannot be read. */
  replace(items: readonly unknown[] | undefined): void {
    this.#slices = items && new Map();
    for (const item of items ?? []) this.update(item, false);
  }

  /** Applies one event of the watch that follows the list. */
  update(value: unknown, isDeleted: boolean): void {
    const slice = isDeleted ? undefined : readEndpointSlice(asObject(value));
    if (slice !== undefined) this.#slices?.set(slice.uid, slice);
    else this.#slices?.delete(readMeta(asObject(value))?.uid ?? "");
  }

  /** Returns what routes need to know of all the cluster's Services. */
  describe(services: readonly Service[]): ClusterServiceSpec[] {
    const byService = Map.groupBy([...(this.#slices?.values() ?? [])], ({ service }) => service);
    const served = services.filter(({ routing }) => byService.has(routing.name));
    const clusterIps = new Set(services.flatMap((each) => each.clusterIps.map(canonicalAddress)));
    const described = new Map<Service, ClusterServiceSpec>();
    for (const own of Map.groupBy(served, ({ namespace }) => namespace).values()) {
      const sized = own.map((service) => {
        const slices = byService.get(service.routing.name) ?? [];
        return { service, slices, size: slices.reduce((sum, each) => sum + each.characters, 0) };
      });
      // Small ones go first, so that a huge one displaces no other.
      sized.sort((a, b) => a.size - b.size || (a.service.name < b.service.name ? -1 : 1));
      let characters = 0;
      for (const { service, slices, size } of sized) {
        characters += size;
        const fits = characters <= NAMESPACE_SLICE_CHARACTERS;
        described.set(service, fits ? withSlices(service, slices, clusterIps) : tooLarge(service));
      }
    }
    return services.map((service) => described.get(service) ?? this.#withoutSlices(service));
  }

  /** A Service without a selector always says whether its slices are known. */
  #withoutSlices({ routing, selector, clusterIps }: Service): ClusterServiceSpec {
    if (Object.keys(selector).length > 0 || clusterIps.length === 0) return routing;
    return { ...routing, ...(this.#slices ? { slices: [] } : { unknownSlices: "unread" }) };
  }
}

function tooLarge({ routing }: Service): ClusterServiceSpec {
  return { ...routing, unknownSlices: "too-large" };
}

function withSlices(
  service: Service,
  slices: readonly EndpointSlice[],
  clusterIps: ReadonlySet<string>,
): ClusterServiceSpec {
  const specs: EndpointSliceSpec[] = [];
  let sockets = 0;
  for (const slice of slices.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
    const ports = portsOf(service, slice);
    sockets += slice.endpoints.length * Math.max(1, Object.keys(ports).length);
    if (sockets > SLICE_SOCKETS_MAX) return tooLarge(service);
    // A call is translated only once, so it would get around that Service's own route.
    const endpoints = slice.endpoints.map((each) =>
      clusterIps.has(each.address) ? { ...each, state: "reserved-address" as const } : each,
    );
    specs.push({ name: slice.name, labels: slice.labels, ports, endpoints });
  }
  const hasHints = slices.some((slice) => slice.hasHints);
  return { ...service.routing, slices: specs, ...(hasHints && { hasTopologyHints: true }) };
}

/** A slice's port belongs to the Service's port with the same name and protocol. */
function portsOf(service: Service, slice: EndpointSlice): EndpointSliceSpec["ports"] {
  return Object.fromEntries(
    slice.ports.flatMap(({ name, protocol, port }) => {
      const own = service.ports.find((each) => each.name === name && each.protocol === protocol);
      const isRouted = own !== undefined && (protocol === "TCP" || protocol === "UDP");
      return isRouted ? [[`${protocol.toLowerCase()}/${own.port}`, port]] : [];
    }),
  );
}
