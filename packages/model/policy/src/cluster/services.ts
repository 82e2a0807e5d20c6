/** The Services of a Kubernetes cluster, as they are stored and as routes use them. */
import { type ClusterTakeover, clusterRoutesOf, serviceOf } from "@ringwall/routes";
import type { ClusterServiceSpec, Configuration, WorkloadSpec } from "../model.ts";
import { NAMESPACE_LABEL } from "./labels.ts";
import { upgradeServices } from "./old-texts.ts";
import {
  isIntact,
  type StoredClusterPolicies,
  type StoredRuleset,
  storedText,
} from "./stored-rulesets.ts";

type Essential = NonNullable<ClusterServiceSpec["essential"]>;

/** The essential Services that have the same name in nearly every cluster. */
export const WELL_KNOWN_SERVICES: ReadonlyMap<string, Essential> = new Map([
  ["default/kubernetes", "api-server"],
  ["kube-system/kube-dns", "dns"],
]);

const ESSENTIAL_TEXTS: Readonly<Record<Essential, string>> = {
  "api-server": "the API server",
  dns: "the cluster's DNS",
  ringwall: "a part of Ringwall",
};

const decoded = new WeakMap<StoredRuleset, ReadonlyMap<string, ClusterServiceSpec>>();

/** Says why no route may take over an essential Service. */
export function essentialServiceMessage(name: string, essential: Essential): string {
  return `${name} is ${ESSENTIAL_TEXTS[essential]}, and a route to it could lock Ringwall out; remove clusterIP`;
}

/** True for a pod whose node's agent routes its calls. */
export function isHostedPod({ host, labels }: WorkloadSpec): boolean {
  return host !== undefined && NAMESPACE_LABEL in labels;
}

/** True if any route has `clusterIP`. */
export function hasClusterRoutes({ routes }: Pick<Configuration, "routes">): boolean {
  return routes.some(({ clusterIP }) => clusterIP);
}

/** Encodes some Services for REGISTRY. */
export function storedServices(services: readonly ClusterServiceSpec[]): StoredRuleset {
  return storedText(JSON.stringify(services));
}

/** Adds the stored Services that routes with `clusterIP` name, as a destination or in a split. */
export function withClusterServices(
  configuration: Configuration,
  stored: StoredClusterPolicies,
): Configuration {
  if (!hasClusterRoutes(configuration)) return configuration;
  const names = clusterRoutesOf(configuration.routes)
    .flatMap(({ destinations, split }) => [...destinations, ...split.map(({ tags }) => tags)])
    .flatMap((tags) => serviceOf(tags) ?? []);
  return { ...configuration, clusterServices: readClusterServices(stored, new Set(names)) };
}

/** Returns the stored Services with these names, or all of them. */
export function readClusterServices(
  { index, rulesets }: StoredClusterPolicies,
  names?: Iterable<string>,
): ClusterServiceSpec[] {
  const digests = index?.servicePages?.digests ?? [];
  const pages = digests.flatMap((digest) => decode(rulesets.get(digest)) ?? []);
  const services = names
    ? [...names].flatMap((name) => pages.flatMap((page) => page.get(name) ?? []))
    : pages.flatMap((page) => [...page.values()]);
  return upgradeServices(services, index?.selectorlessServices);
}

/** Returns what a route may take over from kube-proxy, if anything, apart from the ports that it leaves. */
export function clusterTakeover(
  service: ClusterServiceSpec | undefined,
  leftPorts: readonly string[],
): ClusterTakeover | undefined {
  if (service === undefined || service.essential !== undefined) return undefined;
  const { addresses } = service;
  const ports = service.ports.filter(
    (port) => /^(tcp|udp)\//.test(port) && !leftPorts.includes(port),
  );
  return addresses.length > 0 && ports.length > 0 ? { addresses, ports } : undefined;
}

function decode(
  stored: StoredRuleset | undefined,
): ReadonlyMap<string, ClusterServiceSpec> | undefined {
  if (stored === undefined) return undefined;
  const known = decoded.get(stored);
  if (known !== undefined || !isIntact(stored)) return known;
  // The digest shows that this is a text that `storedServices` made.
  const services: ClusterServiceSpec[] = JSON.parse(stored.text);
  const page = new Map(services.map((service) => [service.name, service]));
  decoded.set(stored, page);
  return page;
}
