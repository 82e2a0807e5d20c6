/** NetworkPolicies that are within every limit on documents, but cost an agent much memory. */

/** The policies of one namespace, and the labels of its pods on one node. */
export interface Tenant {
  readonly specs: readonly object[];
  readonly pods: readonly Readonly<Record<string, string>>[];
  /** The number of its pods on other nodes. Each has the label `peer`, with its index. */
  readonly peers?: number;
}

export function times<Item>(length: number, create: (index: number) => Item): Item[] {
  return Array.from({ length }, (_, index) => create(index));
}

/** Returns the address with this number in 100.64.0.0/10. No two of them are adjacent. */
export function address4(number: number): string {
  return `100.${64 + (number >> 14)}.${(number >> 6) & 255}.${(number & 63) * 4}`;
}

function address6(number: number): string {
  const groups = [0x1000 + (number >> 12), 0x1000 + (number & 4095)];
  return `2001:db8:${groups.map((group) => group.toString(16)).join(":")}:aaaa:aaaa:aaaa:aaaa`;
}

const block = (cidr: string): object => ({ ipBlock: { cidr } });

/** Spreads `count` numbered items over policies of `size` items, which select every pod. */
function spread(
  count: number,
  size: number,
  variant: number,
  rules: (numbers: number[], policy: number) => object[],
): Tenant {
  const specs = times(Math.ceil(count / size), (policy) => {
    const first = variant * count + policy * size;
    const numbers = times(Math.min(size, count - policy * size), (index) => first + index);
    return { podSelector: {}, ingress: rules(numbers, policy) };
  });
  return { specs, pods: [{}] };
}

/** Builds a tenant with `count` of something. Different variants share no rules or sets. */
export type Shape = (count: number, variant: number) => Tenant;

function lists(size: number, cidr: (number: number) => string): Shape {
  return (count, variant) =>
    spread(count, size, variant, (numbers, policy) => [
      { ports: [{ port: 1000 + policy }], from: numbers.map(cidr).map(block) },
    ]);
}

function singleRules(rule: (number: number) => object): Shape {
  return (count, variant) => spread(count, 250, variant, (numbers) => numbers.map(rule));
}

function portLists(entry: (port: number) => object): Shape {
  return (count, variant) =>
    spread(count, 2000, variant, (numbers) => [
      { ports: numbers.map((number) => entry(10_000 + (number % 17_000) * 3)) },
    ]);
}

/** Gives each of `count` pods a policy of its own, and so a body of its own. */
function withBodies(count: number, { specs }: Tenant): Tenant {
  const pods = times(count, (index) => ({ app: `a${index}` }));
  const own = pods.map((matchLabels, index) => ({
    podSelector: { matchLabels },
    ingress: [{ ports: [{ port: 1 + index }] }],
  }));
  return { specs: [...specs, ...own], pods };
}

const rules = singleRules((number) => ({ ports: [{ port: 10_000 + number }] }));
const ports = portLists((port) => ({ port }));

/** The ways to use memory, named after what `count` counts. */
export const SHAPES = {
  prefixes4: lists(10_000, (number) => `${address4(number)}/31`),
  prefixes6: lists(5000, (number) => `${address6(number)}/127`),
  addresses4: lists(10_000, (number) => `${address4(number)}/32`),
  addresses6: lists(5000, (number) => `${address6(number)}/128`),
  /** Each exception splits its network into about 64 prefixes. */
  exceptions: (count, variant) =>
    spread(count, 100, variant, (numbers) => {
      const except = numbers.map((number) => `${address6(number)}/128`);
      return [{ from: [{ ipBlock: { cidr: "2001:db8::/32", except } }] }];
    }),
  rules,
  rulesWithOwnPeers: singleRules((number) => ({
    ports: [{ port: 80 }, { port: 443 }],
    from: [`${address4(number)}/31`, `${address6(number)}/127`].map(block),
  })),
  rulesWithOneAddress: singleRules((number) => ({
    ports: [{ port: 80 }],
    from: [block(`${address4(number)}/32`)],
  })),
  rulesWithTwoPorts: singleRules((number) => ({ ports: [{ port: 80 }, { port: 1000 + number }] })),
  ports,
  portRanges: portLists((port) => ({ port, endPort: port + 1 })),
  bodies: (count, variant) => withBodies(count, rules(1, variant)),
  bodiesOf200Rules: (count, variant) => withBodies(count, rules(200, variant)),
  bodiesOf2000Ports: (count, variant) => withBodies(count, ports(2000, variant)),
  selectorsOf1000Pods: (count, variant) => ({
    ...singleRules((number) => {
      const matchExpressions = [{ key: "peer", operator: "NotIn", values: [`${number}`] }];
      return { from: [{ podSelector: { matchExpressions } }] };
    })(count, variant),
    peers: 1000,
  }),
} satisfies Record<string, Shape>;

/** Returns a tenant's policies, which are named `list0`, `list1` and so on. */
export function tenantPolicies(namespace: string, { specs }: Tenant): object[] {
  return specs.map((spec, index) => ({
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { namespace, name: `list${index}` },
    spec,
  }));
}

/** Returns a tenant's policies and pods. The pods on `node` are named `local0`, `local1` and so on. */
export function tenantObjects(namespace: string, tenant: Tenant, node: string): object[] {
  const pod = (name: string, labels: object, nodeName: string, number: number) => ({
    kind: "Pod",
    metadata: { namespace, name, labels },
    spec: { nodeName },
    status: { phase: "Running", podIP: address4(900_000 + number) },
  });
  return [
    ...tenantPolicies(namespace, tenant),
    ...tenant.pods.map((labels, index) => pod(`local${index}`, labels, node, index)),
    ...times(tenant.peers ?? 0, (index) =>
      pod(`peer${index}`, { peer: `${index}` }, "elsewhere", 1000 + index),
    ),
  ];
}
