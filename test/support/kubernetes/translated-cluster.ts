/** Decides connections in a cluster with the shipped translation, merge, engine and `decide`. */
import { create } from "@bufbuild/protobuf";
import { packetCidr } from "@ringwall/addresses";
import { renderPolicies } from "@ringwall/engine/testing";
import {
  type Budgets,
  KubernetesModel,
  kubernetesReports,
  podWorkloadId,
} from "@ringwall/kubernetes";
import { kubernetesRulesets, PolicyModel } from "@ringwall/kubernetes/policies";
import {
  admit,
  CLUSTER_FORMAT,
  type Configuration,
  containsCidr,
  storedRuleset,
  type WorkloadSpec,
  withClusterPolicies,
} from "@ringwall/policy";
import { decideOne, rulesInOrder } from "@ringwall/rendered/decide";
import { ClusterPolicyIndexSchema, parseProtocol, RuleDirection } from "@ringwall/wire";

export type Labels = Readonly<Record<string, string>>;

/** A port and a protocol as Kubernetes writes it, such as `TCP`. */
export interface Probe {
  readonly port: number;
  readonly protocol: string;
}

export interface ClusterPod {
  readonly ns: string;
  readonly name: string;
  readonly labels: Labels;
  readonly ips: readonly string[];
  readonly ports?: readonly (Probe & { readonly name?: string })[];
  readonly hostNetwork?: boolean;
  readonly nodeName?: string;
}

export interface Cluster<Policy = unknown> {
  readonly namespaces: Readonly<Record<string, Labels>>;
  readonly pods: readonly ClusterPod[];
  readonly policies: readonly Policy[];
}

/** One address of a pod, or an address outside the cluster. */
export interface End {
  readonly pod?: ClusterPod;
  readonly ip: string;
}

export interface Connection extends Probe {
  readonly from: End;
  readonly to: End;
}

/** The side that refuses a connection, or undefined if it is allowed. */
export type Refusal = "ingress" | "egress" | "both" | undefined;

/** Combines the verdicts of both sides. */
export function refusalOf(allowsEgress: boolean, allowsIngress: boolean): Refusal {
  if (allowsEgress) return allowsIngress ? undefined : "ingress";
  return allowsIngress ? "egress" : "both";
}

/** Returns the cluster as `kubectl get -o json` prints it. */
export function kubectlList({ namespaces, pods, policies }: Cluster): {
  kind: "List";
  items: unknown[];
} {
  const items = [
    ...Object.entries(namespaces).map(([name, labels]) => ({
      kind: "Namespace",
      metadata: { name, labels },
    })),
    ...pods.map(({ ns, name, labels, ips, ports = [], hostNetwork, nodeName }) => ({
      kind: "Pod",
      metadata: { namespace: ns, name, labels },
      spec: {
        nodeName,
        hostNetwork,
        containers: [
          { ports: ports.map(({ port, ...rest }) => ({ ...rest, containerPort: port })) },
        ],
      },
      status: { phase: "Running", podIPs: ips.map((ip) => ({ ip })) },
    })),
    ...policies,
  ];
  return { kind: "List", items };
}

/** Returns every probe between different ends of one family, of which at least one is a pod. */
export function connectionsOf(
  pods: readonly ClusterPod[],
  externals: readonly string[],
  probes: readonly Probe[],
): Connection[] {
  const ends: End[] = [
    ...pods.flatMap((pod) => pod.ips.map((ip) => ({ pod, ip }))),
    ...externals.map((ip) => ({ ip })),
  ];
  return ends.flatMap((from) =>
    ends
      .filter((to) => to.pod !== from.pod && to.ip.includes(":") === from.ip.includes(":"))
      .flatMap((to) => probes.map(({ port, protocol }) => ({ from, to, port, protocol }))),
  );
}

const EMPTY = { rulesets: [], services: [], addressGroups: [], routes: [], inventory: [] };
const DOCUMENT = { name: "cluster", scope: { "kubernetes.io/namespace?": ["*"] } };

/** Returns what `import kubernetes --policies` prints. Throws if admission refuses it. */
export function importedConfiguration(list: unknown): Configuration {
  const configuration = { ...EMPTY, rulesets: kubernetesRulesets(list).rulesets };
  const findings = admit(configuration);
  if (findings.length > 0) throw new Error(`not admitted: ${JSON.stringify(findings)}`);
  return configuration;
}

/** Translates, encodes and merges the policies as the registrar and the renderer do. */
export function followedConfiguration(
  { items }: { readonly items: readonly unknown[] },
  authored: Configuration = { ...EMPTY, kubernetesPolicies: [DOCUMENT] },
  budgets?: Budgets,
): Configuration {
  const [pods, policies] = [new KubernetesModel(), new PolicyModel(budgets)];
  for (const item of items) {
    pods.put(item);
    policies.put(item);
  }
  const stored = policies.translate(pods.pods()).rulesets.map(storedRuleset);
  const index = create(ClusterPolicyIndexSchema, {
    format: CLUSTER_FORMAT,
    rulesets: stored.map(({ digest }) => digest),
  });
  return withClusterPolicies(authored, {
    index,
    rulesets: new Map(stored.map((each) => [each.digest, each])),
  });
}

/** Returns the workloads of the pods in a list. */
export function podWorkloads(list: unknown): WorkloadSpec[] {
  return kubernetesReports(list).reports.map(
    ({ id, labels, addresses }): WorkloadSpec => ({
      id,
      labels,
      addresses,
      rows: [],
      outbounds: [],
      presence: "live",
      enforced: false,
    }),
  );
}

/** Translates and renders a cluster whose policies are followed, or else imported. */
export function translateCluster(
  cluster: Cluster,
  way: "follow" | "import" = "follow",
  budgets?: Budgets,
): (connection: Connection) => Refusal {
  const list = kubectlList(cluster);
  const configuration =
    way === "follow"
      ? followedConfiguration(list, undefined, budgets)
      : importedConfiguration(list);
  const workloads = podWorkloads(list);
  const bodies = new Map(
    Array.from(renderPolicies(configuration, workloads), ([id, policy]) => [
      id,
      [RuleDirection.INBOUND, RuleDirection.OUTBOUND].flatMap((way) => rulesInOrder(policy, way)),
    ]),
  );
  const contained = new Map<string, boolean>();
  const contains = (cidr: string, ip: string): boolean => {
    const key = `${cidr} ${ip}`;
    const result = contained.get(key) ?? containsCidr(cidr, packetCidr(ip));
    contained.set(key, result);
    return result;
  };
  const allows = ({ pod }: End, direction: RuleDirection, peer: End, probe: Probe): boolean => {
    if (pod === undefined) return true;
    const rules = bodies.get(podWorkloadId(pod.ns, pod.name));
    const protocol = parseProtocol(probe.protocol.toLowerCase());
    if (rules === undefined) throw new Error(`${pod.ns}/${pod.name} has no policy`);
    if (protocol === undefined) throw new Error(`unknown protocol ${probe.protocol}`);
    return decideOne(rules, { direction, protocol, port: probe.port }, ({ peerCidrs }) =>
      peerCidrs.some((cidr) => contains(cidr, peer.ip)),
    ).allowed;
  };
  return (connection) =>
    refusalOf(
      allows(connection.from, RuleDirection.OUTBOUND, connection.to, connection),
      allows(connection.to, RuleDirection.INBOUND, connection.from, connection),
    );
}
