import { isDomainPattern, normalizeDomain, packetCidr } from "@ringwall/addresses";
import { isCidr } from "@ringwall/policy";
import { mapLabelValue } from "../workloads/pod-labels.ts";
import { invalid, readFields, readList, readOneOf } from "./fields.ts";
import { type Requirement, readSelector } from "./label-selector.ts";

/** The label with a namespace's name, which the API server sets on every namespace. */
export const NAMESPACE_NAME_LABEL = "kubernetes.io/metadata.name";

/** The pods that meet `pods`, in the namespaces that meet `namespaces`. */
export interface PodSelection {
  readonly namespaces: readonly Requirement[];
  readonly pods: readonly Requirement[];
}

/** A network without some of its parts. No prefix has host bits. */
export interface IpBlock {
  readonly cidr: string;
  readonly except: readonly string[];
}

/** A source or destination. */
export type Peer = PodSelection | IpBlock;

/** A destination by its normalized name, which may start with `*.`. */
export interface DomainPeer {
  readonly domain: string;
}

/** The peers of a rule that lists none. */
export const EVERY_ADDRESS: readonly IpBlock[] = [
  { cidr: "0.0.0.0/0", except: [] },
  { cidr: "::/0", except: [] },
];

/** Returns the requirements that select one namespace. */
export function inNamespace(name: string): Requirement[] {
  return [{ key: NAMESPACE_NAME_LABEL, operator: "In", values: [mapLabelValue(name)] }];
}

/** Reads a peer of a NetworkPolicy in `namespace`. */
export function readNetworkPolicyPeer(value: unknown, namespace: string): Peer {
  const fields = readFields(value, "a peer", ["ipBlock", "namespaceSelector", "podSelector"]);
  const { ipBlock, namespaceSelector, podSelector } = fields;
  const hasSelector = namespaceSelector !== undefined || podSelector !== undefined;
  if (hasSelector === (ipBlock !== undefined)) throw invalid("peer", value);
  if (hasSelector) {
    const namespaces =
      namespaceSelector === undefined ? inNamespace(namespace) : readSelector(namespaceSelector);
    return { namespaces, pods: readSelector(podSelector) };
  }
  const { cidr, except } = readFields(ipBlock, "ipBlock", ["cidr", "except"]);
  return { cidr: readCidr(cidr), except: readList(except, "except").map(readCidr) };
}

/** Reads the subject of a cluster-wide policy, or a peer of the same form. */
export function readAdminPods(value: unknown, field: string): PodSelection {
  const [key, member] = readOneOf(value, field, ["namespaces", "pods"]);
  if (key === "namespaces") return { namespaces: readSelector(member), pods: [] };
  const fields = readFields(member, "pods", ["namespaceSelector", "podSelector"]);
  return {
    namespaces: readSelector(fields.namespaceSelector),
    pods: readSelector(fields.podSelector),
  };
}

/** Reads a peer of a cluster-wide policy. `nodes` is not supported. */
export function readAdminPeer(value: unknown): (Peer | DomainPeer)[] {
  const [key, member] = readOneOf(value, "peer", ["namespaces", "pods", "networks", "domainNames"]);
  if (key === "namespaces" || key === "pods") return [readAdminPods(value, "peer")];
  const items = readList(member, key);
  if (items.length === 0) throw invalid(key, member);
  if (key === "domainNames") return items.map(readDomain);
  return items.map((cidr) => ({ cidr: readCidr(cidr), except: [] }));
}

function readDomain(value: unknown): DomainPeer {
  const domain = typeof value === "string" ? normalizeDomain(value) : "";
  if (!isDomainPattern(domain)) throw invalid("domain name", value);
  return { domain };
}

/** Kubernetes accepts host bits in a prefix and ignores them. */
function readCidr(value: unknown): string {
  if (typeof value !== "string" || !isCidr(value)) throw invalid("CIDR", value);
  return packetCidr(value);
}
