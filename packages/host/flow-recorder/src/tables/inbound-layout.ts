import {
  ADDRESSED_CHAIN,
  ADDRESSED_HERE,
  ADDRESSED_NAT_CHAIN,
  AFTER_IPVS,
  baseChain,
  type Chain,
  DIALLED_PORT,
  DIRECT_CALL,
  deferServiceCalls,
  ESSENTIAL_TRAFFIC,
  L4,
  LEFT_TO_GUEST,
  REDIRECTED_HERE,
  regularChain,
  TO_RESOLVER,
} from "@ringwall/nftables";
import {
  COUNT_LOST,
  dynamicSet,
  EXPIRING,
  extendLayout,
  FAMILIES,
  FLOW_SET_SIZE,
  type LayoutSet,
  LONG_LIVED,
  prefixSet,
  type RecordingLayout,
  recordingLayout,
  SKIP_OLDER,
} from "./recording-layout.ts";

/**
 * The table in which the kernel records inbound flows. It is separate from the policy table, so
 * that it survives policy loads.
 */
const FLOW_TABLE = "inet ringwall_seen";

/** Ports at which a UDP datagram found a socket. */
export const OPEN_UDP_SET = "open_udp_ports";

/** Dialled ports of connections that the host forwarded to a container or another machine. */
export const PUBLISHED_SET = "published_ports";

/** The chain that fills `OPEN_UDP_SET`. It stays empty on a kernel that cannot look up sockets. */
export const SOCKET_CHAIN = "udp_sockets";

/** Every TCP and UDP port fits, so the sets of ports never lose an entry. */
const PORT_SET_SIZE = 2 * 65_536;

const WITH_PORTS = `meta l4proto { ${L4.tcp}, ${L4.udp} }`;
const ANSWER = "tcp flags & (syn | ack) == (syn | ack) ";

const DISTANCES = ["near", "far"] as const;

/** Names of the sets of one family and distance. */
export function flowSetNames(distance: (typeof DISTANCES)[number], family: string) {
  const of = (kind: string) => `${distance}${family}_${kind}`;
  return {
    ports: of("ports"),
    other: of("other"),
    answered: of("answered"),
    redirected: of("redirected"),
    direct: of("direct"),
    directAnswered: of("direct_answered"),
  };
}

function declareSets(): LayoutSet[] {
  const flags = `size ${FLOW_SET_SIZE}; ${EXPIRING}`;
  return FAMILIES.flatMap(({ id, ip }) => [
    prefixSet("near", id, `${ip} saddr`),
    ...DISTANCES.flatMap((distance) => {
      const { ports, other, answered, redirected } = flowSetNames(distance, id);
      return [
        // The delivered port, then the dialled one.
        dynamicSet(
          redirected,
          `typeof ${ip} saddr . meta l4proto . th dport . th dport; ${flags} counter;`,
        ),
        dynamicSet(ports, `typeof ${ip} saddr . meta l4proto . th dport; ${flags} counter;`),
        dynamicSet(other, `typeof ${ip} saddr . meta l4proto; ${flags} counter;`),
        dynamicSet(answered, `typeof ${ip} saddr . th dport; ${flags}`),
      ];
    }),
  ]);
}

/** Declared, and so listed, after the sets of flows: a listing that has a flow also has the flow's port. */
function portSets(): LayoutSet[] {
  const flags = `size ${PORT_SET_SIZE}; ${EXPIRING}`;
  return [OPEN_UDP_SET, PUBLISHED_SET].map((name) =>
    dynamicSet(name, `typeof meta l4proto . th dport; ${flags}`),
  );
}

/**
 * Returns the chains that record flows and TCP answers. An update of a full set aborts its rule, so
 * the packet falls through to the `lost` counter. A recorded packet leaves with `accept`, which
 * does not bypass later tables.
 */
function recordingChains(): Chain[] {
  return FAMILIES.flatMap(({ id, ip, mask }) =>
    DISTANCES.flatMap((distance) => {
      const { ports, other, answered, redirected } = flowSetNames(distance, id);
      const isNear = distance === "near";
      const address = (field: string) => `${ip} ${field}${isNear ? "" : ` & ${mask}`}`;
      const first = (target: string, field: string) =>
        isNear ? [`${ip} ${field} != @near${id} goto ${target}_far${id}`] : [];
      return [
        regularChain(`from_${distance}${id}`, [
          ...first("from", "saddr"),
          ...[L4.tcp, L4.udp].map(
            (protocol) =>
              `${REDIRECTED_HERE} meta l4proto ${protocol} update @${redirected} { ${address("saddr")} . meta l4proto . th dport . ${DIALLED_PORT} } accept`,
          ),
          `${WITH_PORTS} update @${ports} { ${address("saddr")} . meta l4proto . th dport } accept`,
          `meta l4proto != { ${L4.tcp}, ${L4.udp} } update @${other} { ${address("saddr")} . meta l4proto } accept`,
          COUNT_LOST,
        ]),
        regularChain(`to_${distance}${id}`, [
          ...first("to", "daddr"),
          `update @${answered} { ${address("daddr")} . tcp sport } accept`,
          COUNT_LOST,
        ]),
        regularChain(`from_published_${distance}${id}`, [
          ...first("from_published", "saddr"),
          ...[L4.tcp, L4.udp].map(
            (protocol) =>
              `meta l4proto ${protocol} update @${ports} { ${address("saddr")} . meta l4proto . ${DIALLED_PORT} } accept`,
          ),
          COUNT_LOST,
        ]),
        regularChain(`to_published_${distance}${id}`, [
          ...first("to_published", "daddr"),
          `meta l4proto ${L4.tcp} update @${answered} { ${address("daddr")} . ${DIALLED_PORT} } accept`,
          COUNT_LOST,
        ]),
      ];
    }),
  );
}

/** Returns rules instead of a verdict map: see `declaration` in @ringwall/nftables. */
function byFamily(target: string, match = ""): string[] {
  return FAMILIES.map(
    ({ id, nfproto }) => `${match}meta nfproto ${nfproto} goto ${target}_near${id}`,
  );
}

function hookChains(): Chain[] {
  return [
    regularChain(SOCKET_CHAIN, []),
    regularChain(
      "vital",
      ESSENTIAL_TRAFFIC.map(({ match }) => `${match} accept`),
    ),
    regularChain("begun", [
      SKIP_OLDER,
      `meta l4proto != ${L4.tcp} jump vital`,
      `meta l4proto ${L4.udp} jump ${SOCKET_CHAIN}`,
      ...byFamily("from"),
    ]),
    baseChain("input", { hook: "input", priority: "filter - 1" }, [
      'ct state new,untracked iif != "lo" jump begun',
      `${LONG_LIVED} iif != "lo" jump begun`,
    ]),
    baseChain(
      "output",
      { hook: "output", priority: "filter + 1" },
      byFamily("to", `${ANSWER}oif != "lo" `),
    ),
    ADDRESSED_CHAIN,
    baseChain("forward", { hook: "forward", priority: "filter - 1" }, [
      ...[L4.tcp, L4.udp].map(
        (protocol) =>
          `ct state new ${ADDRESSED_HERE} meta l4proto ${protocol} update @${PUBLISHED_SET} { meta l4proto . ${DIALLED_PORT} }`,
      ),
      ...byFamily("from_published", `ct state new ${ADDRESSED_HERE} `),
      ...byFamily("to_published", `${ADDRESSED_HERE} ${ANSWER}`),
    ]),
  ];
}

/**
 * Records which UDP ports have a socket when a datagram arrives. It needs the kernel module nft_socket. nft has no
 * plain test for a socket, but `socket transparent` ends the rule when there is none, so its two values together match
 * every socket.
 */
const SOCKET_RULES = [0, 1].map(
  (value) => `socket transparent ${value} update @${OPEN_UDP_SET} { meta l4proto . th dport }`,
);

const PLAIN: RecordingLayout = {
  ...recordingLayout(
    FLOW_TABLE,
    [...declareSets(), ...portSets()],
    [...recordingChains(), ...hookChains()],
  ),
  optional: regularChain(SOCKET_CHAIN, SOCKET_RULES),
  upgradesFrom: [{ hash: "72830455", rules: 66, hooks: 4 }],
};

/** On a host with guests, a call to a Service counts only if it ends at the host. */
const WITH_GUESTS: RecordingLayout = extendLayout(
  PLAIN,
  PLAIN.chains.flatMap((chain) =>
    chain.name === "input" ? deferServiceCalls(chain, AFTER_IPVS - 1) : chain,
  ),
);

/** The labels of the calls that the host's rules do not decide, by the chain that would record them. */
const EXEMPT_LABELS = new Map([
  ["begun", TO_RESOLVER],
  ["forward", LEFT_TO_GUEST],
]);

const WITH_CONTAINERS: RecordingLayout = extendLayout(
  WITH_GUESTS,
  WITH_GUESTS.chains.map((chain) => {
    const label = EXEMPT_LABELS.get(chain.name);
    return label ? { ...chain, rules: [`${label.match} accept`, ...chain.rules] } : chain;
  }),
);

/** On a Kubernetes node, an established packet that is only routed meets one rule of this table. */
const ON_NODE: RecordingLayout = {
  ...extendLayout(
    WITH_GUESTS,
    WITH_GUESTS.chains.flatMap((chain) => {
      if (chain === ADDRESSED_CHAIN) return ADDRESSED_NAT_CHAIN;
      if (chain.name !== "forward") return chain;
      const published = regularChain("published", chain.rules);
      return [published, { ...chain, rules: [`${ADDRESSED_HERE} goto ${published.name}`] }];
    }),
  ),
  retiredChains: [ADDRESSED_CHAIN.name],
};

/** The sets and chains for direct calls. Their keys end in the container's address, by which the agent finds the published port. */
const DIRECT_PARTS = FAMILIES.flatMap(({ id, ip, mask }) =>
  DISTANCES.flatMap((distance) => {
    const { direct, directAnswered } = flowSetNames(distance, id);
    const flags = `size ${FLOW_SET_SIZE}; ${EXPIRING} counter;`;
    const part = (set: string, chain: string, caller: string, port: string, callee: string) => ({
      set: dynamicSet(set, `typeof ${ip} saddr . meta l4proto . th dport . ${ip} daddr; ${flags}`),
      chain: regularChain(`${chain}_${distance}${id}`, [
        ...(distance === "near" ? [`${ip} ${caller} != @near${id} goto ${chain}_far${id}`] : []),
        `update @${set} { ${ip} ${caller}${distance === "near" ? "" : ` & ${mask}`} . meta l4proto . th ${port} . ${ip} ${callee} } accept`,
        COUNT_LOST,
      ]),
    });
    return [
      part(direct, "from_direct", "saddr", "dport", "daddr"),
      part(directAnswered, "to_direct", "daddr", "sport", "saddr"),
    ];
  }),
);

/** Adds the recording of direct calls. A live table of `base`, or of one of `others`, is upgraded in place. */
function withDirectCalls(base: RecordingLayout, ...others: RecordingLayout[]): RecordingLayout {
  const direct = regularChain("direct", [
    ...byFamily("from_direct", `ct state new ${WITH_PORTS} `),
    ...byFamily("to_direct", ANSWER),
  ]);
  const toDirect = `${DIRECT_CALL.match} goto ${direct.name}`;
  const chains = base.chains.map((chain) =>
    chain.name === "forward" ? { ...chain, rules: [...chain.rules, toDirect] } : chain,
  );
  const layout = extendLayout(
    base,
    [...DIRECT_PARTS.map(({ chain }) => chain), direct, ...chains],
    [...base.sets, ...DIRECT_PARTS.map(({ set }) => set)],
  );
  const all = [layout, ...others.map((each) => extendLayout(each, []))];
  return {
    ...layout,
    formerHash: base.hash,
    upgradesFrom: all.flatMap(({ upgradesFrom = [] }) => upgradesFrom),
  };
}

const plain = withDirectCalls(PLAIN);
const withGuests = withDirectCalls(WITH_GUESTS, plain);
const withContainers = withDirectCalls(WITH_CONTAINERS, plain, withGuests);

export const INBOUND_LAYOUT: RecordingLayout = { ...plain, withContainers };
export const INBOUND_LAYOUT_WITH_GUESTS: RecordingLayout = { ...withGuests, withContainers };
export const INBOUND_LAYOUT_ON_NODE: RecordingLayout = { ...ON_NODE, withContainers };
