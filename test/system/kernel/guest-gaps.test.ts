import { NftablesGuestBackend } from "@ringwall/agent";
import { inNetns, Netlab } from "@ringwall/devenv";
import { GuestGapKind } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { manyAddresses, startChurn } from "../../support/kernel/busy-tables.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { runIn } from "../../support/kernel/packet-probes.ts";
import { kernelSuite } from "./kernel-suite.ts";

const SQL = { protocol: "tcp", port: 5432 } as const;
const [GUEST, GUEST6, NEIGHBOUR] = ["10.30.0.2", "fd30::2", "10.31.0.2"];
const { BYPASS, UNKNOWN_LINK } = GuestGapKind;

/** Rules for iptables, and the destinations that they exempt if they masquerade the guest. */
const IPTABLES: readonly [string, string[], string[] | undefined][] = [
  ["Docker's default", ["-A POSTROUTING -s 10.30.0.0/16 ! -o v-a -j MASQUERADE"], []],
  [
    "libvirt's default",
    [
      "-A POSTROUTING -j OWN",
      "-A OWN -s 10.30.0.0/24 -d 224.0.0.0/24 -j RETURN",
      "-A OWN -s 10.30.0.0/24 ! -d 10.30.0.0/24 -p tcp -j MASQUERADE --to-ports 1024-65535",
    ],
    ["10.30.0.0/24"],
  ],
  [
    "SNAT that exempts the fleet",
    [
      '-A POSTROUTING -m comment --comment "not -j RETURN" -j OWN',
      "-A OWN -d 10.20.0.0/16 -j ACCEPT",
      "-A POSTROUTING -s 10.30.0.0/20 -j SNAT --to-source 10.20.7.1",
    ],
    ["10.20.0.0/16"],
  ],
  [
    "NAT for published ports and Services only",
    [
      `-A POSTROUTING -s ${GUEST} -d ${GUEST} -p tcp --dport 80 -j MASQUERADE`,
      "-A POSTROUTING -o docker0 -m addrtype --src-type LOCAL -j MASQUERADE",
      "-A POSTROUTING -j OWN",
      "-A OWN -m mark ! --mark 0x4000/0x4000 -j RETURN",
      "-A OWN -j MASQUERADE",
    ],
    undefined,
  ],
];

kernelSuite("the gaps of guests", () => {
  let lab: Netlab;
  let host: Machine;
  let far: Machine;
  let a: Machine;
  let b: Machine;

  /** Returns a backend that has bound these addresses. `files` replaces some of the host's. */
  async function bind(
    addresses: readonly string[],
    binding: { rules: "open" | "closed"; instance?: string },
    files: Record<string, string | undefined> = {},
  ): Promise<NftablesGuestBackend> {
    const backend = new NftablesGuestBackend({
      directory: host.directory,
      nft: inNetns(host.host.netns, ["nft"]),
      readHostFile: async (path) =>
        path in files ? files[path] : host.sh(`cat ${path}`).catch(() => undefined),
    });
    onTestFinished(async () => {
      backend.close();
      await host.sh("nft flush ruleset; iptables-legacy -t nat -F; iptables-legacy -t nat -X");
    });
    const bindings = new Map(
      addresses.map((each, at) => [each, { ...binding, workload: `g${at}` }]),
    );
    await backend.install({ bindings, bodies: [], networks: [], closesUnbound: false });
    return backend;
  }

  const masquerades = async (backend: NftablesGuestBackend) =>
    Object.fromEntries(
      [...(await backend.survey.findMasquerades())].map(([address, { exempt }]) => [
        address,
        exempt,
      ]),
    );

  /** The far host resets a connection from the guest's own address. */
  const passesAsHost = async () =>
    (await a.peer.try({ ...SQL, address: far.address() }, 10_000)) === "open";

  beforeAll(async () => {
    lab = await Netlab.open("gg");
    host = await Machine.add(lab, "hv", { addresses: ["10.20.7.1/24"] });
    far = await Machine.add(lab, "far", { addresses: ["10.20.7.2/24"], ports: [SQL] });
    a = await host.addGuest(lab, "a", GUEST, [SQL]);
    b = await host.addGuest(lab, "b", NEIGHBOUR, [SQL]);
    await far.sh(`ip route add ${GUEST} via ${host.address()}
      iptables-nft -A INPUT -s ${GUEST} -p tcp -j REJECT --reject-with tcp-reset`);
    await host.sh(`ip link add docker0 up type bridge; ip address add 172.17.0.1/16 dev docker0
      ip link add busy up master docker0 type veth peer name busy2; ip link set busy2 up`);
  });

  afterAll(async () => {
    for (const part of [host, far, a, b, lab]) await part?.[Symbol.asyncDispose]();
  });

  for (const [where, setUp, kind] of [
    ["an interface without an address", "true", BYPASS],
    ["a second interface", "ip address add 10.71.0.1/24 dev lan", UNKNOWN_LINK],
    [
      "an interface that the host shares",
      "ip link add shim link lan up type macvlan mode bridge; ip address add 10.71.0.1/24 dev shim",
      BYPASS,
    ],
    [
      "a bridge",
      "ip link del lan; ip link add lan up type bridge; ip address add 10.71.0.1/24 dev lan",
      UNKNOWN_LINK,
    ],
  ] as const) {
    it(`reports macvlan on ${where}, and not the routed guest beside it`, {
      tags: where === "an interface that the host shares" ? "core" : [],
    }, async () => {
      await host.sh(`ip link add lan up type veth peer name wire; ip link set wire up; ${setUp}`);
      onTestFinished(async () => void (await host.sh("ip link del lan")));
      for (const [at, guest] of [a, b].entries()) {
        await host.sh(`ip link add mv link lan netns ${guest.host.netns} type macvlan mode bridge`);
        await guest.sh(`ip address add 10.71.0.1${at}/24 dev mv; ip link set mv up`);
      }
      const backend = await bind([GUEST, "10.71.0.11"], { rules: "closed" });
      expect(await a.peer.try({ ...SQL, address: "10.71.0.11" }, 10_000)).toBe("open");
      expect([...(await backend.survey.findGaps())]).toMatchObject([["10.71.0.11", { kind }]]);
    });
  }

  for (const program of ["iptables-nft", "iptables-legacy"]) {
    it(`finds an address local in ${program} only while nothing is exempt from masquerading`, async () => {
      const backend = await bind([], { rules: "open" });
      // The other end of this port is in the host's namespace, so it could lead to another machine.
      await host.sh("ip link set busy nomaster");
      onTestFinished(async () => void (await host.sh("ip link set busy master docker0")));
      const localities = async () => [
        ...(await backend.survey.findLocalities(["172.17.0.2", GUEST, "172.30.0.2"])).values(),
      ];
      const own = "POSTROUTING -s 172.17.0.0/16";
      await host.sh(`${program} -t nat -A ${own} ! -o docker0 -j MASQUERADE
        ${program} -t nat -I POSTROUTING -o docker0 -m addrtype --src-type LOCAL -j MASQUERADE`);
      expect(await localities()).toEqual(["local", "visible", "undecided"]);
      await host.sh(`${program} -t nat -I ${own} -d 10.20.0.0/16 -j RETURN`);
      expect(await localities()).toEqual(["visible", "visible", "undecided"]);
    });

    it.each(IPTABLES)(`judges %s in ${program} before any packet`, async (_, rules, exempt) => {
      const backend = await bind([GUEST, GUEST6, NEIGHBOUR], { rules: "open" });
      await host.sh(["-N OWN", ...rules].map((rule) => `${program} -t nat ${rule}`).join("\n"));
      expect(await masquerades(backend)).toEqual(exempt ? { [GUEST]: exempt } : {});
      expect(await passesAsHost()).toBe(exempt?.includes("10.20.0.0/16") === false);
    });
  }

  it("follows nftables rules for each family as they change, and leaves out pods", {
    tags: "core",
  }, async () => {
    const backend = await bind([GUEST, GUEST6], { rules: "open" });
    await host.nft(`table inet zones {
      chain public { ct status dnat masquerade; meta nfproto ipv4 oifname != "lo" masquerade; }
      chain out { type nat hook postrouting priority 110; iifname vmap { "v-a" : goto public }; }
    }`);
    expect([await masquerades(backend), await passesAsHost()]).toEqual([{ [GUEST]: [] }, true]);
    await host.nft(`flush chain inet zones public
      add rule inet zones out ip6 saddr fd30::1-fd30::9 ip6 daddr != { fd00::/8, 2001:db8::1 } masquerade`);
    expect(await masquerades(backend)).toEqual({ [GUEST6]: ["2001:db8::1/128", "fd00::/8"] });
    expect(await passesAsHost()).toBe(false);
    expect(await masquerades(await bind([GUEST6], { rules: "open", instance: "uid" }))).toEqual({});
  });

  it("follows named verdict maps, as Docker's nftables back end writes them", async () => {
    const backend = await bind([GUEST, NEIGHBOUR], { rules: "open" });
    await host.nft(`table ip engine {
      chain leaving { oifname != "v-a" masquerade; }
      chain entering { fib saddr type local masquerade; }
      map from-bridge { type ifname : verdict; elements = { "v-a" comment "a" : jump leaving }; }
      map to-bridge { type ifname : verdict; elements = { "v-b" : jump entering }; }
      map unused { type ifname : verdict; }
      chain post {
        type nat hook postrouting priority 100
        iifname vmap @unused; iifname vmap @from-bridge; oifname vmap @to-bridge
      }
    }`);
    expect([await masquerades(backend), await passesAsHost()]).toEqual([{ [GUEST]: [] }, true]);
  });

  it("reads NAT rules beside a large set while another program keeps changing nftables", async () => {
    const backend = await bind([GUEST, NEIGHBOUR], { rules: "open" });
    const table = `table ip firewall {
      set banned { type ipv4_addr; elements = { ${manyAddresses(60_000).join()} }; }
      chain out { type nat hook postrouting priority 100; ip saddr ${GUEST} masquerade; }
    }\n`;
    await runIn(host.host.netns, ["nft", "-f", "-"], table);
    using _churn = await startChurn(host.host.netns, 10);
    expect([await masquerades(backend), await passesAsHost()]).toEqual([{ [GUEST]: [] }, true]);
  });

  it("learns from a connection if it may not read the legacy rules", async () => {
    const files = {
      "/proc/net/ip_tables_names": undefined,
      "/sys/module/iptable_nat/initstate": "live",
    };
    const backend = await bind([GUEST, NEIGHBOUR], { rules: "open" }, files);
    await host.sh(`iptables-legacy -t nat -A POSTROUTING -s ${GUEST} -j MASQUERADE; conntrack -F`);
    expect(await passesAsHost()).toBe(true);
    expect(await masquerades(backend)).toEqual({ [GUEST]: [] });
    await host.forgetFlows();
    expect(await masquerades(backend)).toEqual({ [GUEST]: [] });
  });
});
