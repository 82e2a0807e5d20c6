/** Random valid clusters, drawn from few values so that policies and pods often match. */
import * as fc from "fast-check";
import type { Cluster, ClusterPod } from "../../support/kubernetes/translated-cluster.ts";
import type { Peer, Policy, Port, ProtocolMatch, Rule, Selector } from "./api-evaluator.ts";

const NAMESPACES = ["a", "b", "c"];
const PROTOCOLS = ["TCP", "UDP", "SCTP"];
const NUMBERS = [80, 81, 90];

export const EXTERNALS = ["10.0.1.200", "192.0.2.1", "fd00:1::ff"];
export const PROBES = PROTOCOLS.flatMap((protocol) => NUMBERS.map((port) => ({ protocol, port })));

const pick = fc.constantFrom;
const list = <T>(item: fc.Arbitrary<T>, minLength: number, maxLength: number) =>
  fc.array(item, { minLength, maxLength });
const maybe = <T>(value: fc.Arbitrary<T>) =>
  fc.oneof(pick(null, undefined), { arbitrary: value, weight: 3 });

const key = pick("app", "zone", `${"long.".repeat(15)}example/app`, "kubernetes.io/namespace");
const value = pick("a", "b", "");
const labels = fc.dictionary(key, value, { maxKeys: 4 });
const protocol = pick(...PROTOCOLS);
const number = pick(...NUMBERS);
const portName = pick("web", "dns");
const range = pick({ start: 80, end: 81 }, { start: 81, end: 90 }, { start: 82, end: 89 });

function selector(keys: fc.Arbitrary<string>): fc.Arbitrary<Selector> {
  const expression = fc.oneof(
    fc.record({ key: keys, operator: pick("In", "NotIn"), values: list(value, 1, 2) }),
    fc.record({ key: keys, operator: pick("Exists", "DoesNotExist") }),
  );
  return fc.oneof(
    fc.constant({}),
    fc.record({ matchLabels: maybe(fc.dictionary(keys, value, { maxKeys: 1 })) }),
    fc.record({ matchExpressions: maybe(list(expression, 0, 3)) }),
    fc.record({
      matchLabels: fc.dictionary(keys, value, { maxKeys: 1 }),
      matchExpressions: list(expression, 1, 1),
    }),
  );
}

const podSelector = selector(key);
const namespaceSelector = selector(fc.oneof(key, fc.constant("kubernetes.io/metadata.name")));
const cidr = pick("0.0.0.0/0", "10.0.1.0/24", "10.0.0.9/23", "10.0.1.1/32", "fd00:1::/64", "::/0");
const ipBlock = fc.oneof(
  fc.record({ cidr }),
  fc.record({
    cidr: fc.constant("10.0.0.0/16"),
    except: maybe(list(pick("10.0.1.0/25", "10.0.0.7/24", "10.0.0.0/17"), 0, 2)),
  }),
  fc.constant({ cidr: "fd00::/16", except: ["fd00:1::/112"] }),
);

const peer = fc.oneof<fc.Arbitrary<Peer>[]>(
  fc.record({ podSelector, namespaceSelector: maybe(namespaceSelector) }),
  fc.record({ podSelector: maybe(podSelector), namespaceSelector }),
  fc.record({ ipBlock }),
);
const port = fc.oneof<fc.Arbitrary<Port>[]>(
  fc.record({ protocol: maybe(protocol), port: maybe(fc.oneof(number, portName)) }),
  fc.record({ protocol, port: portName }),
  fc.record({ protocol, port: pick(80, 81), endPort: pick(81, 89, 90) }),
);
const ports = maybe(list(port, 0, 2));
const peers = maybe(list(peer, 0, 2));

const networkPolicy = fc.record({
  kind: fc.constant("NetworkPolicy"),
  metadata: fc.record({ name: fc.constant(""), namespace: pick(...NAMESPACES) }),
  spec: fc.record({
    podSelector: maybe(podSelector),
    policyTypes: maybe(fc.subarray(["Ingress", "Egress"])),
    ingress: maybe(list(fc.record({ from: peers, ports }), 0, 2)),
    egress: maybe(list(fc.record({ to: peers, ports }), 0, 2)),
  }),
});

const subject = fc.oneof<fc.Arbitrary<Peer>[]>(
  fc.record({ namespaces: namespaceSelector }),
  fc.record({ pods: fc.record({ namespaceSelector, podSelector }) }),
);
const destination = fc.oneof(
  { arbitrary: subject, weight: 12 },
  { arbitrary: fc.record({ networks: list(cidr, 1, 2) }), weight: 6 },
  fc.constant({ nodes: {} }),
);
const adminPort = fc.oneof<fc.Arbitrary<Port>[]>(
  fc.record({ portNumber: fc.record({ protocol, port: number }) }),
  fc.tuple(protocol, range).map(([name, span]) => ({ portRange: { protocol: name, ...span } })),
  fc.record({ namedPort: portName }),
);
const protocolMatch = fc.oneof<fc.Arbitrary<ProtocolMatch>[]>(
  fc
    .tuple(protocol, fc.oneof(fc.record({ number }), fc.record({ range })))
    .map(([name, destinationPort]) => ({ [name.toLowerCase()]: { destinationPort } })),
  fc.record({ destinationNamedPort: portName }),
);

function adminPolicy(kind: string, actions: string[], tier?: string): fc.Arbitrary<Policy> {
  const traffic = fc.oneof<fc.Arbitrary<Rule>[]>(
    tier === undefined
      ? fc.record({ ports: maybe(list(adminPort, 1, 2)) })
      : fc.record({ protocols: maybe(list(protocolMatch, 1, 2)) }),
  );
  const rules = (ends: fc.Arbitrary<Rule>) => {
    const rule = fc.tuple(pick(...actions), ends, traffic);
    return maybe(
      list(
        rule.map(([action, a, b]): Rule => ({ action, ...a, ...b })),
        0,
        4,
      ),
    );
  };
  const ingress = rules(fc.record({ from: list(subject, 1, 2) }));
  const egress = rules(fc.record({ to: list(destination, 1, 2) }));
  return fc.record({ subject, ingress, egress }).map((spec) => ({
    kind,
    metadata: { name: "default" },
    spec: { ...spec, ...(tier && { tier }) },
  }));
}

const CLUSTER_ACTIONS = ["Accept", "Deny", "Pass"];
const PRIORITIES = [0, 1, 7, 500, 998, 999, 1000];

const policies = fc
  .tuple(
    list(networkPolicy, 0, 4),
    list(
      fc.oneof(
        adminPolicy("AdminNetworkPolicy", ["Allow", "Deny", "Pass"]),
        adminPolicy("ClusterNetworkPolicy", CLUSTER_ACTIONS, "Admin"),
        adminPolicy("ClusterNetworkPolicy", CLUSTER_ACTIONS, "Baseline"),
      ),
      0,
      5,
    ),
    list(adminPolicy("BaselineAdminNetworkPolicy", ["Allow", "Deny"]), 0, 1),
    fc.shuffledSubarray(PRIORITIES, { minLength: PRIORITIES.length }),
  )
  .map(([namespaced, ranked, baseline, priorities]): Policy[] => [
    ...namespaced.map((each, at) => ({ ...each, metadata: { ...each.metadata, name: `p${at}` } })),
    ...ranked.map(({ kind, spec }, at) => ({
      kind,
      metadata: { name: `p${at}` },
      spec: { ...spec, priority: priorities[at] ?? 0 },
    })),
    ...baseline,
  ]);

const rarely = fc.nat(6).map((draw) => draw === 6);
const pod = fc.record({
  ns: pick(...NAMESPACES),
  labels,
  ports: fc.uniqueArray(fc.record({ name: portName, port: number, protocol }), {
    selector: ({ name }) => name,
    maxLength: 2,
  }),
  hostNetwork: rarely,
  isDualStack: fc.boolean(),
  /** The number of extra labels. They sort between `app` and the other keys. */
  padding: fc.oneof({ arbitrary: fc.constant(0), weight: 5 }, fc.integer({ min: 57, max: 64 })),
});

const pods = list(pod, 2, 5).map((drawn) =>
  drawn.map(({ isDualStack, padding, ...rest }, at): ClusterPod => {
    const subnet = NAMESPACES.indexOf(rest.ns);
    const extra = Array.from({ length: padding }, (_, index) => [`extra-${index}`, "x"]);
    return {
      ...rest,
      name: `pod${at}`,
      labels: { ...Object.fromEntries(extra), ...rest.labels },
      ips: [`10.0.${subnet}.${at + 1}`, ...(isDualStack ? [`fd00:${subnet}::${at + 1}`] : [])],
    };
  }),
);

/** A cluster, passed through JSON to remove undefined members. */
export const clusters: fc.Arbitrary<Cluster<Policy>> = fc
  .record({ namespaces: fc.record({ a: labels, b: labels, c: labels }), pods, policies })
  .map((cluster) => JSON.parse(JSON.stringify(cluster)));
