import { inNetns, Netlab, runTool } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { EnforcementMode, Protocol } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Call, expectOpen, expectSilent } from "../../support/kernel/calls.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { enforced, policyOf } from "../../support/kernel/policies.ts";
import { kernelSuite } from "./kernel-suite.ts";
import { sendRaw } from "./raw-packets.ts";

const VRRP = 112;
const GROUP = "239.1.2.3";
const PORTS = [
  ...[22, 80, 443, 8000, 8005, 8010, 8011].map((port) => ({ protocol: "tcp", port }) as const),
  ...[53, 80].map((port) => ({ protocol: "udp", port }) as const),
];

kernelSuite("enforcement", () => {
  let lab: Netlab;
  let server: Machine;
  let friend: Machine;
  let stranger: Machine;

  beforeAll(async () => {
    lab = await Netlab.open("e");
    server = await Machine.add(lab, "server", {
      addresses: ["10.1.0.1/16", "fd00:1::1/64"],
      ports: PORTS,
      backend: { compile: { alwaysAccept: [{ protocol: "tcp", port: 22 }] } },
    });
    friend = await Machine.add(lab, "friend", { addresses: ["10.1.0.2/16", "fd00:1::2/64"] });
    stranger = await Machine.add(lab, "stranger", { addresses: ["10.1.0.3/16", "fd00:1::3/64"] });
  });

  afterAll(async () => {
    for (const machine of [server, friend, stranger]) await machine?.[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  const call = (
    from: Machine,
    protocol: "tcp" | "udp" | "icmp",
    port: number,
    family: 4 | 6 = 4,
  ): Call => ({ from, protocol, address: server.address(family), port });

  describe.each([4, 6] as const)("on IPv%i", (family) => {
    it("admits only what a rule allows, and counts allowed and denied packets", {
      tags: "core",
    }, async () => {
      await server.enforce(enforced([{ to: "tcp 80", from: [friend.cidr(family)] }]));
      await expectOpen(call(friend, "tcp", 80, family));
      await expectSilent(
        call(friend, "tcp", 443, family),
        call(friend, "udp", 80, family),
        call(stranger, "tcp", 80, family),
      );
      const { rulePackets, wouldDrops } = await server.counters();
      expect(rulePackets.get("rule-0/tcp")).toBe(1n);
      expect(wouldDrops).toContainEqual({
        source: stranger.address(family),
        protocol: Protocol.TCP,
        port: 80,
        packets: expect.any(BigInt),
      });
      expect(await server.packets("denied")).toBeGreaterThan(0);
    });

    it("admits UDP by rule and lets the replies out", async () => {
      await server.enforce(enforced([{ to: "udp 53", from: [friend.cidr(family)] }]));
      await expectOpen(call(friend, "udp", 53, family));
      await expectSilent(call(stranger, "udp", 53, family), call(friend, "tcp", 80, family));
    });

    it("admits ICMP only by rule", async () => {
      await server.enforce(enforced([{ to: "icmp", from: [friend.cidr(family)] }]));
      await expectOpen(call(friend, "icmp", 0, family));
      await expectSilent(call(stranger, "icmp", 0, family), call(friend, "tcp", 80, family));
    });

    it("includes both ends of a port range", async () => {
      await server.enforce(
        enforced([{ to: "tcp 8000-8005,8003-8010", from: [friend.cidr(family)] }]),
      );
      for (const port of [8000, 8005, 8010]) {
        await expectOpen(call(friend, "tcp", port, family));
      }
      await expectSilent(call(friend, "tcp", 8011, family));
    });

    it("keeps an always-accept port open", { tags: family === 4 ? "core" : [] }, async () => {
      await server.enforce(enforced([]));
      await expectOpen(call(stranger, "tcp", 22, family));
    });

    it("works from an empty neighbour cache while everything else is denied", async () => {
      await server.enforce(enforced([{ to: "tcp 80", from: [friend.cidr(family)] }]));
      for (const machine of [server, friend]) await lab.flushNeighbours(machine.host);
      await expectOpen(call(friend, "tcp", 80, family));
      for (const machine of [server, friend]) await lab.flushNeighbours(machine.host);
      const outward = await server.peer.try({
        protocol: "icmp",
        address: friend.address(family),
        port: 0,
      });
      expect(outward).toBe("open");
    });
  });

  it("never opens the other family with 0.0.0.0/0 or ::/0", { tags: "core" }, async () => {
    await server.enforce(enforced([{ to: "tcp 80", from: ["0.0.0.0/0"] }]));
    await expectOpen(call(friend, "tcp", 80, 4));
    await expectSilent(call(friend, "tcp", 80, 6));
    await server.enforce(enforced([{ to: "tcp 80", from: ["::/0"] }]));
    await expectSilent(call(friend, "tcp", 80, 4));
    await expectOpen(call(friend, "tcp", 80, 6));
  });

  it("leaves no pending SYN behind after a probe times out", async () => {
    await server.enforce(enforced([]));
    await expectSilent(call(stranger, "tcp", 80));
    const [ip = "ip", ...args] = inNetns(stranger.host.netns, ["ss", "-Htan", "state", "syn-sent"]);
    expect(await runTool(ip, args)).toBe("");
  });

  it("admits and counts in simulation mode what enforced mode would drop", {
    tags: "core",
  }, async () => {
    await server.enforce(
      policyOf(EnforcementMode.SIMULATION, [{ to: "tcp 443", from: [friend.cidr()] }]),
    );
    await expectOpen(call(stranger, "tcp", 80));
    await expectOpen(call(stranger, "udp", 53, 6));
    const { wouldDrops } = await server.counters();
    expect(wouldDrops).toEqual([
      { source: "10.1.0.3", protocol: Protocol.TCP, port: 80, packets: 1n },
      { source: "fd00:1::3", protocol: Protocol.UDP, port: 53, packets: 1n },
    ]);
    expect(await server.packets("would be denied")).toBe(2);
  });

  it("counts packets and denies nothing in visibility mode", { tags: "core" }, async () => {
    const rules = [{ to: "tcp 80", from: [friend.cidr()] }];
    await server.enforce(policyOf(EnforcementMode.VISIBILITY, rules));
    await expectOpen(call(friend, "tcp", 80));
    await expectOpen(call(stranger, "tcp", 80));
    expect((await server.counters()).rulePackets.get("rule-0/tcp")).toBe(1n);
    expect(await server.packets("not allowed by a rule")).toBeGreaterThan(0);
  });

  it("drops other protocols in enforced mode and counts them", async () => {
    await server.enforce(
      enforced([
        { to: "tcp", from: ["0.0.0.0/0"] },
        { to: "icmp", from: ["0.0.0.0/0"] },
      ]),
    );
    await sendRaw(stranger, server, VRRP);
    await eventually(
      "the packet is counted",
      async () => (await server.packets("other protocols")) > 0,
    );
    expect(await server.packets("denied")).toBeGreaterThan(0);
  });

  it("answers a switch's IGMP queries while enforced, so its multicast groups stay alive", async () => {
    await server.enforce(enforced([]));
    const inServer = (...command: readonly string[]) => {
      const [ip = "ip", ...args] = inNetns(server.host.netns, command);
      return runTool(ip, args);
    };
    // Shorten the unsolicited reports sent on joining, so they end before counting starts.
    const settings = ["force_igmp_version=2", "igmpv2_unsolicited_report_interval=1"];
    await inServer("sysctl", "-qw", ...settings.map((each) => `net.ipv4.conf.eth0.${each}`));
    await inServer("ip", "address", "add", `${GROUP}/32`, "dev", "eth0", "autojoin");
    await server.nft(`table ip reports {
      chain output { type filter hook output priority 0; ip daddr ${GROUP} ip protocol 2 counter; }
    }`);
    const bridge = (settings: string) =>
      runTool("ip", ["-n", lab.switchNetns, ...`link set br0 type bridge ${settings}`.split(" ")]);
    await bridge("mcast_snooping 1 mcast_query_response_interval 10 mcast_querier 1");
    await eventually("the host reports its membership", async () =>
      /packets [1-9]/.test(await server.nft("list", "table", "ip", "reports")),
    );
    expect(await server.packets("baseline: IGMP query")).toBeGreaterThan(0);
    await bridge("mcast_querier 0");
    await server.nft("delete", "table", "ip", "reports");
  });

  it("deletes only Ringwall's tables on remove", async () => {
    await server.nft("add", "table", "inet", "foreign");
    await server.enforce(enforced([]));
    await expectSilent(call(stranger, "tcp", 80));
    await server.backend.remove();
    await expectOpen(call(stranger, "tcp", 80));
    expect(await server.nft("list", "tables")).toBe("table inet foreign\n");
    await server.nft("delete", "table", "inet", "foreign");
  });
});
