/** Draws a node with pods, a host beside it, and services with a ClusterIP and a route. */
import { create } from "@bufbuild/protobuf";
import { FleetModel } from "@ringwall/analysis";
import type { Configuration } from "@ringwall/policy";
import { SERVICE_TAG } from "@ringwall/routes";
import type { SeededRandom } from "@ringwall/testkit";
import {
  AgentState,
  PortClass,
  Protocol,
  WorkloadRecordSchema,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import { ADDRESSES, GUESTS, type Name } from "../kernel/guest-lab.ts";
import type { Exemptions } from "../oracle/exemptions.ts";
import { drawFleet, type Topology } from "./draw-fleet.ts";

export const HOSTS = ["node", "far"] as const;
export const MACHINES: readonly Name[] = [...HOSTS, ...GUESTS];
/** The pod on the node's network. */
const EXPORTER = "exporter";
const PODS = [...GUESTS, EXPORTER] as const;
export const WORKLOADS = [...HOSTS, ...PODS] as const;
type Workload = (typeof WORKLOADS)[number];

/** A protocol and a port. */
export interface Target {
  readonly protocol: "tcp" | "udp";
  readonly port: number;
}

export const TARGETS: readonly [Target, ...Target[]] = [
  { protocol: "tcp", port: 22 },
  { protocol: "tcp", port: 80 },
  { protocol: "tcp", port: 443 },
  { protocol: "udp", port: 80 },
  { protocol: "udp", port: 123 },
];

export const PROTOCOLS = { tcp: Protocol.TCP, udp: Protocol.UDP } as const;

/** A service. Its pods listen on the target, which is also what callers of its route dial. */
export interface Service extends Target {
  readonly name: string;
  readonly clusterIps: readonly string[];
  readonly clusterPort: number;
  readonly ready: readonly Workload[];
  readonly notReady: Workload | undefined;
  /** The weight that the route gives to each of `ready`. */
  readonly weights: readonly number[];
}

export interface DrawnCluster {
  readonly configuration: Configuration;
  readonly model: FleetModel;
  readonly services: readonly Service[];
  readonly exemptions: ReadonlyMap<string, Exemptions>;
}

const TOPOLOGY: Topology = {
  addresses: new Map<string, readonly string[]>([...Object.entries(ADDRESSES), [EXPORTER, []]]),
  // The last part of each family holds the ClusterIPs, which no rule may ever see.
  v4: {
    whole: "10.0.0.0/8",
    parts: ["10.1.0.1/32", "10.1.0.0/24", "10.244.0.0/24", "10.244.1.11/32", "10.96.0.0/16"],
  },
  v6: { whole: "fd00::/8", parts: ["fd01::2/128", "fd44::/63", "fd44::12/128", "fd96::/64"] },
};

/** Returns the machine whose network a workload uses. */
export function machineOf(workload: Workload): Name {
  return workload === EXPORTER ? "node" : workload;
}

export function drawCluster(chance: SeededRandom): DrawnCluster {
  const { configuration } = drawFleet(chance, TOPOLOGY);
  const services = [1, 2].map((number) => drawService(number, chance));
  const someTargets = (share: number) =>
    TARGETS.filter(() => chance.happens(share)).map(({ protocol, port }) => `${protocol}/${port}`);
  const prefixes = [TOPOLOGY.v4.whole, ...TOPOLOGY.v4.parts, ...TOPOLOGY.v6.parts] as const;
  const someEntries = () =>
    someTargets(0.25).map((each) =>
      chance.happens(0.5) ? `${each}@${chance.pick(prefixes)}` : each,
    );
  const exemptions = new Map<string, Exemptions>(
    HOSTS.map((id) => [
      id,
      {
        alwaysAccept: someEntries(),
        alwaysSend: someEntries(),
        fallback: someTargets(0.4),
        fallbackSend: someTargets(0.2),
      },
    ]),
  );
  const routes = services.map(({ name, ready, weights }, at) => ({
    name: `route-${at}`,
    sources: [{ [SERVICE_TAG]: "*" }],
    destinations: [{ [SERVICE_TAG]: name }],
    split: ready.map((pod, index) => ({
      weight: weights[index] ?? 0,
      tags: { [SERVICE_TAG]: name, pod },
    })),
  }));
  const outbounds = services.map(({ name }) => name);
  const hosts = HOSTS.map((id) =>
    create(WorkloadRecordSchema, {
      id,
      labels: { app: "fleet" },
      addresses: [...ADDRESSES[id]],
      leased: true,
      // A route matches a caller by a service that the caller serves.
      rows: [
        {
          service: "shop/caller",
          port: 9000,
          ports: [9000],
          portClasses: { 9000: PortClass.TCP },
          weight: 1,
        },
      ],
      outbounds,
    }),
  );
  const model = new FleetModel(
    [...hosts, ...PODS.map((id) => podRecord(id, services))],
    MACHINES.map((id) => statusOf(id, exemptions.get(id))),
  );
  return { configuration: { ...configuration, routes }, model, services, exemptions };
}

function drawService(number: number, chance: SeededRandom): Service {
  const [notReady, ...ready] = chance.shuffled(PODS).slice(0, chance.between(2, 4));
  return {
    ...chance.pick(TARGETS),
    name: `shop/service-${number}`,
    clusterIps: [`10.96.0.${number}`, `fd96::${number}`],
    clusterPort: chance.pick(TARGETS).port,
    ready,
    notReady,
    weights: ready.map((_, at) => chance.between(at === 0 ? 1 : 0, 2)),
  };
}

function podRecord(id: Workload, services: readonly Service[]) {
  const own = services.filter(({ ready, notReady }) => id === notReady || ready.includes(id));
  const addresses = [...ADDRESSES[machineOf(id)]];
  return create(WorkloadRecordSchema, {
    id,
    labels: { app: "fleet", pod: id },
    node: "node",
    ...(id === EXPORTER ? { hostNetwork: true } : { host: "node", addresses }),
    rows: own.flatMap(({ name, protocol, port, notReady }) =>
      addresses.map((address) => ({
        service: name,
        address,
        port,
        ports: [port],
        portClasses: { [port]: protocol === "tcp" ? PortClass.TCP : PortClass.UDP },
        weight: id === notReady ? 0 : 1,
      })),
    ),
    clusterPorts: own.map((service) => ({
      service: service.name,
      addresses: [...service.clusterIps],
      protocol: PROTOCOLS[service.protocol],
      port: service.clusterPort,
      targetPort: id === service.notReady ? 0 : service.port,
    })),
  });
}

function statusOf(workload: string, exempt: Exemptions | undefined) {
  return create(WorkloadStatusSchema, {
    workload,
    state: AgentState.SYNCED,
    session: 1n,
    ackedVersion: 1n,
    facts: exempt
      ? {
          always_accept: `${exempt.alwaysAccept}`,
          always_send: `${exempt.alwaysSend}`,
          fallback: `${exempt.fallback}`,
          fallback_send: `${exempt.fallbackSend}`,
        }
      : {},
  });
}
