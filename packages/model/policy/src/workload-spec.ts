import { DEFAULT_WEIGHT, type ServicePortMapping } from "@ringwall/endpointmeta";
import {
  type CheckResult,
  type ClusterPort,
  type EndpointRow,
  hasContainerSubnets,
  PortClass,
  Presence,
  Protocol,
  readContainerSubnets,
  Silence,
  type WorkloadRecord,
} from "@ringwall/wire";
import { bridgesOf } from "./bridges.ts";
import { NODE_LABEL } from "./cluster/labels.ts";
import { containerLabels } from "./containers/labels.ts";
import { withoutGrantLabel } from "./deadlines/grants.ts";
import { Interner } from "./interner.ts";
import type { CheckSpec, RowSpec, WorkloadSpec } from "./model.ts";

const stringMaps = new Interner<WorkloadSpec["labels"]>();

/**
 * V8 stores small integer keys in an array, so a map with the one key 443 takes 5 KB. Without
 * sharing, these maps are most of a service's memory. See https://v8.dev/blog/fast-properties.
 */
const portClasses = new Interner<RowSpec["portClasses"]>();

const rowLists = new Interner<WorkloadSpec["rows"]>();
/** The same lists by the frozen parts that replicas share, which saves computing their key. */
const frozenRows = new WeakMap<
  WorkloadRecord["rows"],
  { readonly clusterPorts: readonly ClusterPort[]; readonly specs: WorkloadSpec["rows"] }
>();
const stringLists = new Interner<readonly string[]>();

const PRESENCES: Readonly<Record<Presence, WorkloadSpec["presence"]>> = {
  [Presence.UNSPECIFIED]: "live",
  [Presence.LIVE]: "live",
  [Presence.STALE]: "stale",
  [Presence.DRAINING]: "draining",
  [Presence.EXPIRED]: "expired",
};

/**
 * Returns the name of a presence value. A value that this build does not know maps to `stale`, so
 * that it never removes the workload from peer sets.
 */
export function presenceName(presence: Presence): WorkloadSpec["presence"] {
  return PRESENCES[presence] ?? "stale";
}

/** Converts a stored workload record to the form used for rendering and analysis. */
export function workloadSpec(record: WorkloadRecord): WorkloadSpec {
  const { container, namespace, outbounds } = record;
  return {
    id: record.id,
    // A workload must not get another's grants by reporting its id as a label.
    labels: shared(
      stringMaps,
      container ? containerLabels(container) : withoutGrantLabel(record.labels),
    ),
    // The copy drops the spare capacity of a decoded array.
    addresses: record.addresses.slice(),
    rows: rowSpecs(record),
    outbounds: Object.isFrozen(outbounds)
      ? outbounds
      : stringLists.get(JSON.stringify(outbounds), () => outbounds.slice()),
    presence: presenceName(record.presence),
    enforced: record.enforced,
    ...(record.host !== "" && { host: record.host }),
    ...(record.presence === Presence.EXPIRED &&
      (record.keys.length > 0 || record.host !== "") && { isLapsed: true }),
    ...(record.rows.length > 0 &&
      record.host === "" &&
      record.node !== "" && { node: record.node }),
    ...(record.hasOldAgent && { hasOldAgent: true }),
    // Any agent can say that it takes them, but only a node may learn the cluster's endpoints.
    ...(record.takesNodeRoutes &&
      record.host === "" &&
      NODE_LABEL in record.labels && { holdsRoutes: true }),
    ...(container && { container: { project: container.project, namespace } }),
    ...bridgesOf(record),
    ...(hasContainerSubnets(record.attributes) && {
      containerSubnets: readContainerSubnets(record.attributes),
    }),
    ...(record.rows.length > 0 && healthOf(record)),
    ...(record.localAddresses.length > 0 && localOf(record)),
  };
}

function localOf(record: WorkloadRecord): Pick<WorkloadSpec, "local"> {
  const { host, container, localAddresses, publishedPorts } = record;
  const addresses = record.addresses.filter((address) => localAddresses.includes(address));
  if (host === "" || addresses.length === 0) return {};
  return { local: { addresses, mayBeRouted: container === undefined, publishedPorts } };
}

function healthOf(
  record: WorkloadRecord,
): Pick<WorkloadSpec, "mayReturn" | "silence" | "passing" | "check"> {
  const { presence, keys, draining, silence, check, hasRowChecks } = record;
  return {
    ...(presence === Presence.EXPIRED && keys.length > 0 && !draining && { mayReturn: true }),
    ...(silence && { silence: silenceName(silence) }),
    ...(check && !hasRowChecks && checkOf(check, record)),
  };
}

/** Returns when a silent workload's agent was last heard. A report can be stored after the silence has begun. */
export function lastHeardMs({ unheardUnixMs, timeUnixMs }: WorkloadRecord): number {
  return unheardUnixMs ?? Number(timeUnixMs);
}

function silenceName(silence: Silence): "stopped" | "silent" {
  return silence === Silence.STOPPED ? "stopped" : "silent";
}

function checkOf(result: CheckResult, record: WorkloadRecord): Pick<RowSpec, "passing" | "check"> {
  const { passing, flapping, isDoubted, silence } = result;
  const { beganUnixMs: beganMs = 0, endedUnixMs: endedMs = 0 } = result;
  const unheard = result.unheardUnixMs ?? (record.silence ? lastHeardMs(record) : undefined);
  const check: CheckSpec = {
    ...(flapping.length > 0 && { isFlapping: true }),
    ...(isDoubted && { isDoubted }),
    ...(beganMs > 0 && { beganMs }),
    ...(endedMs > 0 && { endedMs }),
    ...(silence && { silence: silenceName(silence) }),
    // The time of a silence is an estimate, and no endpoint must seem to have replaced itself.
    ...(unheard !== undefined && { unheardMs: Math.max(unheard, beganMs, endedMs) }),
  };
  return { passing: [...passing, ...flapping], ...(Object.keys(check).length > 0 && { check }) };
}

/** Replicas share one list, unless a row has an address or a check of its own. */
function rowSpecs(record: WorkloadRecord): WorkloadSpec["rows"] {
  const { rows, clusterPorts } = record;
  const convert = () =>
    rows.map((row) => ({
      service: row.service,
      address: row.address,
      port: row.port,
      ports: row.ports.slice(),
      portClasses: shared(portClasses, row.portClasses),
      weight: row.drainedWeight ?? row.weight,
      metadata: shared(stringMaps, row.metadata),
      ...servicePortsOf(row, clusterPorts),
      ...(row.check && checkOf(row.check, record)),
      ...(row.drainedWeight !== undefined && { isDrained: true as const }),
      ...terminationOf(row, clusterPorts),
    }));
  const hasAddress = rows.some(({ address, check }) => address !== "" || check !== undefined);
  if (hasAddress) return convert();
  const known = frozenRows.get(rows);
  if (known?.clusterPorts === clusterPorts) return known.specs;
  const specs = rowLists.get(JSON.stringify([rows, clusterPorts]), convert);
  if (Object.isFrozen(rows)) frozenRows.set(rows, { clusterPorts, specs });
  return specs;
}

/** A pod that another Service publishes is not draining, so its row is withheld by the weight 0. */
function terminationOf(
  { service, weight }: EndpointRow,
  clusterPorts: readonly ClusterPort[],
): Partial<Pick<RowSpec, "isTerminating" | "weight">> {
  const serves = clusterPorts.some((each) => each.service === service && each.terminatingPort);
  return serves ? { isTerminating: true, weight: weight || DEFAULT_WEIGHT } : {};
}

/** Adds to a pod's own mappings the ports of its Service, unless the pod itself serves that number. */
function servicePortsOf(
  row: EndpointRow,
  clusterPorts: readonly ClusterPort[],
): Pick<RowSpec, "servicePorts" | "ambiguousPorts" | "backendPorts"> {
  const serves = (protocol: Protocol, port: number) =>
    port in row.portClasses &&
    protocol === (row.portClasses[port] === PortClass.UDP ? Protocol.UDP : Protocol.TCP);
  const listed = clusterPorts
    .filter(({ service }) => service === row.service)
    .map((each) => ({ ...each, targetPort: each.terminatingPort ?? each.targetPort }));
  const own = listed.filter(({ port, targetPort }) => targetPort !== 0 && targetPort !== port);
  const ambiguousPorts = own.flatMap(({ protocol, port }) => (serves(protocol, port) ? port : []));
  // Of two mappings for one port, the later one counts.
  const servicePorts: ServicePortMapping[] = [
    ...own
      .filter((each) => serves(each.protocol, each.targetPort) && !serves(each.protocol, each.port))
      .map(({ protocol, port, targetPort }) => ({ protocol, servicePort: port, port: targetPort })),
    ...row.servicePorts.map(({ protocol, servicePort, port }) => ({ protocol, servicePort, port })),
  ];
  const leadsTo = ({ protocol, port }: ClusterPort) =>
    servicePorts.findLast((each) => each.protocol === protocol && each.servicePort === port)
      ?.port ?? (serves(protocol, port) ? port : 0);
  const backendPorts = listed
    .filter((each) => each.protocol !== Protocol.SCTP && each.targetPort !== leadsTo(each))
    .map(({ protocol, port, targetPort }) => ({ protocol, servicePort: port, port: targetPort }));
  return {
    ...(backendPorts.length > 0 && { backendPorts }),
    ...(servicePorts.length > 0 && { servicePorts }),
    ...(ambiguousPorts.length > 0 && { ambiguousPorts }),
  };
}

/**
 * Interns a copy, so that a later change of the record cannot affect other workloads. A frozen part is
 * shared already.
 */
function shared<Part extends object>(interner: Interner<Part>, part: Part): Part {
  if (Object.isFrozen(part)) return part;
  return interner.get(JSON.stringify(part), () => ({ ...part }));
}
