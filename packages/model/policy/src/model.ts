/**
 * The authored model: what people declare, after the documents were read. Selectors are plain
 * objects here (AND over keys, OR over values); `packages/labels` interns them.
 */
import type { ServicePortMapping } from "@ringwall/endpointmeta";
import type { Route } from "@ringwall/routes";
import type { PublishedPort } from "@ringwall/wire";
import type { EndpointSliceSpec, UnknownSlices } from "./cluster/slice-spec.ts";

/** Authored selector. `@ringwall/labels` describes its keys. Empty matches nothing. */
export type SelectorSpec = Readonly<Record<string, readonly string[]>>;

/** Enforcement mode as written in documents, weakest first. */
export type ModeName = "visibility" | "simulation" | "enforced";

/**
 * The tier of a ruleset: `admin` comes before ordinary rulesets, `baseline` after them. `default`
 * comes last. It holds Kubernetes' default for pods, and documents cannot use it.
 */
export type TierName = "admin" | "baseline" | "default";

/** What a rule does with a connection that it matches. */
export type ActionName = "allow" | "deny" | "pass";

/**
 * A source or destination. Write a selector, a network or `domain:NAME` as text, or a map with exactly
 * one of `workloads`, `addressGroup`, `cidr` and `domain`.
 */
export interface PeerSpec {
  /** The workloads whose labels match, or `"*"` for every workload. */
  readonly workloads?: SelectorSpec;
  /** Name of an address group. */
  readonly addressGroup?: string;
  /** A network such as `10.0.0.0/8`, one address, or a range such as `10.0.0.5-10.0.0.20`. */
  readonly cidr?: string;
  /** A name such as `api.example.com` or `"*.example.net"`. Only in outbound allow rules. */
  readonly domain?: string;
  /** Networks to leave out of `cidr` or `addressGroup`. */
  readonly except?: readonly string[];
}

/** A protocol name such as `tcp`, or an IP protocol number such as `89`. */
export type ProtocolText = string;

/** An ICMP type name such as `echo-request`, or a number. */
export type IcmpTypeText = string;

/** One port such as `22`, or a range such as `6000-6010`. */
export type PortText = string;

/** Protocol and ports. */
export interface EntrySpec {
  /** `tcp`, `udp`, `sctp`, `icmp`, `gre`, `esp`, `ah`, `vrrp`, another IP protocol's number, or `any`. */
  readonly protocol: ProtocolText;
  /** Only for `tcp`, `udp` and `sctp`. Every port when absent. Must not be empty. */
  readonly ports?: readonly PortText[];
  /**
   * Only for `icmp`. Every type when absent. A name such as `echo-request` covers ICMP and ICMPv6.
   * A number means that number in both; `v4-8` and `v6-128` select one of them.
   */
  readonly types?: readonly IcmpTypeText[];
}

/** A key that a rule or a Service can have in a document. The reader turns it into entries. */
export interface WrittenPorts {
  /** Such as `[8080, 6000-6010, 53/udp, icmp]`. A bare port is TCP. */
  readonly ports?: readonly PortText[];
}

/** Matches connections with its peers on at least one of its ports, services or entries. */
export interface RuleSpec {
  /** UUID; derived from name or content when absent. */
  readonly id?: string;
  /** The name shown in traces, counters and explanations. */
  readonly name?: string;
  /** A note for people, such as a ticket number. It has no effect. */
  readonly description?: string;
  /** Default true. */
  readonly enabled?: boolean;
  /** When the rule ends, as a time with a zone such as `2027-03-01T18:00Z`. Never when absent. */
  readonly expires?: string;
  /** Optional. Must be `inbound` under `rules` and `outbound` under `outbound`. */
  readonly direction?: string;
  /** `allow` (default), `deny`, or `pass` to skip to the next tier. The last two need a tier. */
  readonly action?: ActionName;
  /** The sources of an inbound rule or the destinations of an outbound rule; at least one. */
  readonly peers: readonly PeerSpec[];
  /** Limits an inbound allow rule to up to 8 of a host's interfaces, such as `wg0` or `"tailscale*"`. */
  readonly interfaces?: readonly string[];
  /** Names of services. */
  readonly services?: readonly string[];
  /** The long form of `ports`, which can also name a whole protocol. */
  readonly entries?: readonly EntrySpec[];
}

/** Rules for a set of workloads. Set `rules`, `outbound` or both. */
export interface RulesetSpec {
  /** Unique among rulesets, and the name of its folder. */
  readonly name: string;
  /** A note for people, such as a ticket number. It has no effect. */
  readonly description?: string;
  /** Default true. */
  readonly enabled?: boolean;
  /** `admin` is evaluated before ordinary rulesets, `baseline` after them. Ordinary when absent. */
  readonly tier?: TierName;
  /** Order within the tier: 0 to 1000, lowest first. Default 500. Only with a tier. */
  readonly priority?: number;
  /** Selects the workloads that the rules apply to. With a tier, `"*"` is every workload. */
  readonly scope: SelectorSpec;
  /** Inbound rules. In an ordinary ruleset, this key denies whatever no ordinary rule allows. */
  readonly rules?: readonly RuleSpec[];
  /** Outbound rules. In an ordinary ruleset, this key denies whatever no ordinary rule allows. */
  readonly outbound?: readonly RuleSpec[];
}

/** Protocols and ports under a name that rules use. Set `ports`, `entries` or both. */
export interface ServiceSpec {
  /** The name that rules refer to. */
  readonly name: string;
  /** A note for people, such as a ticket number. It has no effect. */
  readonly description?: string;
  /** The long form of `ports`, which can also name a whole protocol. */
  readonly entries: readonly EntrySpec[];
}

/** Networks under a name that rules use. */
export interface AddressGroupSpec {
  /** The name that rules refer to. */
  readonly name: string;
  /** A note for people, such as a ticket number. It has no effect. */
  readonly description?: string;
  /** Networks such as `10.0.0.0/8`, addresses or address ranges. */
  readonly cidrs: readonly string[];
}

/** Flat tags; a value `*` in a selector matches any value. */
export type Tags = Readonly<Record<string, string>>;

/** One share of the connections, or a fallback. */
export interface SplitSpec {
  /** A whole number. The share is this weight divided by the sum of all weights. Required, except in a fallback. */
  readonly weight: number;
  /** Tags of the endpoints that receive this share, including `service`. */
  readonly tags: Tags;
  /** The split gets all calls while no split before it has a healthy endpoint, and otherwise none. Fallbacks come last, and their order counts. Default false. */
  readonly fallback?: boolean;
}

/** Which endpoints a caller of a service gets. The most specific route wins. */
export interface TrafficRouteSpec {
  /** The route's mesh; default `default`. */
  readonly mesh?: string;
  /** Empty when absent; part of its folder: `<namespace>/<name>`. */
  readonly namespace?: string;
  /** Unique in its namespace. */
  readonly name: string;
  /** A note for people, such as a ticket number. It has no effect. */
  readonly description?: string;
  /** Tags or labels of the callers that use the route. `*` matches any value. */
  readonly sources: readonly Tags[];
  /** The called service, given by the tag `service` alone. */
  readonly destinations: readonly Tags[];
  /** Where the connections go. */
  readonly split: readonly SplitSpec[];
  /** Pods take the route when they dial the destination's Kubernetes Service. Default false. */
  readonly clusterIP?: boolean;
  /** Refuse calls instead of sending them to endpoints that are failing or expired. Default false. */
  readonly refuseFailing?: boolean;
  /** Reset the open connections to an endpoint when the route stops using it. Default false. */
  readonly resetConnections?: boolean;
  /** Expect one endpoint, and refuse calls while several pass. It needs both options above, and no `clusterIP`. Default false. */
  readonly singleEndpoint?: boolean;
}

/** A TrafficRouteSpec, or a followed route that `withClusterPolicies` added. */
export type RouteSpec = Route & Pick<TrafficRouteSpec, "description">;

/** A Service of the Kubernetes cluster that the registrar follows. */
export interface ClusterServiceSpec {
  /** `namespace/service`. */
  readonly name: string;
  /** Its ClusterIPs in byte order. Empty for a headless or ExternalName Service. */
  readonly addresses: readonly string[];
  /** Such as `tcp/80`, in byte order. */
  readonly ports: readonly string[];
  readonly hasSessionAffinity?: true;
  readonly hasLocalTrafficPolicy?: true;
  /** From `trafficDistribution`. A Service that prefers the node prefers the zone next. */
  readonly prefers?: "node" | "zone";
  /** Set if kube-proxy may follow hints that do not come from `trafficDistribution`. */
  readonly hasTopologyHints?: true;
  /** Its hand-written slices. A Service without a selector has this field or `unknownSlices`. */
  readonly slices?: readonly EndpointSliceSpec[];
  readonly unknownSlices?: UnknownSlices;
  /** Set if Ringwall depends on the Service, so that no route may take it over. */
  readonly essential?: "api-server" | "dns" | "ringwall";
}

/** Labels and mode of one workload or of every workload that a selector matches. */
export interface InventorySpec {
  /** If several selectors match, the first name in byte order wins for each label. */
  readonly name: string;
  /** A note for people, such as a ticket number. It has no effect. */
  readonly description?: string;
  /** Id of one workload. Exactly one of `workload` and `selector` is set. */
  readonly workload?: string;
  /** Selects every workload whose labels match. */
  readonly selector?: SelectorSpec;
  /** Labels that override or add to those that the workloads report. */
  readonly labels?: Readonly<Record<string, string>>;
  /** How hosts treat traffic that no rule allows. Among selectors, the strictest mode wins. */
  readonly mode?: ModeName;
  /** Services that the workloads call through routes, as `namespace/service`. */
  readonly outbounds?: readonly string[];
}

/**
 * Admits the Docker or Podman containers of one project on some hosts. On each host, each service
 * becomes a guest with the labels `compose/project` and `compose/service`.
 */
export interface ContainersSpec {
  /** If several documents admit a project on a host, the first name wins for each label and the namespace. */
  readonly name: string;
  /** A note for people, such as a ticket number. It has no effect. */
  readonly description?: string;
  /** The Compose project, or the value of the container label `ringwall.io/guest`. */
  readonly project: string;
  /** Selects the hosts that may run the project. Each of them can claim any of its services. */
  readonly hosts: SelectorSpec;
  /** Further labels for all its guests. */
  readonly labels?: Readonly<Record<string, string>>;
  /** The mode of its guests. Among these documents and inventory selectors, the strictest mode wins. */
  readonly mode?: ModeName;
  /** The namespace in which its containers may serve. Without one, they serve nothing. */
  readonly namespace?: string;
  /** Services that its guests call through routes, as `namespace/service`. */
  readonly outbounds?: readonly string[];
}

/** The source or destination of a test. Set exactly one key. */
export interface PartySpec {
  readonly workloads?: SelectorSpec;
  /** Id of one workload. */
  readonly workload?: string;
  /** Every address in this network, whether or not a workload has it. */
  readonly cidr?: string;
  /** Every address that no workload has. */
  readonly outside?: true;
  /** A normalized domain name or wildcard pattern. Only a destination can have one. */
  readonly domain?: string;
}

/** What must hold for every source and destination. Write ports as `8444/tcp`. */
export interface ConnectionTestSpec {
  /** The sources. */
  readonly from: PartySpec;
  /** The destinations. `outside` is every address that no workload has; `domain:NAME` is a name. */
  readonly to: PartySpec;
  /** All of these must be allowed. An empty list asserts that no IP protocol is allowed. */
  readonly allowed?: readonly string[];
  /** None of these may pass. */
  readonly denied?: readonly string[];
}

/** Tests of what rules let pass, as if every workload were enforced. */
export interface ConnectionTestsSpec {
  /** The name shown in findings. */
  readonly name: string;
  /** A note for people, such as a ticket number. It has no effect. */
  readonly description?: string;
  /** Each test is evaluated against all rules. */
  readonly tests: readonly ConnectionTestSpec[];
}

/**
 * Applies the network policies of the cluster that the registrar watches. As in Kubernetes, a pod
 * that no policy or ordinary ruleset selects accepts every connection.
 */
export interface KubernetesPoliciesSpec {
  /** The prefix of the names of the cluster's rulesets. */
  readonly name: string;
  /** A note for people, such as a ticket number. It has no effect. */
  readonly description?: string;
  /** Selects the pods that the policies apply to. Other workloads are never affected. */
  readonly scope: SelectorSpec;
  /** Applies the admin policies' rules with `domainNames`. Default false: they allow nothing. */
  readonly domainNames?: boolean;
}

/** The admitted configuration that policy bodies are rendered from. */
export interface Configuration {
  readonly rulesets: readonly RulesetSpec[];
  readonly services: readonly ServiceSpec[];
  readonly addressGroups: readonly AddressGroupSpec[];
  readonly routes: readonly RouteSpec[];
  readonly inventory: readonly InventorySpec[];
  readonly containers?: readonly ContainersSpec[];
  /** They take effect through `withClusterPolicies`. */
  readonly kubernetesPolicies?: readonly KubernetesPoliciesSpec[];
  /** The Services that routes with `clusterIP` name. `withClusterPolicies` adds them. */
  readonly clusterServices?: readonly ClusterServiceSpec[];
  /** Not rendered. The version-keeper sends alerts to them. */
  readonly alertSinks?: readonly AlertSinkSpec[];
  /** Not rendered. They are run against the rules. */
  readonly connectionTests?: readonly ConnectionTestsSpec[];
}

/** One service that a workload serves, as the registry holds it. */
export interface RowSpec {
  readonly service: string;
  /** Empty or absent: every address of the workload. */
  readonly address?: string;
  readonly port: number;
  readonly ports: readonly number[];
  /** Class of each port: 0 unspecified, 1 HTTP, 2 TCP, 3 UDP. */
  readonly portClasses: Readonly<Record<number, number>>;
  readonly weight: number;
  readonly metadata: Readonly<Record<string, string>>;
  /** Further ports that callers can dial. One that is also in `ports` leads where its mapping says. */
  readonly servicePorts?: readonly ServicePortMapping[];
  /** Those of a pod's `ports` whose number its Kubernetes Service leads to another port. */
  readonly ambiguousPorts?: readonly number[];
  /** The ports that a pod's Kubernetes Service leads elsewhere than the fields above do. Port 0 is nowhere. */
  readonly backendPorts?: readonly ServicePortMapping[];
  /** The addresses at which this service's own health check passes. Absent without one. */
  readonly passing?: readonly string[];
  /** What else is known of that check, if anything. */
  readonly check?: CheckSpec;
  /** Set while this service is drained by itself. */
  readonly isDrained?: true;
  /** Set for a pod that is being deleted but still serves. */
  readonly isTerminating?: true;
}

/** How far a health check's result can be trusted. Times are Unix milliseconds on a registrar's clock. */
export interface CheckSpec {
  /** Set if it passes, but has failed repeatedly. */
  readonly isFlapping?: true;
  /** Set if it still passes, but has just had a wrong answer, or missed three. */
  readonly isDoubted?: true;
  /** When it last began to pass without a doubt. Absent if it always has, or never. */
  readonly beganMs?: number;
  /** When it last ceased to. */
  readonly endedMs?: number;
  /** Set if its agent is back from this silence, and no probe has confirmed the result since. */
  readonly silence?: "stopped" | "silent";
  /** When the result was last known to hold. Absent while it is current. */
  readonly unheardMs?: number;
}

/** A port of a host that leads to one of its guests. */
export type PublishedPortSpec = Readonly<
  Pick<PublishedPort, "protocol" | "hostAddress" | "hostPort" | "port">
> & { readonly addresses: readonly string[] };

/** The addresses of a guest from which no other machine gets a packet. */
export interface LocalSpec {
  /** Some of the guest's `addresses`; at least one. */
  readonly addresses: readonly string[];
  /**
   * True for a guest from a file, which other machines may still call through a route that Ringwall
   * cannot see. A container is called at its `publishedPorts`.
   */
  readonly mayBeRouted: boolean;
  readonly publishedPorts: readonly PublishedPortSpec[];
}

/** One workload as the registry knows it, for rendering. */
export interface WorkloadSpec {
  readonly id: string;
  /** Source labels, before any inventory unit. */
  readonly labels: Readonly<Record<string, string>>;
  /** Bare addresses. */
  readonly addresses: readonly string[];
  /** Those of `addresses` that belong to a bridge for the host's own containers or VMs. */
  readonly bridgeAddresses?: readonly string[];
  /** Those of `bridgeAddresses` that other machines route to. */
  readonly routedBridges?: readonly string[];
  /** The canonical subnets of a host's other bridges, which only the host and its guests see. */
  readonly privateSubnets?: readonly string[];
  /** The subnets of a host's container engines, as its agent reports them. No policy depends on them. */
  readonly containerSubnets?: Readonly<Record<"local" | "routed", readonly string[]>>;
  /** Set for a guest with addresses that its host masquerades. */
  readonly local?: LocalSpec;
  /** The id of the workload that this one runs on, if it is a guest. */
  readonly host?: string;
  /** The id of a serving pod's node, if that is not its `host`. */
  readonly node?: string;
  /** Set for a node whose agent does not support followed routes. Its pods get none. */
  readonly hasOldAgent?: true;
  /** Set for a node whose policy holds the followed routes for all pods. Its pods only name them. */
  readonly holdsRoutes?: true;
  /** Set if the guest stands for containers. `namespace` is the one that its rows were accepted for. */
  readonly container?: { readonly project: string; readonly namespace: string };
  readonly rows: readonly RowSpec[];
  readonly outbounds: readonly string[];
  readonly presence: "live" | "stale" | "draining" | "expired";
  /** Set if only its lease has expired: the host was neither revoked nor drained. */
  readonly mayReturn?: true;
  /** Set if it is expired, but not revoked. For a guest, that holds only together with its host's flag. */
  readonly isLapsed?: true;
  /** Set while a serving host's agent is not heard. */
  readonly silence?: "stopped" | "silent";
  /** The addresses at which the health check of all its rows passes. Absent without such a check. */
  readonly passing?: readonly string[];
  /** What else is known of that check, if anything. */
  readonly check?: CheckSpec;
  /** Set by the first enforced body or the host's own report, until a commit weakens it. */
  readonly enforced: boolean;
}

/** The form of the requests that an alert sink gets. */
export type AlertFormatName =
  "ringwall" | "alertmanager" | "pagerduty" | "google-chat" | "teams" | "slack";

/** A webhook that receives alerts. The server must allow its host with `--alert-hosts`. */
export interface AlertSinkSpec {
  /** The name of the sink. */
  readonly name: string;
  /** A note for people, such as a ticket number. It has no effect. */
  readonly description?: string;
  /** An `http` or `https` URL without credentials, or `secret:NAME` for a URL that the server keeps. */
  readonly url: string;
  /** The kind of receiver; `ringwall` when absent. All but `ringwall` and `alertmanager` need a `secret:NAME` URL. */
  readonly format?: AlertFormatName;
  /** Names of the events for this sink; all events when absent. */
  readonly events?: readonly string[];
}
