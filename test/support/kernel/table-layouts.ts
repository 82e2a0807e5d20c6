/** Every kind of table that the agent loads. */
import { create } from "@bufbuild/protobuf";
import { nameSetName } from "@ringwall/domain-names";
import { DNS, dnsTo, parseAlwaysAccept, type Table, trafficOf } from "@ringwall/nftables";
import { peerSet } from "@ringwall/rendered";
import { ContainerNetworkSchema, Protocol, PublishedPortSchema } from "@ringwall/wire";
import { GUEST_FLOW_LAYOUT } from "../../../packages/host/flow-recorder/src/guests/guest-layout.ts";
import {
  INBOUND_LAYOUT,
  INBOUND_LAYOUT_ON_NODE,
  INBOUND_LAYOUT_WITH_GUESTS,
} from "../../../packages/host/flow-recorder/src/tables/inbound-layout.ts";
import { outboundTableLayout } from "../../../packages/host/flow-recorder/src/tables/outbound-layout.ts";
import {
  buildTable,
  withChain,
} from "../../../packages/host/flow-recorder/src/tables/recording-layout.ts";
import { compilePortTable } from "../../../packages/host/guest-tables/src/ports/port-table.ts";
import {
  type CompiledTable,
  compileTable,
  type TableOptions,
} from "../../../packages/host/guest-tables/src/table/compile-table.ts";
import { compileBridgeTable } from "../../../packages/host/host-table/src/quarantine/bridge-table.ts";
import { compileRuleset } from "../../../packages/host/host-table/src/table/compile.ts";
import { ADDRESSES, type GuestRules, NETWORKS, peersOf, tableOf } from "./guest-lab.ts";
import { withOrdered } from "./ordered-policies.ts";
import { admitting, enforced, type RouteText } from "./policies.ts";
import { quarantined } from "./quarantine-policies.ts";

interface Layout {
  readonly name: string;
  /** Builds the table, with `peers` in some of its address sets. */
  build(peers: string[]): Table;
  /** A dynamic set and an element that fits it. */
  readonly dynamic?: readonly [set: string, element: string];
}

const RESOLVERS = ["10.0.0.53", "fd00::53"];

const allowing = (from: string[]) => enforced([{ to: "tcp 80", from }]);
const ordered = (peers: string[]) =>
  withOrdered(allowing(peers), [
    ["in", "admin", "pass", "tcp/22", ["10.8.0.0/16"]],
    ["in", "admin", "deny", "udp/53", peers],
    ["out", "ordinary", "deny", "tcp/25", peers],
  ]);

const named = (peers: string[]) =>
  withOrdered(allowing(peers), [
    ["in", "ordinary", "allow", "tcp/9100", ["10.8.0.0/16"], { interfaces: ["tailscale*", "wg0"] }],
    ["in", "admin", "pass", "tcp/22", ["10.8.0.0/16"]],
    ["in", "admin", "allow", "icmp/echo-request", peers, { interfaces: ["wg0"] }],
    ["in", "baseline", "deny", "udp/53", peers],
    ["out", "ordinary", "allow", "tcp/443", [], { domains: ["*.example.net", "example.com"] }],
  ]);
const expiresUnixS = 4_000_000_000;
const expiring = (peers: string[]) =>
  withOrdered(allowing(peers), [
    ["in", "admin", "pass", "tcp/22", ["10.8.0.0/16"], { expiresUnixS }],
    ["in", "admin", "deny", "tcp/80", ["10.9.0.0/16"], { expiresUnixS }],
    ["in", "ordinary", "allow", "tcp/22", peers, { expiresUnixS, interfaces: ["wg0"] }],
    ["out", "ordinary", "allow", "tcp/443", [], { expiresUnixS, domains: ["example.com"] }],
  ]);
const TIMER = ["allow_timers", `${expiresUnixS} timeout 1h`] as const;
const LEARNED = [nameSetName("example.com", "ip"), "192.0.2.1"] as const;

const ROUTE: RouteText = {
  outbound: "shop/database",
  v4: "240.0.0.1",
  v6: "fd5e:956f:5b7e::1",
  splits: [1, 2].map((n) => ({
    key: `version=v${n}`,
    weight: 50,
    endpoints: [`tcp/10.1.0.${n}:5432@5432`, `udp/[fd01::${n}]:53@53`],
  })),
};

const OWN_ROUTE: RouteText = {
  ...ROUTE,
  splits: ROUTE.splits.map((split, at) => ({
    ...split,
    endpoints: [
      ...split.endpoints,
      `tcp/[fd01::${at + 1}]:8080@80`,
      `udp/10.1.0.${at + 1}:5353@53`,
    ],
  })),
};

const ON_IPVS_NODE: TableOptions = {
  uplinks: ["eth0"],
  gatewayLinks: ["flannel.1"],
  guestBridges: ["cni0"],
  ipvs: { ownAddresses: ADDRESSES.node },
  sources: {
    anySource: ["routed1"],
    anySourceLinks: new Map([[ADDRESSES.routed1[0], "routed1"]]),
    sideRoutes: [
      { table: "101", device: "routed2", prefix: `${ADDRESSES.routed2[0]}/32` },
      { table: "101", device: "branch", prefix: undefined },
    ],
    tunnels: [
      { device: "flannel.1", match: "udp dport 8472", addresses: ["10.244.0.0/32"] },
      { device: "tunl0", match: "meta l4proto 4", addresses: [] },
    ],
    nodes: peersOf("far"),
  },
};

const ENGINE = {
  publishedPorts: ["0.0.0.0", "::", ...ADDRESSES.node].map((hostAddress) =>
    create(PublishedPortSchema, {
      protocol: Protocol.TCP,
      hostAddress,
      hostPort: 8080,
      port: 80,
      addresses: [...ADDRESSES.bridged1],
    }),
  ),
  networks: [
    create(ContainerNetworkSchema, { bridge: "podman1", subnets: NETWORKS, hasResolver: true }),
  ],
  closedBridges: ["podman1"],
  closesNewBridges: true,
};

const ENGINE_NETWORKS = {
  ownBridges: ["virbr0"],
  lookalikes: ["br-ex"],
  subnets: [
    { bridge: "docker0", subnet: "172.17.0.0/16", routed: ["10.8.0.0/16"] },
    { bridge: "named", subnet: "fd17::/64", routed: [] },
  ],
  ports: [
    { protocol: 6, hostPort: 80, address: "172.17.0.2", port: 8080 },
    { protocol: 6, hostPort: 22, address: "172.17.0.2", port: 2222 },
    { protocol: 17, hostPort: 53, address: "fd17::2", port: 5353 },
  ],
};

/** Compiles a table of guests. */
export function guestTable(
  guests: GuestRules,
  options: TableOptions,
  engine?: typeof ENGINE,
): CompiledTable {
  const compiled = compileTable({ ...tableOf(guests), ...(engine && { engine }) }, options);
  if (!compiled.ok) throw new Error([...compiled.refused.values()].join());
  return compiled.table;
}

/** An enforced container and a bystander on a closed bridge. The bystander is on an open bridge too. */
function sharedBridgeTable(peers: string[]): Table {
  const guests = tableOf({ bridged1: ordered(peers), bridged2: "open" });
  const bindings = new Map(
    [...guests.bindings].map(([address, each]) => [address, { ...each, run: each.workload }]),
  );
  bindings.set("10.89.0.2", { workload: "bridged2", rules: "open", run: "bridged2" });
  const open = create(ContainerNetworkSchema, {
    bridge: "podman2",
    subnets: ["10.89.0.0/24", "fd89::/64"],
  });
  const engine = { ...ENGINE, networks: [...ENGINE.networks, open], givenUp: ["10.244.1.13"] };
  const compiled = compileTable(
    { ...guests, networks: [], bindings, engine },
    { ...ON_IPVS_NODE, ownAddresses: ADDRESSES.node, guardedSubnets: NETWORKS },
  );
  if (!compiled.ok) throw new Error([...compiled.refused.values()].join());
  return compiled.table;
}

export const LAYOUTS: readonly Layout[] = [
  {
    name: "a host",
    build: (peers) => compileRuleset(allowing(peers), {}),
    dynamic: ["denied4_ports", "10.0.0.1 . 6 . 81"],
  },
  {
    name: "a host with ordered rules",
    build: (peers) => compileRuleset(ordered(peers), {}),
    dynamic: ["denied_out4_ports", "10.0.0.1 . 6 . 25"],
  },
  {
    name: "a host with containers' networks",
    build: (peers) =>
      compileRuleset(admitting(ordered(peers)), {
        engineNetworks: ENGINE_NETWORKS,
        routedPool: ["10.88.0.0/16"],
        alwaysAccept: [{ protocol: "tcp", port: 22 }],
      }),
  },
  {
    name: "a host with routes",
    build: (peers) => compileRuleset(enforced([{ to: "tcp 80", from: peers }], [ROUTE]), {}),
  },
  {
    name: "a host that is its own endpoint",
    build: (peers) =>
      compileRuleset(admitting(enforced([{ to: "tcp 80", from: peers }], [OWN_ROUTE])), {
        ownAddresses: ADDRESSES.node,
        alwaysAccept: [{ protocol: "tcp", port: 22 }],
      }),
  },
  {
    name: "containers whose host is an endpoint",
    build: (peers) =>
      guestTable(
        { bridged1: enforced([{ to: "tcp 80", from: peers }], [OWN_ROUTE]) },
        { ...ON_IPVS_NODE, ownAddresses: ADDRESSES.node },
        ENGINE,
      ),
  },
  {
    name: "a host with guests",
    build: (peers) =>
      compileRuleset(ordered(peers), {
        hasGuests: true,
        alwaysAccept: [{ protocol: "tcp", port: 22 }],
        agent: { uid: 990, ports: [4222] },
      }),
    dynamic: ["dns_clients4", "10.0.0.1 . 10.0.0.2"],
  },
  {
    name: "a node",
    build: (peers) => compileRuleset(ordered(peers), { hasGuests: true, isNode: true }),
  },
  {
    name: "guests",
    build: (peers) => guestTable({ routed1: ordered(peers), routed2: "closed" }, ON_IPVS_NODE),
  },
  {
    name: "guests with routes",
    build: (peers) => {
      const clusterService = { addresses: ["10.96.0.9", "fd96::9"], ports: ["tcp/5432", "udp/53"] };
      const policy = enforced([{ to: "tcp 80", from: peers }], [{ ...ROUTE, clusterService }]);
      return guestTable({ routed1: policy, routed2: "closed" }, ON_IPVS_NODE);
    },
    dynamic: ["cluster_lease", "tcp"],
  },
  {
    name: "a host with interfaces and domains",
    build: (peers) => compileRuleset(named(peers), { hasGuests: true }),
    dynamic: LEARNED,
  },
  {
    name: "guests with domains",
    build: (peers) => guestTable({ routed1: named(peers) }, ON_IPVS_NODE),
    dynamic: LEARNED,
  },
  {
    name: "a host with deadlines",
    build: (peers) =>
      compileRuleset(admitting(expiring(peers)), {
        engineNetworks: ENGINE_NETWORKS,
        fallback: parseAlwaysAccept("tcp/22,tcp/80").map(trafficOf),
      }),
    dynamic: TIMER,
  },
  {
    name: "containers with deadlines",
    build: (peers) => guestTable({ bridged1: expiring(peers) }, ON_IPVS_NODE, ENGINE),
    dynamic: TIMER,
  },
  {
    name: "a host with containers",
    build: (peers) => compileRuleset(admitting(named(peers)), {}),
  },
  {
    name: "containers",
    build: (peers) =>
      guestTable(
        { bridged1: ordered(peers) },
        {
          ...ON_IPVS_NODE,
          lookalikeLinks: ["br-ex"],
          routed: { pool: NETWORKS, fleet: peersOf("far") },
        },
        ENGINE,
      ),
  },
  { name: "containers beside bystanders", build: sharedBridgeTable },
  {
    name: "a quarantined host",
    build: (peers) =>
      compileRuleset(quarantined(allowing(peers), "node", "far"), {
        hasGuests: true,
        isNode: true,
        alwaysAccept: parseAlwaysAccept(
          "tcp/22,udp/60000-61000,icmp,vrrp,tcp/9100@10.0.0.0/24,icmp@fd00::/64,any@192.0.2.1",
        ),
        alwaysSend: dnsTo(RESOLVERS),
        fallback: parseAlwaysAccept("tcp/80,tcp/2379-2380,udp/500").map(trafficOf),
        fallbackSend: DNS.map(trafficOf),
        agent: { uid: 990, ports: [4222], resolvers: RESOLVERS },
      }),
  },
  {
    name: "a quarantined host's bridges",
    build: (peers) => {
      const table = compileBridgeTable(quarantined(allowing([]), "node", "far"));
      if (table === undefined) throw new Error("a quarantined host has no table for its bridges");
      // The table's own sets never change in place.
      const { addressSets } = compileRuleset(allowing(peers), {});
      return { ...table, addressSets: [...addressSets, ...table.addressSets] };
    },
  },
  {
    name: "a quarantined guest",
    build: (peers) =>
      guestTable({ routed1: quarantined(allowing(peers), "routed1", "far") }, ON_IPVS_NODE),
  },
  {
    name: "guests' bridge ports",
    build: (peers) => {
      const guest = { holder: "vm", inbound: "", outbound: "", isPod: false, isClosed: true };
      const pods = peers.map(
        (peer) => [peer.replace(/\/.*/, ""), { ...guest, isPod: true }] as const,
      );
      return compilePortTable(
        new Map([...ADDRESSES.bridged1.map((each) => [each, guest] as const), ...pods]),
      );
    },
    dynamic: ["stations", "1 . 02:00:00:00:00:01"],
  },
  {
    name: "bridge ports that are bound to pods",
    build: (peers) => {
      const pod = { holder: "shop_db/uid", inbound: "", outbound: "", isPod: true, isClosed: true };
      // No interface has this index, so nft lists it as a number.
      const [port, mac, addresses] = [9999, "02:00:00:00:00:01", ADDRESSES.bridged1];
      return compilePortTable(new Map(addresses.map((each) => [each, pod])), {
        placements: [{ port, mac, address: addresses[0], holder: pod.holder }],
        placed: new Set(addresses),
        others: peerSet([...peers, "fd01::2"]),
        strict: [port],
        transit: [],
        indexes: new Map(),
      });
    },
    dynamic: ["claims4", "1 . 02:00:00:00:00:01 . 10.0.0.1"],
  },
  {
    name: "bridge ports that are bound to containers",
    build: (peers) => {
      const [holder, run, addresses] = ["shop_web_hv-1", "0123456789abcdef", ADDRESSES.bridged1];
      const guest = { holder, run, inbound: "", outbound: "", isPod: false, isClosed: true };
      return compilePortTable(new Map(addresses.map((each) => [each, guest])), {
        placements: addresses.map((address) => ({
          port: 9999,
          mac: "02:00:00:00:00:01",
          address,
          holder,
          run,
        })),
        placed: new Set(addresses),
        others: peerSet(peers),
        strict: [],
        transit: [],
        indexes: new Map(),
      });
    },
  },
  {
    name: "bridge ports of containers and bystanders",
    build: (peers) => {
      const [holder, run, addresses] = ["shop_web_hv-1", "0123456789abcdef", ADDRESSES.bridged1];
      const guest = { holder, run, inbound: "", outbound: "", isPod: false, isClosed: true };
      const confined = { ...guest, isConfined: true };
      return compilePortTable(new Map(addresses.map((each) => [each, confined])), {
        placements: [{ port: 9999, mac: "02:00:00:00:00:01", address: addresses[0], holder, run }],
        placed: new Set([addresses[0]]),
        possible: new Map([[addresses[1], [9997, 9999]]]),
        guarded: NETWORKS,
        open: [9998],
        others: peerSet(peers),
        strict: [],
        transit: [],
        indexes: new Map(),
      });
    },
  },
  {
    name: "inbound flows with containers",
    build: (peers) => buildTable(INBOUND_LAYOUT.withContainers ?? INBOUND_LAYOUT, peers, []),
  },
  {
    name: "inbound flows",
    build: (peers) => buildTable(INBOUND_LAYOUT, peers, []),
    dynamic: ["near4_ports", "10.0.0.1 . 6 . 81"],
  },
  {
    name: "outbound flows",
    build: (peers) => buildTable(outboundTableLayout(["udp dport 53"]), peers, []),
    dynamic: ["near4_ports", "10.0.0.1 . 6 . 81"],
  },
  {
    name: "inbound flows with guests and socket lookups",
    build: (peers) => {
      const { optional } = INBOUND_LAYOUT_WITH_GUESTS;
      const table = buildTable(INBOUND_LAYOUT_WITH_GUESTS, peers, []);
      return optional ? withChain(table, optional) : table;
    },
  },
  {
    name: "inbound flows on a node",
    build: (peers) => buildTable(INBOUND_LAYOUT_ON_NODE, peers, []),
  },
  {
    name: "outbound flows with guests",
    build: (peers) => buildTable(outboundTableLayout([], true), peers, []),
  },
  {
    name: "guests' flows",
    build: (peers) => buildTable(GUEST_FLOW_LAYOUT, [], peers),
    dynamic: ["inbound4_near", "10.0.0.2 . 10.0.0.1 . 6 . 81"],
  },
];
