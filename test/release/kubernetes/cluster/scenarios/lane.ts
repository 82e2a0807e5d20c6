import { isIPv6 } from "node:net";
import type { V1Service } from "@kubernetes/client-node";
import { connectionVerdict, FleetModel } from "@ringwall/analysis";
import { type FleetSnapshot, parseConnectionTarget } from "@ringwall/client";
import type { WorkloadStatus } from "@ringwall/wire";
import { apply, list, namespace, networkPolicy } from "../harness/kubectl.ts";
import { type Pod, startPods } from "../harness/pods.ts";
import { type Probe, Prober } from "../harness/prober.ts";
import { type Connection, PODS, PORTS, type PodName, type Scenario } from "./scenario.ts";

/** A Service forwards each port from a number that is this much lower. */
const SERVICE_OFFSET = 8000;

interface Member {
  readonly name: PodName;
  readonly pod: Pod;
  readonly serviceAddresses: readonly string[];
  readonly prober: Prober;
}

/** A NetworkPolicy object, and its name as `NAMESPACE.NAME`. */
export interface NamedPolicy {
  readonly name: string;
  readonly object: object;
}

/** One copy of the scenarios' pods and Services, in two namespaces. It runs one scenario at a time. */
export class Lane implements Disposable {
  readonly namespaces: { readonly x: string; readonly y: string };
  readonly #members: Member[] = [];

  constructor(number: number) {
    this.namespaces = { x: `scenario-${number}-x`, y: `scenario-${number}-y` };
  }

  get pods(): Pod[] {
    return this.#members.map(({ pod }) => pod);
  }

  /** Creates the namespaces, pods and Services, and waits until the pods are ready. */
  async start(nodes: readonly [string, string]): Promise<void> {
    const { x, y } = this.namespaces;
    const names = Object.keys(PODS) as PodName[]; // Object.keys widens the keys to string.
    const options = names.map((key) => {
      const { node, http, labels } = PODS[key];
      const name = key.slice("x/".length);
      const ports = [
        { name: "http", containerPort: http },
        { name: "stats", containerPort: 8080, protocol: "UDP" },
      ];
      const place = { namespace: key.startsWith("x/") ? x : y, node: nodes[node] };
      return { ...place, name, labels: { ...labels, app: name }, container: { ports } };
    });
    await apply([
      ...namespace(x, { team: "red" }),
      ...namespace(y, { team: "blue" }),
      ...options.map(serviceObject),
    ]);
    const pods = await startPods(options);
    const services = await list<V1Service>("services", "--all-namespaces");
    for (const [index, pod] of pods.entries()) {
      const service = services.find(
        ({ metadata }) => metadata?.namespace === pod.namespace && metadata.name === pod.name,
      );
      const name = names[index];
      const serviceAddresses = service?.spec?.clusterIPs;
      if (!name || !serviceAddresses) throw new Error(`${pod.id} has no Service`);
      this.#members.push({ name, pod, serviceAddresses, prober: new Prober(pod) });
    }
  }

  /** Returns the scenario's policies for this lane. Their names begin with `prefix`. */
  policies(scenario: Scenario, prefix: string): NamedPolicy[] {
    const cidrs = (name: PodName) =>
      this.#members
        .filter((member) => member.name === name)
        .flatMap(({ pod }) => pod.addresses)
        .map((address) => `${address}/${isIPv6(address) ? 128 : 32}`);
    const specs = scenario.policies({ y: this.namespaces.y, cidrs });
    return (["x", "y"] as const).flatMap((key) =>
      (specs[key] ?? []).map((spec, index) => ({
        name: `${this.namespaces[key]}.${prefix}-${index}`,
        object: networkPolicy(this.namespaces[key], `${prefix}-${index}`, spec),
      })),
    );
  }

  /** Probes every port of every pod from every pod, directly and through its Service. */
  async packetMismatches({ allows }: Pick<Scenario, "allows">): Promise<string[]> {
    const results = this.#members.map((from) => {
      const probes = this.#members.flatMap((to) =>
        PORTS.flatMap((port) => {
          const probe = (address: string, offset: number): Probe => ({
            address,
            port: Number.parseInt(port, 10) - offset,
            protocol: port.endsWith("tcp") ? "tcp" : "udp",
            // No policy can block a pod from reaching itself.
            isAllowed: from === to || allows(connection(from, to, port, address)),
          });
          return [
            ...to.pod.addresses.map((address) => probe(address, 0)),
            ...to.serviceAddresses.map((address) => probe(address, SERVICE_OFFSET)),
          ];
        }),
      );
      return from.prober.mismatches(probes);
    });
    return (await Promise.all(results)).flat();
  }

  /** Asks the function behind `ringwall explain` about every connection that `packetMismatches` probes. */
  explainMismatches(
    scenario: Scenario,
    fleet: FleetSnapshot,
    statuses: readonly WorkloadStatus[],
  ): string[] {
    const model = new FleetModel(fleet.registry.workloads, statuses);
    const mismatches: string[] = [];
    for (const from of this.#members) {
      for (const to of this.#members) {
        for (const port of PORTS) {
          const target = parseConnectionTarget(port);
          for (const address of [...to.pod.addresses, ...to.serviceAddresses]) {
            const query = {
              ...target,
              from: from.pod.addresses.find((each) => isIPv6(each) === isIPv6(address)) ?? "",
              to: address,
              port: target.port - (to.serviceAddresses.includes(address) ? SERVICE_OFFSET : 0),
            };
            const { allowed, reason } = connectionVerdict(fleet.configuration, model, query);
            if (allowed === (from === to || scenario.allows(connection(from, to, port, address))))
              continue;
            mismatches.push(`explain ${from.name} → ${to.name} (${address}) ${port}: ${reason}`);
          }
        }
      }
    }
    return mismatches;
  }

  [Symbol.dispose](): void {
    for (const { prober } of this.#members) prober[Symbol.dispose]();
  }
}

function connection(
  from: Member,
  to: Member,
  port: Connection["port"],
  address: string,
): Connection {
  return { from: from.name, to: to.name, port, family: isIPv6(address) ? 6 : 4 };
}

function serviceObject({ namespace, name }: Pick<Pod, "namespace" | "name">): V1Service {
  const ports = PORTS.map((text) => {
    const [number, protocol = ""] = text.split("/");
    const targetPort = Number(number);
    return {
      name: `${protocol}-${number}`,
      protocol: protocol.toUpperCase(),
      port: targetPort - SERVICE_OFFSET,
      targetPort,
    };
  });
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: { namespace, name },
    spec: {
      selector: { app: name },
      ipFamilyPolicy: "PreferDualStack",
      publishNotReadyAddresses: true,
      ports,
    },
  };
}
