/**
 * Evaluates connections straight from the API's field descriptions. It shares no code with the
 * translation, and expects valid policies with distinct priorities.
 */
import { BlockList } from "node:net";
import {
  type Cluster,
  type ClusterPod,
  type Connection,
  type End,
  type Labels,
  type Refusal,
  refusalOf,
} from "../../support/kubernetes/translated-cluster.ts";

/** An optional member, for which null means missing. */
type Maybe<T> = T | null | undefined;

export interface Selector {
  readonly matchLabels?: Maybe<Labels>;
  readonly matchExpressions?: Maybe<
    readonly { key: string; operator: string; values?: readonly string[] }[]
  >;
}

/** The members of every kind's peers and subjects. */
export interface Peer {
  readonly podSelector?: Maybe<Selector>;
  readonly namespaceSelector?: Maybe<Selector>;
  readonly ipBlock?: { cidr: string; except?: Maybe<readonly string[]> };
  readonly namespaces?: Selector;
  readonly pods?: { namespaceSelector: Selector; podSelector: Selector };
  readonly networks?: readonly string[];
  readonly nodes?: Selector;
}

interface Range {
  readonly start: number;
  readonly end: number;
}

export interface Port {
  readonly protocol?: Maybe<string>;
  readonly port?: Maybe<number | string>;
  readonly endPort?: number;
  readonly portNumber?: { protocol: string; port: number };
  readonly portRange?: Range & { protocol: string };
  readonly namedPort?: string;
}

export type ProtocolMatch = { readonly destinationNamedPort?: string } & {
  readonly [protocol in "tcp" | "udp" | "sctp"]?: {
    destinationPort: { number?: number; range?: Range };
  };
};

export interface Rule {
  readonly action?: string;
  readonly from?: Maybe<readonly Peer[]>;
  readonly to?: Maybe<readonly Peer[]>;
  readonly ports?: Maybe<readonly Port[]>;
  readonly protocols?: Maybe<readonly ProtocolMatch[]>;
}

export interface Policy {
  readonly kind: string;
  readonly metadata: { name: string; namespace?: string };
  readonly spec: {
    readonly podSelector?: Maybe<Selector>;
    readonly policyTypes?: Maybe<readonly string[]>;
    readonly tier?: string;
    readonly priority?: number;
    readonly subject?: Peer;
    readonly ingress?: Maybe<readonly Rule[]>;
    readonly egress?: Maybe<readonly Rule[]>;
  };
}

/** One side's view of a connection. */
interface Side {
  readonly cluster: Cluster<Policy>;
  readonly connection: Connection;
  readonly direction: "ingress" | "egress";
  readonly own: End;
  readonly other: End;
}

/** Returns the side that refuses a connection. */
export function evaluate(cluster: Cluster<Policy>, connection: Connection): Refusal {
  const { from, to } = connection;
  return refusalOf(
    allows({ cluster, connection, direction: "egress", own: from, other: to }),
    allows({ cluster, connection, direction: "ingress", own: to, other: from }),
  );
}

function allows(side: Side): boolean {
  const ofKind = (kind: string, tier?: string) =>
    side.cluster.policies.filter((each) => each.kind === kind && each.spec.tier === tier);
  const admin = [...ofKind("AdminNetworkPolicy"), ...ofKind("ClusterNetworkPolicy", "Admin")];
  const baseline = [
    ...ofKind("ClusterNetworkPolicy", "Baseline"),
    ...ofKind("BaselineAdminNetworkPolicy"),
  ];
  return (
    tierVerdict(admin, side) ??
    namespacedVerdict(ofKind("NetworkPolicy"), side) ??
    tierVerdict(baseline, side) ??
    true
  );
}

function tierVerdict(policies: readonly Policy[], side: Side): boolean | undefined {
  const rules = policies
    .filter(({ spec }) => isAdminPeer(spec.subject ?? {}, side.own, side))
    .sort((a, b) => (a.spec.priority ?? Infinity) - (b.spec.priority ?? Infinity))
    .flatMap(({ spec }) => spec[side.direction] ?? []);
  for (const { action, from, to, ports, protocols } of rules) {
    const peers = from ?? to ?? [];
    const accepts = action === "Accept" || action === "Allow";
    if (peers.some(({ nodes }) => nodes)) {
      if (accepts) continue;
      return false;
    }
    const isMatch =
      anyOrEmpty(ports, (port) => matchesAdminPort(port, side.connection)) &&
      anyOrEmpty(protocols, (match) => matchesProtocol(match, side.connection)) &&
      peers.some((peer) => isAdminPeer(peer, side.other, side));
    if (isMatch) return action === "Pass" ? undefined : accepts;
  }
  return undefined;
}

function namespacedVerdict(policies: readonly Policy[], side: Side): boolean | undefined {
  const { direction, own, other, connection } = side;
  const isolating = policies.filter(({ metadata, spec }) => {
    const defaults = spec.egress?.length ? ["Ingress", "Egress"] : ["Ingress"];
    const types = spec.policyTypes?.length ? spec.policyTypes : defaults;
    return (
      types.some((type) => type.toLowerCase() === direction) &&
      own.pod?.ns === metadata.namespace &&
      isPod(own, null, spec.podSelector, side)
    );
  });
  if (isolating.length === 0) return undefined;
  const isPeer = ({ ipBlock, namespaceSelector, podSelector }: Peer) =>
    ipBlock
      ? inCidr(ipBlock.cidr, other) && !ipBlock.except?.some((cidr) => inCidr(cidr, other))
      : isPod(other, namespaceSelector, podSelector, side) &&
        (Boolean(namespaceSelector) || other.pod?.ns === own.pod?.ns);
  return isolating
    .flatMap(({ spec }) => spec[direction] ?? [])
    .some(
      ({ from, to, ports }) =>
        anyOrEmpty(ports, (port) => matchesPort(port, connection)) &&
        anyOrEmpty(from ?? to, isPeer),
    );
}

function anyOrEmpty<T>(list: Maybe<readonly T[]>, test: (item: T) => boolean): boolean {
  return !list?.length || list.some(test);
}

function isAdminPeer({ namespaces, pods, networks }: Peer, end: End, side: Side): boolean {
  if (networks) return networks.some((cidr) => inCidr(cidr, end));
  return isPod(end, namespaces ?? pods?.namespaceSelector, pods?.podSelector, side);
}

function isPod({ pod }: End, namespaces: Maybe<Selector>, pods: Maybe<Selector>, side: Side) {
  if (!onPodNetwork(pod)) return false;
  const labels = { ...side.cluster.namespaces[pod.ns], "kubernetes.io/metadata.name": pod.ns };
  return selects(namespaces, labels) && selects(pods, pod.labels);
}

function onPodNetwork(pod: ClusterPod | undefined): pod is ClusterPod {
  return pod !== undefined && !pod.hostNetwork;
}

function selects(selector: Maybe<Selector>, labels: Labels): boolean {
  return (
    Object.entries(selector?.matchLabels ?? {}).every(([key, value]) => labels[key] === value) &&
    (selector?.matchExpressions ?? []).every(({ key, operator, values }) => {
      const holds = values ? values.some((value) => labels[key] === value) : key in labels;
      return holds === (operator === "In" || operator === "Exists");
    })
  );
}

const networks = new Map<string, boolean>();

function inCidr(cidr: string, { ip }: End): boolean {
  const key = `${cidr} ${ip}`;
  const known = networks.get(key);
  if (known !== undefined) return known;
  if (cidr.includes(":") !== ip.includes(":")) return false;
  const family = ip.includes(":") ? "ipv6" : "ipv4";
  const [address = "", length] = cidr.split("/");
  const list = new BlockList();
  list.addSubnet(address, Number(length), family);
  networks.set(key, list.check(ip, family));
  return list.check(ip, family);
}

function matchesPort({ protocol, port, endPort }: Port, connection: Connection): boolean {
  if ((protocol ?? "TCP") !== connection.protocol) return false;
  if (typeof port === "string") return hasName(port, connection);
  return !port || inRange({ start: port, end: endPort ?? port }, connection);
}

function matchesAdminPort({ portNumber, portRange, namedPort }: Port, connection: Connection) {
  if (namedPort) return hasName(namedPort, connection);
  if (portRange)
    return portRange.protocol === connection.protocol && inRange(portRange, connection);
  return portNumber?.protocol === connection.protocol && portNumber.port === connection.port;
}

function matchesProtocol(match: ProtocolMatch, connection: Connection): boolean {
  if (match.destinationNamedPort) return hasName(match.destinationNamedPort, connection);
  const byProtocol = { TCP: match.tcp, UDP: match.udp, SCTP: match.sctp }[connection.protocol];
  const { number, range } = byProtocol?.destinationPort ?? {};
  return range ? inRange(range, connection) : number === connection.port;
}

function inRange({ start, end }: Range, { port }: Connection): boolean {
  return start <= port && port <= end;
}

function hasName(name: string, { to: { pod }, port, protocol }: Connection): boolean {
  const ports = onPodNetwork(pod) ? (pod.ports ?? []) : [];
  return ports.some((own) => own.name === name && own.port === port && own.protocol === protocol);
}
