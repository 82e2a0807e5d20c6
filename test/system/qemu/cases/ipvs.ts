/** Services as kube-proxy sets them up in IPVS mode, on a node that is enforced in both directions. */
import { beforeAll, expect, it } from "vitest";
import { type Call, expectCalls, serve } from "../../../support/kernel/echo-calls.ts";
import {
  ADDRESSES,
  BRIDGE,
  GUESTS,
  type GuestRules,
  type Machines,
  type Name,
  peersOf,
} from "../../../support/kernel/guest-lab.ts";
import { allowingOnly, loadNode, recordedPorts } from "../../../support/kernel/node-tables.ts";
import { EVERYBODY } from "../../../support/kernel/ordered-policies.ts";
import { quarantined } from "../../../support/kernel/quarantine-policies.ts";

/** The addresses of the Service for each backend. */
const SERVICES = {
  routed2: ["10.96.0.1", "fd96::1"],
  bridged2: ["10.96.0.2", "fd96::2"],
  far: ["10.96.0.3", "fd96::3"],
  node: ["10.96.0.4", "fd96::4"],
} as const;
/** Addresses on the node's uplink that the agent has not seen yet. */
const FLOATING = ["10.1.0.9", "fd01::9"];
const PORTS = { service: 80, backend: 8080, listener: 9000, node: 30_080 };

const CLIENTS = ["routed1", "bridged1"] as const;
const BACKENDS = ["routed2", "bridged2", "far"] as const;
const call = (from: Name, to: keyof typeof SERVICES): Call => [from, SERVICES[to], PORTS.service];

const FROM_PODS = CLIENTS.flatMap((from) => BACKENDS.map((to) => call(from, to)));
const FROM_NODE = [call("node", "routed2"), call("node", "bridged2"), call("node", "node")];
const TO_ITSELF = [call("routed2", "routed2"), call("bridged2", "bridged2")];
const TO_NODE = CLIENTS.map((from) => call(from, "node"));
const TO_LISTENER = [...CLIENTS, "far" as const].flatMap((from) =>
  [SERVICES.far, ADDRESSES.node].map((dial): Call => [from, dial, PORTS.listener]),
);
const TO_NODE_PORT: Call[] = [
  ...[...CLIENTS, "far" as const].map((from): Call => [from, ADDRESSES.node, PORTS.node]),
  ["far", FLOATING, PORTS.node],
];
const OPEN: GuestRules = Object.fromEntries(GUESTS.map((name) => [name, "open"]));

/** Masquerades node ports, the node's own calls and a pod's calls to itself. */
const MASQUERADE = `table inet proxy {
  chain leaving {
    type nat hook postrouting priority 100
    meta l4proto tcp ct original proto-dst ${PORTS.node} masquerade
    meta l4proto udp ct original proto-dst ${PORTS.node} masquerade
    ${["ip", "ip6"]
      .flatMap((ip, at) => [
        ...BACKENDS.map(
          (name) => `${ip} saddr ${SERVICES[name][at]} th dport ${PORTS.backend} masquerade`,
        ),
        ...GUESTS.map(
          (name) =>
            `${ip} saddr ${ADDRESSES[name][at]} ${ip} daddr ${ADDRESSES[name][at]} masquerade`,
        ),
      ])
      .join("\n")}
  }
}`;

/** Returns the lines for `ipvsadm -R` that lead a port to a backend. */
export function virtualServers(
  addresses: readonly string[],
  port: number,
  backend: Name,
  backendPort = PORTS.backend,
): string[] {
  const host = (address = "") => (address.includes(":") ? `[${address}]` : address);
  return addresses.flatMap((address, at) =>
    ["-t", "-u"].flatMap((protocol) => [
      `-A ${protocol} ${host(address)}:${port} -s rr`,
      `-a ${protocol} ${host(address)}:${port} -r ${host(ADDRESSES[backend][at])}:${backendPort} -m`,
    ]),
  );
}

async function createServices(lab: Machines): Promise<void> {
  const servers = [
    ...[...BACKENDS, "node" as const].flatMap((to) =>
      virtualServers(SERVICES[to], PORTS.service, to),
    ),
    ...[ADDRESSES.node, FLOATING].flatMap((own) => virtualServers(own, PORTS.node, "routed2")),
  ];
  await lab.sh(
    "node",
    "modprobe ip_vs",
    "echo 1 > /proc/sys/net/ipv4/vs/conntrack",
    "ip link add kube-ipvs0 type dummy",
    ...Object.values(SERVICES)
      .flat()
      .map((address) => `ip addr add ${address} dev kube-ipvs0`),
    ...FLOATING.map((address) => `ip addr add ${address} dev eth0`),
    `echo '${servers.join("\n")}' | ipvsadm -R`,
  );
  await lab.nft("node", MASQUERADE);
  await lab.sh("far", ...ADDRESSES.node.map((address) => `ip route add default via ${address}`));
  for (const name of BACKENDS) await serve(lab, name, ADDRESSES[name], [PORTS.backend]);
  await serve(lab, "node", [...ADDRESSES.node, ...SERVICES.far], [PORTS.backend, PORTS.listener]);
}

/** Defines the tests. `machines` returns a lab without tables. */
export function ipvsCases(machines: () => Machines): void {
  let lab: Machines;

  async function load(node: Parameters<typeof loadNode>[1], guests: GuestRules): Promise<void> {
    await loadNode(lab, node, guests, { ownAddresses: [...ADDRESSES.node, ...BRIDGE].sort() });
  }

  beforeAll(async () => {
    lab = machines();
    await createServices(lab);
    // Every call works without Ringwall. This also fills the neighbour caches.
    await expectCalls(lab, [
      ...[FROM_PODS, FROM_NODE, TO_ITSELF, TO_NODE, TO_LISTENER, TO_NODE_PORT].flat(),
      call("node", "far"),
      call("far", "routed2"),
    ]);
  });

  it("passes calls to Services, and records them as the pods' flows only", async () => {
    await load(allowingOnly(), OPEN);
    await expectCalls(lab, [...FROM_PODS, ...TO_ITSELF, call("far", "routed2")]);
    expect(await recordedPorts(lab, "ringwall_seen", "near?_ports")).toEqual([]);
    expect(await recordedPorts(lab, "ringwall_seen_out", "near?_ports")).toEqual([]);
    for (const set of ["inbound?_near", "outbound?_near"]) {
      expect(await recordedPorts(lab, "ringwall_seen_guests", set)).toEqual([PORTS.backend]);
    }
  });

  it("keeps the node's listeners and node ports closed, and records the ports that need rules", async () => {
    await load(allowingOnly(), OPEN);
    await expectCalls(lab, FROM_PODS, [...TO_NODE, ...TO_LISTENER, ...TO_NODE_PORT]);
    const ports = [PORTS.backend, PORTS.listener, PORTS.node];
    expect(await recordedPorts(lab, "ringwall_seen", "near?_ports")).toEqual(ports);
    expect(await recordedPorts(lab, "ringwall", "denied?_ports")).toEqual(ports);
  });

  it("opens node ports and backends by the node's rules", async () => {
    const node = allowingOnly(
      ["in", PORTS.node, EVERYBODY],
      ["in", PORTS.backend, peersOf("routed1")],
      ["in", PORTS.service, peersOf("bridged1")],
      ["out", PORTS.backend, peersOf("far")],
    );
    await load(node, OPEN);
    const passing = [...TO_NODE_PORT, call("routed1", "node"), call("node", "far")];
    await expectCalls(lab, passing, [call("bridged1", "node"), ...TO_LISTENER]);
  });

  it("applies interfaces to node ports and to backends on the node, and not to other Services", async () => {
    const node = allowingOnly(
      ["in", PORTS.node, EVERYBODY, ["eth0"]],
      ["in", PORTS.backend, EVERYBODY, ["routed1"]],
      ["in", PORTS.service, EVERYBODY, ["wg0"]],
    );
    await load(node, OPEN);
    await expectCalls(
      lab,
      [["far", ADDRESSES.node, PORTS.node], call("routed1", "node"), ...FROM_PODS, ...FROM_NODE],
      [["routed1", ADDRESSES.node, PORTS.node], call("bridged1", "node")],
    );
  });

  it("forwards only an allowed caller's calls while the node is quarantined", async () => {
    await load(quarantined(allowingOnly(), "node", "far"), OPEN);
    await expectCalls(lab, [call("far", "routed2"), ...FROM_NODE], [...FROM_PODS, ...TO_NODE]);
  });

  it("decides each call by the policies of its real ends", async () => {
    await load(allowingOnly(["in", PORTS.backend, EVERYBODY]), {
      routed1: allowingOnly(["out", PORTS.backend, peersOf("routed2", "bridged2", "node")]),
      bridged1: allowingOnly(["out", PORTS.backend, peersOf(...BACKENDS)]),
      routed2: allowingOnly(["in", PORTS.backend, peersOf("routed1")]),
      bridged2: allowingOnly(["in", PORTS.backend, peersOf("bridged1")]),
    });
    await expectCalls(
      lab,
      [
        call("routed1", "routed2"),
        call("routed1", "node"),
        call("bridged1", "bridged2"),
        call("bridged1", "far"),
        ...TO_ITSELF,
        ...FROM_NODE,
      ],
      [
        call("routed1", "bridged2"),
        call("routed1", "far"),
        call("bridged1", "routed2"),
        call("bridged1", "node"),
        call("far", "routed2"),
        call("node", "far"),
      ],
    );
  });
}
