import { compareBytes } from "@ringwall/byte-order";
import type { FlowDirection } from "../flows/stored-day.ts";
import type { Application, Applications, LabelSelector } from "./applications.ts";

/** The protocols that a NetworkPolicy can name. */
export type PolicyProtocol = "TCP" | "UDP" | "SCTP";

/** An item of a rule's `ports`. Without a number, it is the whole protocol. */
export interface PolicyPort {
  readonly protocol: PolicyProtocol;
  readonly port?: number;
  readonly endPort?: number;
}

/** A network without some of its parts. */
export interface IpBlock {
  readonly cidr: string;
  readonly except?: readonly string[];
}

/** A source or destination in a rule. */
export interface PolicyPeer {
  readonly namespaceSelector?: LabelSelector;
  readonly podSelector?: LabelSelector;
  readonly ipBlock?: IpBlock;
}

/** An ingress or egress rule of a NetworkPolicy. */
export interface PolicyRule {
  readonly from?: readonly PolicyPeer[];
  readonly to?: readonly PolicyPeer[];
  readonly ports?: readonly PolicyPort[];
}

/** The other end of a connection. */
export type Remote = Application | IpBlock;

/** The ports that one remote end needs, by a key that sorts them. */
interface Grant {
  readonly remote: Remote;
  readonly ports: Map<string, PolicyPort>;
}

const DNS = { namespace: "kube-system", labels: { "k8s-app": "kube-dns" } } as const;

/** A resolver repeats a query over TCP if the answer is large, which a recording may never show. */
const DNS_PORTS: readonly PolicyPort[] = [
  { protocol: "UDP", port: 53 },
  { protocol: "TCP", port: 53 },
];

/** Collects the rules of one application in one direction. */
export class PolicyRules {
  readonly #subject: Application;
  readonly #isInbound: boolean;
  readonly #grants = new Map<string, Grant>();

  constructor(subject: Application, direction: FlowDirection) {
    this.#subject = subject;
    this.#isInbound = direction === "inbound";
  }

  allow(remote: Remote, port: PolicyPort): void {
    const isDns = port.port === 53 && port.protocol !== "SCTP";
    // `#dnsRules` covers every pod's queries to the cluster's DNS.
    if (isDns && "key" in remote && isClusterDns(this.#isInbound ? this.#subject : remote)) return;
    const key = "key" in remote ? remote.key : remote.cidr;
    const grant = this.#grants.get(key) ?? { remote, ports: new Map<string, PolicyPort>() };
    this.#grants.set(key, grant);
    for (const each of isDns ? DNS_PORTS : [port]) {
      grant.ports.set(`${each.protocol} ${String(each.port ?? 0).padStart(5)}`, each);
    }
  }

  /** Returns the rules. Peers share a rule only if they need the same ports. */
  write(applications: Applications): PolicyRule[] {
    const grants = sortedValues(this.#grants).map(({ remote, ports }) => ({
      peer: this.#peerOf(remote, applications),
      ports: sortedValues(ports),
    }));
    const rules = [...Map.groupBy(grants, ({ ports }) => JSON.stringify(ports)).values()].map(
      (group): PolicyRule => {
        const peers = group.map(({ peer }) => peer);
        return {
          ...(this.#isInbound ? { from: peers } : { to: peers }),
          ports: group[0]?.ports ?? [],
        };
      },
    );
    return [...rules, ...this.#dnsRules()];
  }

  #peerOf(remote: Remote, applications: Applications): PolicyPeer {
    if ("cidr" in remote) return { ipBlock: remote };
    const podSelector = applications.selectorOf(remote);
    if (remote.namespace === this.#subject.namespace) return { podSelector };
    return { namespaceSelector: namespaceSelector(remote.namespace), podSelector };
  }

  #dnsRules(): PolicyRule[] {
    if (this.#isInbound) {
      return isClusterDns(this.#subject)
        ? [{ from: [{ namespaceSelector: {} }], ports: DNS_PORTS }]
        : [];
    }
    const peer = {
      namespaceSelector: namespaceSelector(DNS.namespace),
      podSelector: { matchLabels: DNS.labels },
    };
    return [{ to: [peer], ports: DNS_PORTS }];
  }
}

function isClusterDns({ namespace, labels }: Application): boolean {
  return namespace === DNS.namespace && labels["k8s-app"] === DNS.labels["k8s-app"];
}

function namespaceSelector(name: string): LabelSelector {
  return { matchLabels: { "kubernetes.io/metadata.name": name } };
}

function sortedValues<Value>(map: ReadonlyMap<string, Value>): Value[] {
  return [...map].sort(([a], [b]) => compareBytes(a, b)).map(([, value]) => value);
}
