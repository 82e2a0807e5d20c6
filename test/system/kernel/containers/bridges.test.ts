/**
 * What passes on each kind of engine bridge. Namespaces stand in for containers, and the test decides which of
 * them are listed. Single datagrams show a leak in one direction, which a connection would hide.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { NftablesGuestBackend, parseAlwaysAccept } from "@ringwall/agent";
import { inNetns, Netlab, runTool } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { ContainerNetworkSchema } from "@ringwall/wire";
import { afterEach, beforeEach, expect, it } from "vitest";
import { bootTableOf } from "../../../../packages/host/guest-tables/src/boot/boot-table.ts";
import type {
  GuestBinding,
  GuestTable,
} from "../../../../packages/host/guest-tables/src/guest-backend.ts";
import { ANSWER_MS } from "../../../support/kernel/calls.ts";
import { guestBody } from "../../../support/kernel/guest-lab.ts";
import { EVERYBODY, withOrdered } from "../../../support/kernel/ordered-policies.ts";
import { enforced } from "../../../support/kernel/policies.ts";
import { kernelSuite } from "../kernel-suite.ts";

const BRIDGES = { shop: "br-aaaaaaaaaaaa", blog: "br-bbbbbbbbbbbb", back: "br-cccccccccccc" };
const [HOST, FRIEND, REMOTE_GUEST] = ["10.20.9.1", "10.20.9.2", "10.99.0.2"];
const RESCUE_PORT = 2222;
/** It takes datagrams from anyone, and may send none. */
const WEB = guestBody(
  withOrdered(enforced([{ to: "udp 20000-29999", from: EVERYBODY }]), [
    ["out", "admin", "deny", "any", EVERYBODY],
  ]),
);

/** The sender, its source address or "" for its usual one, the destination, and who must get it. */
type Datagram = readonly [
  from: string,
  source: string,
  to: string,
  receiver: string,
  port?: number,
];

const SEND = `use Socket qw(:DEFAULT getaddrinfo);
  for (@ARGV) {
    my ($source, $to, $port) = split /,/;
    my $at = (getaddrinfo($to, $port, { socktype => SOCK_DGRAM }))[1];
    socket(my $s, $at->{family}, SOCK_DGRAM, 0); setsockopt($s, SOL_SOCKET, SO_BROADCAST, 1);
    bind($s, (getaddrinfo($source, 0, { socktype => SOCK_DGRAM }))[1]{addr}) or die "$_: $!" if $source;
    send($s, "x", 0, $at->{addr});
  }`;
/** Its priority is after that of every chain of Ringwall. */
const WITNESS = `nft 'table inet seen { set ports { type inet_service; flags dynamic; };
  chain input { type filter hook input priority 300; add @ports { udp dport }; }; }'`;

kernelSuite("the bridges of a container engine", () => {
  let lab: Netlab;
  let directory: string;
  let backend: NftablesGuestBackend;
  let ports = 0;
  let nextPort = 20_000;

  const netnsOf = (name: string) => lab.hosts.get(name)?.netns ?? "";
  const sh = (name: string, script: string) =>
    runTool("ip", inNetns(netnsOf(name), ["sh", "-ec", script]).slice(1));

  /** Attaches a container to the network 10.88.N.0/24, where N is 1 for `shop`, 2 for `blog` and 3 for `back`. */
  async function attach(name: string, network: number, number: number, device = "eth0") {
    if (!lab.hosts.has(name)) {
      await lab.addHost(name, []);
      await sh(
        name,
        `${WITNESS}; sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0`,
      );
    }
    const bridge = Object.values(BRIDGES)[network - 1];
    await sh(
      "hv",
      `ip link add veth${ports++} up master ${bridge} type veth peer name ${device} netns ${netnsOf(name)}`,
    );
    await sh(
      name,
      `ip link set ${device} up; ip address add 10.88.${network}.${number}/24 dev ${device}
      ip address add fd88:${network}::${number}/64 dev ${device} nodad
      ip address add fe80::${number}/64 dev ${device} nodad
      ip route replace default via 10.88.${network}.1`,
    );
  }

  const addAddress = (name: string, address: string) =>
    sh(name, `ip address add ${address} dev eth0 nodad 2>/dev/null`);

  /** `containers` has the addresses of each listed one. Only `web` is enforced. */
  function tableOf(
    containers: Record<string, string[]>,
    engine: Partial<GuestTable["engine"]> = {},
  ): GuestTable {
    const bindings = Object.entries(containers).flatMap(([name, addresses]) =>
      addresses.map((address): [string, GuestBinding] => [
        address,
        { workload: name, run: name, rules: name === "web" ? WEB : "open" },
      ]),
    );
    const networks = Object.entries(BRIDGES).map(([title, bridge], at) =>
      create(ContainerNetworkSchema, {
        title,
        bridge,
        subnets: [`10.88.${at + 1}.0/24`, `fd88:${at + 1}::/64`],
      }),
    );
    return {
      bindings: new Map(bindings),
      bodies: [],
      networks: [],
      closesUnbound: true,
      engine: {
        publishedPorts: [],
        networks,
        closedBridges: [BRIDGES.shop],
        closesNewBridges: true,
        ...engine,
      },
    };
  }

  async function install(table: GuestTable): Promise<void> {
    expect([...(await backend.install(table))]).toEqual([]);
  }

  /** Sends all datagrams until those in `passing` have arrived, and once more. None in `dropped` may arrive. */
  async function expectDatagrams(
    passing: readonly Datagram[],
    dropped: readonly Datagram[] = [],
  ): Promise<void> {
    const all = [...passing, ...dropped].map(([from, source, to, receiver, port = nextPort++]) => ({
      from,
      receiver,
      port,
      argument: `${source},${to},${port}`,
      title: `${from} ${source} > ${to} at ${receiver}`,
    }));
    const arrived = async () => {
      for (const [from, own] of Map.groupBy(all, ({ from }) => from))
        await sh(from, `perl -e '${SEND}' ${own.map(({ argument }) => argument).join(" ")}`);
      const found: string[] = [];
      for (const [receiver, own] of Map.groupBy(all, ({ receiver }) => receiver)) {
        const seen = await sh(receiver, "nft list set inet seen ports");
        found.push(
          ...own.flatMap(({ port, title }) =>
            new RegExp(`\\b${port}\\b`).test(seen) ? title : [],
          ),
        );
      }
      return found.sort();
    };
    const wanted = all
      .slice(0, passing.length)
      .map(({ title }) => title)
      .sort();
    const hasAll = (found: string[]) => wanted.every((title) => found.includes(title));
    await eventually("the datagrams arrive", arrived, hasAll, ANSWER_MS).catch(() => undefined);
    expect(await arrived()).toEqual(wanted);
  }

  beforeEach(async () => {
    lab = await Netlab.open("eb");
    directory = await mkdtemp(join(tmpdir(), "ringwall-bridges-"));
    await lab.addHost("hv", [`${HOST}/24`]);
    await lab.addHost("friend", [`${FRIEND}/24`]);
    await sh("friend", `${WITNESS}; ip route add 10.0.0.0/8 via ${HOST}`);
    await sh(
      "hv",
      `${WITNESS}; sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 \\
      net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0 \\
      net.bridge.bridge-nf-call-iptables=1 net.bridge.bridge-nf-call-ip6tables=1`,
    );
    for (const [at, bridge] of Object.values(BRIDGES).entries()) {
      await sh(
        "hv",
        `ip link add ${bridge} up type bridge mcast_snooping 0
        ip address add 10.88.${at + 1}.1/24 dev ${bridge}; ip address add fd88:${at + 1}::1/64 dev ${bridge} nodad
        ip address add fe80::1/64 dev ${bridge} nodad`,
      );
    }
    backend = new NftablesGuestBackend({
      directory,
      nft: inNetns(netnsOf("hv"), ["nft"]),
      readHostFile: (path) => sh("hv", `cat ${path}`).catch(() => undefined),
      alwaysAccept: parseAlwaysAccept(`udp/${RESCUE_PORT}`),
      natsPorts: () => [4222],
    });
  });

  afterEach(async () => {
    backend.close();
    await lab[Symbol.asyncDispose]();
    await rm(directory, { recursive: true, force: true });
  });

  it("opens what is behind an open container's port, and nothing at any other port", async () => {
    for (const [name, number] of Object.entries({ web: 10, vpn: 11, peer: 12, unlisted: 13 }))
      await attach(name, 1, number);
    for (const address of [
      "10.88.1.200/24",
      "fd88:1::200/64",
      "10.8.0.2/32",
      "10.244.0.2/32",
      "10.88.1.50/24",
      `${REMOTE_GUEST}/32`,
    ])
      await addAddress("vpn", address);
    await addAddress("peer", "10.244.1.2/32");
    await sh("vpn", "ip route add 10.244.1.0/24 via 10.88.1.12");
    for (const address of ["10.88.1.201/24", "fd88:1::201/64", "10.9.0.2/32"])
      await addAddress("web", address);
    await sh(
      "hv",
      "ip route add 10.8.0.0/24 via 10.88.1.11; ip route add 10.9.0.0/24 via 10.88.1.10",
    );
    backend.followFleet({ all: ["10.8.0.2/32", `${REMOTE_GUEST}/32`], nodes: [] });
    const addressesOf = (number: number) => [`10.88.1.${number}`, `fd88:1::${number}`];
    const listed = { web: addressesOf(10), vpn: addressesOf(11), peer: addressesOf(12) };
    const ofBystanders: Datagram[] = [
      ["hv", "", "10.88.1.200", "vpn"],
      ["hv", "", "fd88:1::200", "vpn"],
      ["hv", "", `fe80::11%${BRIDGES.shop}`, "vpn"],
      ["friend", "", "10.88.1.200", "vpn"],
      ["friend", "", "10.8.0.2", "vpn"],
      ["peer", "", "10.88.1.200", "vpn"],
      ["peer", "", "fe80::11%eth0", "vpn"],
      ["peer", "", "10.88.1.255", "vpn"],
      ["peer", "", "224.0.0.1", "vpn"],
      ["peer", "", "ff02::1%eth0", "vpn"],
      ["vpn", "10.88.1.200", FRIEND, "friend"],
      ["vpn", "10.88.1.200", "10.88.1.10", "web"],
      ["vpn", "fd88:1::200", "fd88:1::12", "peer"],
      ["vpn", "10.8.0.2", FRIEND, "friend"],
      ["vpn", "10.8.0.2", "10.88.1.1", "hv"],
      ["vpn", "10.244.0.2", "10.244.1.2", "peer"],
      ["peer", "", "224.0.0.1", "web"],
    ];
    const closed: Datagram[] = [
      ...["hv", "friend", "peer"].flatMap((from): Datagram[] => [
        [from, "", "10.88.1.13", "unlisted"],
        [from, "", "10.88.1.201", "web"],
      ]),
      ["friend", "", "10.9.0.2", "web"],
      ["peer", "", "fd88:1::13", "unlisted"],
      ["peer", "", "fe80::13%eth0", "unlisted"],
      ["peer", "", "224.0.0.1", "unlisted"],
      ["peer", "", "10.88.1.255", "unlisted"],
      ["peer", "", "fd88:1::201", "web"],
      ["peer", "", "224.0.0.1", "web", 30_000],
      ...["unlisted", "web"].flatMap((from): Datagram[] => [
        [from, "", FRIEND, "friend"],
        [from, "", "10.88.1.200", "vpn"],
        [from, "", "fd88:1::12", "peer"],
        [from, "", "fe80::12%eth0", "peer"],
        [from, "", "224.0.0.1", "peer"],
        [from, "", "10.88.1.1", "hv"],
      ]),
      ["web", "10.88.1.201", FRIEND, "friend"],
      ["web", "10.9.0.2", FRIEND, "friend"],
      ["web", "10.88.1.201", "10.88.1.200", "vpn"],
      ["web", "fd88:1::201", "fd88:1::12", "peer"],
      // A former guest's address, and a source that the host does not route to this bridge.
      ["vpn", "10.88.1.50", "10.88.1.10", "web"],
      ["vpn", "10.88.1.50", FRIEND, "friend"],
      ["peer", "", "10.88.1.50", "vpn"],
      ["vpn", REMOTE_GUEST, "10.88.1.10", "web"],
      ["vpn", REMOTE_GUEST, "224.0.0.1", "web"],
      ["vpn", REMOTE_GUEST, FRIEND, "friend"],
      ["vpn", REMOTE_GUEST, "10.88.1.1", "hv"],
    ];
    await expectDatagrams([...ofBystanders, ...closed]);
    await sh("web", "nft flush set inet seen ports");
    await install(tableOf(listed, { givenUp: ["10.88.1.50"] }));
    await expectDatagrams(ofBystanders, closed);
    expect(await backend.repairDrift()).toMatchObject({ repaired: 0 });

    const { vpn: _, ...withoutVpn } = listed;
    await install(tableOf(withoutVpn));
    await expectDatagrams(
      [["friend", "", "10.88.1.12", "peer"]],
      [
        ["friend", "", "10.88.1.200", "vpn"],
        ["friend", "", "10.8.0.2", "vpn"],
        ["vpn", "10.88.1.200", FRIEND, "friend"],
      ],
    );
  });

  it("lets an enforced container route for others only if none of its own calls is denied", async () => {
    await attach("web", 1, 10);
    await sh("web", "ip address add 10.9.0.2/32 dev lo");
    await sh("hv", "ip route add 10.9.0.0/24 via 10.88.1.10");
    const table = tableOf({ web: ["10.88.1.10"] });
    const routed: Datagram = ["web", "10.9.0.2", FRIEND, "friend"];
    const router = { workload: "web", run: "web", rules: guestBody(enforced([])) };
    await install({ ...table, bindings: new Map([["10.88.1.10", router]]) });
    await expectDatagrams([routed]);
    await install(table);
    await expectDatagrams([], [routed]);
  });

  it("keeps a new container's address from another that has started at the same moment", async () => {
    await attach("web", 1, 10);
    await install(tableOf({ web: ["10.88.1.10"] }));
    await attach("job", 1, 20);
    await attach("forger", 1, 21);
    // The forger answers for the job's address, and sends from it, without having it on a link.
    await sh("job", "ip link set eth0 arp off");
    await sh(
      "forger",
      "sysctl -qw net.ipv4.ip_nonlocal_bind=1; ip route add local 10.88.1.20 dev lo",
    );
    await install(tableOf({ web: ["10.88.1.10"], job: ["10.88.1.20"] }));
    const forged: Datagram = ["forger", "10.88.1.20", FRIEND, "friend"];
    await expectDatagrams([], [forged]);
    await backend.repairDrift();
    await sh("job", "ip link set eth0 arp on");
    await expectDatagrams([["job", "", FRIEND, "friend"]], [forged]);
  });

  it("gives nothing to a container at the address of a job that ended before it was asked", async () => {
    await attach("web", 1, 10);
    await install(tableOf({ web: ["10.88.1.10", "fd88:1::10"] }));
    const withJob = tableOf({
      web: ["10.88.1.10", "fd88:1::10"],
      job: ["10.88.1.20", "fd88:1::20"],
    });
    await install(withJob);
    await attach("next", 1, 20);
    const calls: Datagram[] = [
      ["next", "", "10.88.1.10", "web"],
      ["next", "", "fd88:1::10", "web"],
      ["hv", "", "fd88:1::20", "next"],
      ["friend", "", "10.88.1.20", "next"],
    ];
    await expectDatagrams([], calls);
    // Without these, a call would fail instead of waiting for the rules.
    const neighbours = () =>
      sh("next", "ip neighbour show nud reachable nud stale nud delay nud probe");
    const hasBoth = (text: string) => /^10.88.1.10 /m.test(text) && /^fd88:1::10 /m.test(text);
    await eventually("it finds its neighbour", neighbours, hasBoth, ANSWER_MS);
    await backend.repairDrift();
    await expectDatagrams([], calls);
    await install(
      tableOf({ web: ["10.88.1.10", "fd88:1::10"], next: ["10.88.1.20", "fd88:1::20"] }),
    );
    await expectDatagrams(calls);
    // The search for its port runs in the background.
    const own = () => sh("hv", "nft list set bridge ringwall_ports own4");
    await eventually(
      "the port is bound",
      own,
      (text) => text.includes('10.88.1.20 comment "next@'),
      ANSWER_MS,
    );
  });

  it("leaves another project's bridge open, but lets no forged source leave it", async () => {
    await attach("web", 1, 10);
    await attach("listed", 2, 10);
    await attach("unlisted", 2, 11);
    await addAddress("unlisted", `${REMOTE_GUEST}/32`);
    await addAddress("unlisted", "10.88.1.10/32");
    for (const name of ["web", "unlisted"])
      await sh(name, "ip link set eth0 address 02:00:00:00:00:0a");
    await sh(
      "hv",
      `nft 'table ip engine { chain ports { type nat hook prerouting priority -100;
      ip daddr 10.88.2.1 udp dport 29999 dnat to 10.88.2.10; }; }'`,
    );
    await install(tableOf({ web: ["10.88.1.10"], listed: ["10.88.2.10"] }));
    await expectDatagrams(
      [
        ["unlisted", "", FRIEND, "friend"],
        ["hv", "", "10.88.2.11", "unlisted"],
        ["unlisted", "", "fe80::10%eth0", "listed"],
        ["unlisted", "", "224.0.0.1", "listed"],
        ["unlisted", REMOTE_GUEST, "10.88.2.10", "listed"],
      ],
      [
        ["unlisted", REMOTE_GUEST, FRIEND, "friend"],
        ["unlisted", REMOTE_GUEST, "10.88.2.1", "hv"],
        ["unlisted", REMOTE_GUEST, "10.88.2.1", "listed", 29_999],
        ["unlisted", "10.88.1.10", FRIEND, "friend"],
      ],
    );
    expect((await backend.survey.findDrops()).length).toBeGreaterThan(0);
    // It gets a new port while no agent runs.
    await sh("listed", "ip link delete eth0");
    await attach("listed", 2, 10);
    await expectDatagrams([["listed", "", FRIEND, "friend"]]);
  });

  it("lets a container on two networks send from each address on each port", async () => {
    const second = { web: [1, 3], shared: [1, 2], apart: [2, 3] };
    const listed: Record<string, string[]> = {};
    for (const [at, [name, [first = 0, other = 0]]] of Object.entries(second).entries()) {
      await attach(name, first, 10 + at);
      await attach(name, other, 10 + at, "eth1");
      listed[name] = [first, other].map((network) => `10.88.${network}.${10 + at}`);
    }
    const sends = (name: string) =>
      (listed[name] ?? []).map((source): Datagram => [name, source, FRIEND, "friend"]);
    const table = tableOf(listed);
    const bindings = new Map(table.bindings);
    for (const address of listed.web ?? [])
      bindings.set(address, { workload: "web", run: "web", rules: guestBody(enforced([])) });
    for (const closedBridges of [[BRIDGES.shop], Object.values(BRIDGES)]) {
      await install({ ...tableOf(listed, { closedBridges }), bindings });
      await expectDatagrams(Object.keys(listed).flatMap(sends));
    }
    await addAddress("apart", "10.88.1.10/32");
    await expectDatagrams([], [["apart", "10.88.1.10", FRIEND, "friend"]]);
  });

  it.each([
    ["the default route", "ip route add default dev lan0"],
    ["only an uplink", ":"],
  ])("never closes a bridge with %s, also at boot", async (_, route) => {
    await sh(
      "hv",
      `ip link add lan0 up type bridge; ip address flush dev eth0; ip route flush dev eth0
      ip link set eth0 master lan0; ip address add ${HOST}/24 dev lan0; ${route}`,
    );
    await lab.addHost("web", []);
    await sh(
      "hv",
      `ip link add veth99 up master lan0 type veth peer name eth0 netns ${netnsOf("web")}`,
    );
    await sh("web", "ip link set eth0 up; ip address add 10.20.9.10/24 dev eth0");
    const networks = [
      create(ContainerNetworkSchema, { bridge: "lan0", subnets: ["10.20.9.0/24"] }),
    ];
    const table = tableOf({ web: ["10.20.9.10"] }, { networks, closedBridges: ["lan0"] });
    const expectOpen = () =>
      expectDatagrams(
        [
          ["friend", "", HOST, "hv"],
          ["hv", "", FRIEND, "friend"],
        ],
        [["web", "", FRIEND, "friend"]],
      );
    await install(table);
    await expectOpen();
    expect(backend.survey.unclosedBridges).toEqual(["lan0"]);
    await backend.persist(bootTableOf(table, backend.survey.unclosedBridges), true);
    await sh(
      "hv",
      `nft delete table inet ringwall_guests; nft delete table bridge ringwall_ports
      for file in ${directory}/boot-guest*.nft; do nft -f $file; done`,
    );
    await expectOpen();
  });

  it("spares a machine elsewhere whose address lies in a closed bridge's subnet", async () => {
    await sh("hv", `ip link delete ${BRIDGES.shop}`);
    await addAddress("friend", "10.88.1.7/32");
    await install(tableOf({}));
    await expectDatagrams([
      ["friend", "10.88.1.7", HOST, "hv"],
      ["hv", "", "10.88.1.7", "friend"],
    ]);
  });

  it("keeps the always-accept ports open if the guest networks include the LAN", async () => {
    await attach("unlisted", 1, 13);
    await install({
      bindings: new Map(),
      bodies: [],
      networks: ["10.0.0.0/8"],
      closesUnbound: true,
    });
    await expectDatagrams([], [["unlisted", "", HOST, "hv", RESCUE_PORT]]);
    await expectDatagrams([["friend", "", HOST, "hv", RESCUE_PORT]], [["friend", "", HOST, "hv"]]);
  });

  it("keeps NATS and the always-accept ports on a bridge of the host that is named like a new network", async () => {
    await install(tableOf({}));
    await sh(
      "hv",
      `ip link add br-ex up type bridge; ip address flush dev eth0; ip route flush dev eth0
      ip link set eth0 master br-ex; ip address add ${HOST}/24 dev br-ex`,
    );
    await expectDatagrams([["friend", "", HOST, "hv", RESCUE_PORT]], [["friend", "", HOST, "hv"]]);
    const call = `busybox nc -w ${ANSWER_MS / 1000} ${FRIEND} 4222 2>&1 </dev/null || :`;
    expect(await sh("hv", call)).toMatch(/refused/);
    await backend.repairDrift();
    await expectDatagrams([["friend", "", HOST, "hv"]]);
  });
});
