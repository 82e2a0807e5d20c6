import { NftablesBackend, type NftablesGuestBackend } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import { EnforcementMode } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it } from "vitest";
import { MAIN } from "../../support/cli/command.ts";
import {
  CONNTRACK_FAULT,
  FaultyConntrack,
  retryDeferred,
} from "../../support/kernel/deferred-work.ts";
import {
  ADDRESSES,
  BRIDGE,
  GUESTS,
  GuestLab,
  type GuestRules,
  type Probe,
  peersOf,
  tableOf,
} from "../../support/kernel/guest-lab.ts";
import { EVERYBODY, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { runIn } from "../../support/kernel/packet-probes.ts";
import { enforced, policyOf } from "../../support/kernel/policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const NO_OUTBOUND = ["out", "ordinary", "deny", "any", EVERYBODY] as const;
const ISOLATED = withOrdered(enforced([]), [NO_OUTBOUND]);
const PUBLIC = enforced([{ to: "udp", from: EVERYBODY }]);
const everyGuest = (rules: NonNullable<GuestRules["node"]>): GuestRules =>
  Object.fromEntries(GUESTS.map((name) => [name, rules]));

/** Every path that has a guest at one end, except from the node. */
const PATHS = [...GUESTS, "far" as const].flatMap((from) =>
  [...GUESTS, "far" as const, "node" as const]
    .filter((to) => to !== from && !(from === "far" && to === "node"))
    .map((to): Probe => ({ from, to })),
);
const FROM_NODE = GUESTS.map((to): Probe => ({ from: "node", to, isTcp: true }));

/** The virtual addresses of a Service for each of two guests. */
const SERVICES = { routed2: ["10.96.0.1", "fd96::1"], bridged2: ["10.96.0.2", "fd96::2"] } as const;

/** Translates like kube-proxy, and masquerades every translated connection. Port 81 is published. */
const NAT = `table inet proxy {
  chain services {
    ${(["routed2", "bridged2"] as const)
      .flatMap((name) =>
        ["ip", "ip6"].map(
          (ip, at) => `${ip} daddr ${SERVICES[name][at]} dnat ${ip} to ${ADDRESSES[name][at]}`,
        ),
      )
      .join("\n")}
    fib daddr type local udp dport 81 dnat ip to ${ADDRESSES.routed2[0]}
    fib daddr type local udp dport 81 dnat ip6 to ${ADDRESSES.routed2[1]}
  }
  chain arriving { type nat hook prerouting priority -100; jump services; }
  chain sent { type nat hook output priority -100; jump services; }
  chain leaving { type nat hook postrouting priority 100; ct status dnat masquerade; }
}`;

kernelSuite("the table of guests", () => {
  let lab: GuestLab;
  let backend: NftablesGuestBackend;

  const install = async (guests: GuestRules, closesUnbound = true) =>
    expect(await backend.install(tableOf(guests, closesUnbound))).toEqual(new Map());
  const check = async (passing: readonly Probe[], dropped: readonly Probe[] = []) =>
    expect(await lab.unexpected(passing, dropped)).toEqual([]);
  /** Shows that the probes arrive if nothing is enforced, which also fills the neighbour caches. */
  const checkUnfiltered = async (probes: readonly Probe[]) => {
    await install({}, false);
    await check(probes);
  };

  beforeAll(async () => {
    lab = await GuestLab.open("gt");
    backend = lab.backend();
    await lab.nft("node", NAT);
    await checkUnfiltered([...PATHS, ...FROM_NODE]);
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  it.each([
    ["an enforced policy without allow rules", everyGuest(ISOLATED), false],
    ["closed bindings", everyGuest("closed"), false],
    ["unbound addresses in a closed network", {}, true],
  ])(
    "lets only the node's own traffic through for %s",
    { tags: "core" },
    async (_, guests, closesUnbound) => {
      await install(guests, closesUnbound);
      // The node's packets arrive only if neighbour discovery passes.
      await lab.sh("node", "ip -6 neigh flush dev cni0", "ip -6 neigh flush dev routed1");
      await check([...FROM_NODE, { from: "node", to: "bridged1", source: BRIDGE }], PATHS);
      const bound = [...tableOf(guests).bindings];
      const holders = new Map(bound.map(([address, { workload }]) => [address, workload]));
      expect(await backend.current()).toEqual({ isEnforcing: true, holders });
    },
  );

  it("lets everything through for open bindings in a closed network", async () => {
    await install(everyGuest("open"));
    await check(PATHS);
    expect((await backend.current())?.holders).toEqual(new Map());
    const open = [...tableOf(everyGuest("open")).bindings.values()].map(({ workload }) => workload);
    expect((await backend.current())?.openHolders).toEqual(new Set(open));
  });

  it.each([
    ["simulation", EnforcementMode.SIMULATION, "would be denied"],
    ["visibility", EnforcementMode.VISIBILITY, "not allowed by a rule"],
  ])("counts but denies nothing in %s mode", async (name, mode, comment) => {
    await install(everyGuest(withOrdered(policyOf(mode, []), [NO_OUTBOUND])), false);
    await check([...PATHS, { from: "routed1", to: "far", source: ["192.0.2.1", "fd99::1"] }]);
    const chain = await lab.nft("node", `list chain inet ringwall_guests denied_inbound_${name}`);
    expect(chain).toMatch(new RegExp(`packets [1-9].*"${comment}"`));
    expect(await backend.current()).toMatchObject({ isEnforcing: false });
  });

  it("evaluates a connection through a Service by its real ends", { tags: "core" }, async () => {
    const through = (from: Probe["from"], to: keyof typeof SERVICES): Probe => ({
      from,
      to,
      dial: SERVICES[to],
    });
    const passing = (["routed2", "bridged2"] as const).flatMap((to) =>
      (["routed1", to, "node"] as const).map((from) => through(from, to)),
    );
    const dropped = [
      through("bridged1", "routed2"),
      through("bridged1", "bridged2"),
      through("routed2", "bridged2"),
      { from: "far", to: "routed2", dial: ADDRESSES.node, port: 81 } as const,
    ];
    await checkUnfiltered([...passing, ...dropped]);
    const allowed = enforced([{ to: "udp 80", from: peersOf("routed1", "routed2") }]);
    const server = withOrdered(allowed, [NO_OUTBOUND]);
    const client = withOrdered(enforced([]), [
      ["out", "ordinary", "allow", "udp/80", peersOf("routed2", "bridged2")],
      NO_OUTBOUND,
    ]);
    await install({ routed1: client, routed2: server, bridged1: "open", bridged2: server });
    await check(passing, dropped);
  });

  it("drops forged sources, also from a guest that has no binding", { tags: "core" }, async () => {
    const foreign = ["192.0.2.1", "fd99::1"];
    const forged: Probe[] = [
      ...[ADDRESSES.routed2, ADDRESSES.far, foreign].flatMap((source): Probe[] => [
        { from: "routed1", to: "bridged1", source },
        { from: "routed1", to: "node", source },
      ]),
      { from: "routed1", to: "far", source: foreign },
      { from: "routed1", to: "routed2", source: ["", ADDRESSES.node[1]] },
      { from: "far", to: "bridged1", source: ADDRESSES.routed2 },
      { from: "bridged2", to: "far", source: foreign },
      { from: "bridged2", to: "bridged1", source: foreign },
    ];
    const asNode: Probe = { from: "bridged1", to: "bridged2", source: ["", BRIDGE[1]] };
    await checkUnfiltered([...forged, asNode]);
    for (const unbound of [{}, { routed1: ISOLATED, bridged2: ISOLATED }]) {
      await install({ routed2: PUBLIC, bridged1: PUBLIC, ...unbound });
      await check([{ from: "far", to: "routed2", source: foreign }], [...forged, asNode]);
    }
  });

  it("gives a guest no way around its rules by link-local or broadcast addresses", {
    tags: "core",
  }, async () => {
    const linkLocal = async (name: Probe["from"], address: string) => {
      const index = await lab.sh(name, "cat /sys/class/net/eth0/ifindex");
      return ["", `${address}%${index.trim()}`];
    };
    await lab.sh("bridged2", "ip addr add fe80::b2/64 dev eth0");
    await lab.sh("routed1", "ip addr add fe80::a1/64 dev eth0");
    const onlyV6 = ["", ADDRESSES.bridged1[1]];
    const probes: Probe[] = [
      {
        from: "bridged1",
        to: "bridged2",
        source: onlyV6,
        dial: await linkLocal("bridged1", "fe80::b2"),
      },
      {
        from: "bridged1",
        to: "bridged2",
        dial: ["10.244.1.255", (await linkLocal("bridged1", "ff02::1"))[1] ?? ""],
      },
      {
        from: "routed1",
        to: "node",
        source: await linkLocal("routed1", "fe80::a1"),
        dial: await linkLocal("routed1", "fe80::1"),
      },
      { from: "routed1", to: "far", sourcePort: 68, port: 67 },
    ];
    await checkUnfiltered(probes);
    await install({ routed1: ISOLATED, bridged1: "open", bridged2: ISOLATED });
    await check([{ from: "bridged1", to: "far" }], probes);
  });

  it("can keep connections across changes and restarts, but not for an address's next holder", {
    tags: "core",
  }, async () => {
    const request = { from: "far", to: "routed1", sourcePort: 5000, port: 80 } as const;
    const reply = { from: "routed1", to: "far", sourcePort: 80, port: 5000 } as const;
    const connect = async () => {
      await install({ routed1: withOrdered(PUBLIC, [NO_OUTBOUND]) });
      await check([request]);
      await check([reply]);
    };
    const table = tableOf({ routed1: ISOLATED });
    const reused = {
      ...table,
      bindings: new Map([...table.bindings].map(([at, old]) => [at, { ...old, workload: "next" }])),
    };
    await connect();
    backend = lab.backend({ cutEstablished: false });
    await install({ routed1: ISOLATED });
    await check([request, reply], [{ from: "far", to: "routed1" }]);
    await install({});
    await backend.install(reused);
    await check(FROM_NODE, [request, reply]);
    // The address changes hands while no agent runs.
    await connect();
    backend = lab.backend({ cutEstablished: false });
    await backend.install(reused);
    await check(FROM_NODE, [request, reply]);
  });

  it("reports a reused address whose connections cannot be deleted", async () => {
    const conntrack = new FaultyConntrack(lab.netns("node"));
    conntrack.isBroken = true;
    const limited = lab.backend({ conntrack });
    for (const guests of [{ routed1: PUBLIC }, {}, { routed1: ISOLATED }]) {
      await limited.install(tableOf(guests));
    }
    expect(await limited.findBypass()).toContain(`former holder or policy: ${CONNTRACK_FAULT}`);
    conntrack.isBroken = false;
    await retryDeferred(limited);
    expect(await limited.findBypass()).toBe("");
    backend = lab.backend();
  });

  it("reports a bridge that skips netfilter, and guests that are not attached", {
    tags: "core",
  }, async () => {
    await install(everyGuest(ISOLATED));
    const gaps = async () =>
      [...(await backend.survey.findGaps()).values()].map(({ detail }) => detail).join();
    expect(await gaps()).toBe("");
    const setFiltering = (value: number) =>
      lab.sh("node", `echo ${value} | tee /proc/sys/net/bridge/bridge-nf-call-ip*tables`);
    await setFiltering(0);
    try {
      await check([{ from: "bridged1", to: "bridged2" }]);
      expect(await gaps()).toMatch(/bridge cni0 skip nftables.*br_netfilter/);
      const bindings = new Map([["10.1.0.77", { workload: "macvlan", rules: "closed" as const }]]);
      await backend.install({ ...tableOf({}), bindings });
      expect(await gaps()).toMatch(/not found on a bridge/);
    } finally {
      await setFiltering(1);
    }
  });

  it("carries guests' and the node's traffic through a VXLAN overlay", async () => {
    // Each end of the tunnel has the first address of its node's pod network, as with Flannel.
    const ends = { node: "10.244.0.0", far: "10.244.8.0" };
    for (const [here, there] of [
      ["node", "far"],
      ["far", "node"],
    ] as const) {
      await lab.sh(
        here,
        `ip link add vx0 up type vxlan id 1 remote ${ADDRESSES[there][0]} dstport 4789 dev eth0`,
        `ip addr add ${ends[here]}/32 dev vx0`,
        `ip route add ${ends[there]}/24 via ${ends[there]} dev vx0 onlink`,
      );
    }
    const [remote, tunnel] = [
      ["10.244.8.5", ""],
      [ends.node, ""],
    ];
    await lab.sh("far", `ip addr add ${remote[0]}/32 dev lo`);
    await install({ routed1: enforced([{ to: "udp 80", from: [`${remote[0]}/32`] }]) });
    await check(
      [
        { from: "far", to: "routed1", source: remote },
        { from: "routed1", to: "far", source: [ADDRESSES.routed1[0], ""], dial: remote },
        { from: "node", to: "far", source: tunnel, dial: remote },
        { from: "node", to: "routed1", source: tunnel },
        { from: "far", to: "node", source: remote, dial: tunnel },
        // This packet arrives on the uplink, although the route back leads through the tunnel.
        { from: "far", to: "node", source: remote },
      ],
      [{ from: "far", to: "routed1", source: remote, port: 90 }],
    );
    for (const name of ["node", "far"] as const) await lab.sh(name, "ip link del vx0");
  });

  it("is not hindered by an enforced policy of the host", async () => {
    const nft = inNetns(lab.netns("node"), ["nft"]);
    const host = new NftablesBackend({
      directory: lab.directory,
      nft,
      compile: { hasGuests: true },
    });
    try {
      expect((await host.install(ISOLATED)).ok).toBe(true);
      await install(everyGuest(PUBLIC));
      await check(
        [
          ...PATHS.filter(({ to }) => to !== "node"),
          ...FROM_NODE,
          { from: "routed1", to: "bridged2", dial: SERVICES.bridged2 },
          { from: "node", to: "bridged2", dial: SERVICES.bridged2 },
        ],
        [...PATHS.filter(({ to }) => to === "node"), { from: "node", to: "far" }],
      );
    } finally {
      await host.remove();
    }
  });

  it("is removed by `ringwall agent down`", async () => {
    await install(everyGuest("closed"));
    const down = [process.execPath, MAIN, "agent", "down", "--state-dir", lab.directory];
    expect(await runIn(lab.netns("node"), down)).toBe("removed the rules of this host's guests\n");
    expect(await backend.current()).toBeUndefined();
    await check(PATHS);
  });
});
