/** Tunnels and routing rules on the host of some guests. `far` is another node. */
import { NO_DRIFT } from "@ringwall/nftables";
import { EnforcementMode, sourceDropsView } from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { frame, udp, vxlan } from "../../support/kernel/frames.ts";
import { ADDRESSES, BRIDGE, GuestLab, peersOf, tableOf } from "../../support/kernel/guest-lab.ts";
import { EVERYBODY } from "../../support/kernel/ordered-policies.ts";
import { enforced, policyOf } from "../../support/kernel/policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const PUBLIC = enforced([{ to: "udp", from: EVERYBODY }]);
const UNENFORCED = policyOf(EnforcementMode.VISIBILITY, []);

kernelSuite("source checks", () => {
  let lab: GuestLab;
  const check = async (passing, dropped = []) =>
    expect(await lab.unexpected(passing, dropped)).toEqual([]);
  const dropsOf = async (backend) =>
    (await backend.survey.findDrops())
      .map(sourceDropsView)
      .map(({ workload, kind, link }) => `${workload} ${kind} ${link}`);

  beforeEach(async () => {
    lab = await GuestLab.open("sc");
  });

  afterEach(() => lab?.[Symbol.asyncDispose]());

  describe("on an overlay", () => {
    const GUESTS = { routed1: UNENFORCED, bridged1: UNENFORCED, routed2: PUBLIC };
    /** Further addresses of `far`: one that the registry has, and one that stands for another machine. */
    const [SECOND, ELSEWHERE] = [
      ["10.1.0.3", "fd01::3"],
      ["10.1.0.9", "fd01::9"],
    ];
    const toPort = (from, to, dial = ADDRESSES[to], port = 8472) => ({ from, to, dial, port });

    beforeEach(async () => {
      await lab.sh(
        "far",
        ...[SECOND, ELSEWHERE].map(
          ([v4, v6]) => `ip addr add ${v4}/24 dev eth0; ip addr add ${v6}/64 dev eth0 nodad`,
        ),
      );
      await lab.sh(
        "node",
        `ip link add vx4 up address 02:00:00:00:04:01 type vxlan id 1 local ${ADDRESSES.node[0]} dstport 8472 nolearning`,
        `ip link add vx6 up type vxlan id 1 local ${ADDRESSES.node[1]} dstport 8472 nolearning`,
        "ip addr add 10.245.0.1/24 dev vx4",
        `bridge fdb add 02:00:00:00:04:02 dev vx4 dst ${ADDRESSES.far[0]}`,
        `bridge fdb add 02:00:00:00:06:02 dev vx6 dst ${ADDRESSES.far[1]}`,
      );
    });

    it("no guest reaches the tunnel of any node, and its own tunnel still works", {
      tags: "core",
    }, async () => {
      const backend = lab.backend();
      backend.followFleet({ all: [], nodes: [`${SECOND[0]}/32`, `${SECOND[1]}/128`] });
      const attacks = ["routed1", "bridged1", "bridged2"].flatMap((from) => [
        toPort(from, "far"),
        toPort(from, "far", SECOND),
        toPort(from, "node"),
        toPort(from, "node", BRIDGE),
      ]);
      await check(attacks);
      await backend.install(tableOf({ ...GUESTS, bridged2: UNENFORCED }));
      const honest = [
        toPort("routed1", "far", ELSEWHERE),
        toPort("bridged1", "routed2"),
        toPort("bridged1", "far", undefined, 8473),
        toPort("node", "far"),
        toPort("far", "node"),
      ];
      await check(honest, attacks);
      expect(new Set(await dropsOf(backend))).toEqual(
        new Set(["routed1 tunnel routed1", "bridged1 tunnel cni0", "bridged2 tunnel cni0"]),
      );
      expect(await backend.repairDrift()).toEqual(NO_DRIFT);

      // The next process has the nodes' addresses before any gateway answers.
      await lab.backend().install(tableOf({ ...GUESTS, bridged2: UNENFORCED }));
      await check(honest, attacks);
    });

    it("a Service or a node port does not lead there either", async () => {
      const redirect = (port, [v4, v6]) =>
        `meta nfproto ipv4 udp dport ${port} dnat ip to ${v4}:8472; meta nfproto ipv6 udp dport ${port} dnat ip6 to [${v6}]:8472;`;
      await lab.nft(
        "node",
        `table inet proxy { chain nat { type nat hook prerouting priority -100; ${redirect(30001, ADDRESSES.node)} }; }`,
      );
      // The observer sees the translated port.
      const arrived = async (from) =>
        lab.send(
          ADDRESSES.node.map((to, at) => ({
            from,
            line: `${ADDRESSES[from][at]} ${nextPort++} ${to} 30001 udp`,
          })),
          ["node"],
        );
      let nextPort = 5000;
      await check([toPort("far", "node"), toPort("routed1", "node")]);
      expect([await arrived("far"), await arrived("routed1")].flat()).toHaveLength(4);
      await lab.backend().install(tableOf(GUESTS));
      expect([await arrived("far"), await arrived("routed1")].flat()).toEqual([]);
    });

    it("a frame inside a frame is not unpacked", async () => {
      await lab.nft("node", "insert rule inet observer arrived udp dport 8472 accept");
      const wrap = (payload) => vxlan(frame("02:00:00:00:04:02", "02:00:00:00:04:01", payload));
      const direct = (port) => wrap(udp("10.245.0.2", ADDRESSES.routed2[0], [port, 80], "x"));
      const nested = (port) => wrap(udp("10.245.0.2", "10.245.0.1", [port, 8472], direct(port)));
      const arrived = (...datagrams) =>
        lab.send(
          datagrams.map((bytes) => ({
            from: "far",
            line: `${ADDRESSES.far[0]} 0 ${ADDRESSES.node[0]} 8472 udp ${bytes.toString("hex")}`,
          })),
          ["routed2"],
        );
      await check([{ from: "far", to: "routed2" }]);
      expect(await arrived(direct(1), nested(2))).toHaveLength(2);
      await lab.backend().install(tableOf(GUESTS));
      expect(await arrived(direct(3), nested(4))).toEqual(["routed2 ipv4 . 3 . 80"]);
    });

    it("follows a node that joins, and spares an exempt guest", async () => {
      const backend = lab.backend({ anySource: ["bridged1"] });
      await backend.install(tableOf(GUESTS));
      await lab.sh(
        "node",
        `bridge fdb add 02:00:00:00:04:03 dev vx4 dst ${SECOND[0]}`,
        `bridge fdb add 02:00:00:00:06:03 dev vx6 dst ${SECOND[1]}`,
      );
      expect(await backend.repairDrift()).toEqual(NO_DRIFT);
      await check([toPort("bridged1", "far", SECOND)], [toPort("routed1", "far", SECOND)]);
    });
  });

  describe("with a guest that is routed by its interface", () => {
    const GUESTS = { routed1: UNENFORCED, routed2: PUBLIC, bridged1: UNENFORCED };
    const BRANCH = [
      ["10.77.1.1", "fd77::1"],
      ["10.77.1.2", "fd77::2"],
    ];

    /** As Amazon's VPC plugin does for a pod with security groups. `far` is the VPC's router. */
    beforeEach(async () => {
      const [near, router] = BRANCH;
      await lab.sh(
        "far",
        "echo 1 | tee /proc/sys/net/ipv4/ip_forward /proc/sys/net/ipv6/conf/all/forwarding",
      );
      await lab.sh(
        "node",
        `ip link add branch up type veth peer name trunk netns ${lab.netns("far")}`,
      );
      await lab.sh(
        "far",
        "ip link set trunk up",
        "echo 0 | tee /proc/sys/net/ipv4/conf/*/rp_filter",
      );
      for (const [at, family] of ["-4", "-6"].entries()) {
        const [guest, length] = [ADDRESSES.routed1[at], at === 0 ? "24" : "64 nodad"];
        await lab.sh(
          "far",
          `ip addr add ${router[at]}/${length} dev trunk`,
          `ip route add ${guest} via ${near[at]}`,
        );
        await lab.sh(
          "node",
          `ip addr add ${near[at]}/${length} dev branch`,
          `ip route replace default via ${ADDRESSES.far[at]}`,
          `ip route del ${guest} dev routed1; ip route add ${guest} dev routed1 table 101`,
          `ip route add default via ${router[at]} dev branch table 101`,
          `ip ${family} rule add iif routed1 lookup 101; ip ${family} rule add iif branch lookup 101`,
        );
      }
    });

    it("keeps its network, while forged sources are still dropped", async () => {
      const backend = lab.backend();
      const honest = ["far", "routed2"].flatMap((peer) => [
        { from: "routed1", to: peer },
        { from: peer, to: "routed1" },
      ]);
      await check(honest);
      await backend.install(tableOf(GUESTS));
      await check(honest);
      expect(await dropsOf(backend)).toEqual([]);
      expect(await backend.survey.findGaps()).toEqual(new Map());
      await check(
        [],
        [
          { from: "routed1", to: "far", source: ADDRESSES.routed2 },
          { from: "routed2", to: "far", source: ADDRESSES.routed1 },
        ],
      );
      expect((await dropsOf(backend)).sort()).toEqual([
        "routed1 forged-address routed1",
        "routed2 forged-address routed2",
      ]);
    });
  });

  it("tells a guest's own packets on an unexpected link from an address without a route", async () => {
    const backend = lab.backend();
    const table = tableOf({ routed1: UNENFORCED, routed2: PUBLIC, bridged1: UNENFORCED });
    await backend.install(table);
    await lab.sh(
      "node",
      "ip link add other up type veth peer name end",
      ...peersOf("routed1").map((cidr) => `ip route add ${cidr} dev other table 7`),
      ...["-4", "-6"].map((family) => `ip ${family} rule add lookup 7`),
    );
    await check(
      [],
      [
        { from: "routed1", to: "far" },
        { from: "bridged1", to: "far", source: ["192.0.2.1", ""] },
      ],
    );
    expect((await dropsOf(backend)).sort()).toEqual([
      "bridged1 unrouted-address cni0",
      "routed1 unexpected-link routed1",
    ]);
  });

  it("lets an exempt routed guest use any address", async () => {
    await lab
      .backend({ anySource: ["routed1"] })
      .install(tableOf({ routed1: UNENFORCED, routed2: PUBLIC }));
    const source = ["192.0.2.1", "2001:db8::1"];
    await check([{ from: "routed1", to: "far", source }], [{ from: "routed2", to: "far", source }]);
  });
});
