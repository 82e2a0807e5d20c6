import { parseAlwaysAccept, parseAlwaysSend } from "@ringwall/agent";
import { type Attempt, inNetns, Netlab, runTool } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { EnforcementMode, Protocol } from "@ringwall/wire";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { Machine } from "../../support/kernel/machine.ts";
import { EVERYBODY, type OrderedText, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced, policyOf } from "../../support/kernel/policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const OPEN_MS = 30_000;
const SILENT_MS = 250;
const IP = { icmp: 1, ipip: 4, gre: 47, esp: 50, ah: 51, ospf: 89, vrrp: 112, sctp: 132 } as const;
const CLOSED_OUT: OrderedText = ["out", "ordinary", "deny", "any", EVERYBODY];

/** Sends one raw IPv4 packet. Prints `denied` if the sender's own rules drop it. */
const SEND = `
  use Socket;
  my ($address, $protocol, $hex) = @ARGV;
  socket(my $raw, AF_INET, SOCK_RAW, $protocol) or die "socket: $!";
  send($raw, pack("H*", $hex), 0, sockaddr_in(0, inet_aton($address))) or print "denied";
`;

/** Counts IPv4 packets before and after the agent's input chain. */
const WITNESS = `table ip witness {
  chain before { type filter hook input priority -10; ip saddr 10.1.0.0/16 jump arrived; }
  chain after { type filter hook input priority 10; ip saddr 10.1.0.0/16 jump passed; }
  chain arrived {}
  chain passed {}
}`;

const hex16 = (value: number) => value.toString(16).padStart(4, "0");
/** An SCTP header without a valid checksum, which conntrack classifies as invalid. */
const sctpTo = (port: number) => `${hex16(5000)}${hex16(port)}${"00".repeat(16)}`;
const icmpOfType = (type: number) =>
  `${hex16(type << 8)}${hex16(0xffff - (type << 8))}${"00".repeat(16)}`;

kernelSuite("ordered rules", () => {
  let lab: Netlab;
  let server: Machine;
  let friend: Machine;
  let other: Machine;

  beforeAll(async () => {
    lab = await Netlab.open("o");
    const ports = [22, 53, 80, 81, 123, 4222, 8080].map(
      (port) => ({ protocol: "tcp", port }) as const,
    );
    const compile = {
      alwaysAccept: parseAlwaysAccept("22/tcp,ip-89"),
      alwaysSend: parseAlwaysSend("udp/53,tcp/53,tcp/123"),
    };
    server = await Machine.add(lab, "server", {
      addresses: ["10.1.0.1/16", "fd00:1::1/64"],
      ports,
      backend: { compile },
    });
    friend = await Machine.add(lab, "friend", {
      addresses: ["10.1.0.2/16", "fd00:1::2/64"],
      ports,
    });
    other = await Machine.add(lab, "other", { addresses: ["10.1.0.3/16", "fd00:1::3/64"], ports });
    await server.nft(WITNESS);
  });

  beforeEach(() => server.forgetFlows());

  afterAll(async () => {
    for (const machine of [server, friend, other]) await machine?.[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  const tcp = (machine: Machine, port: number, family: 4 | 6 = 4): Attempt => ({
    protocol: "tcp",
    address: machine.address(family),
    port,
  });

  async function expectReach(from: Machine, open: Attempt[], silent: Attempt[]): Promise<void> {
    const outcomes = async (attempts: Attempt[], timeoutMs: number) =>
      (await from.peer.tryAll(attempts, timeoutMs)).map(({ outcome }) => outcome);
    expect(await outcomes(open, OPEN_MS)).toEqual(open.map(() => "open"));
    expect(await outcomes(silent, SILENT_MS)).toEqual(silent.map(() => "silent"));
  }

  function send(from: Machine, to: Machine, protocol: number, hex = "00".repeat(20)) {
    const command = ["perl", "-e", SEND, to.address(), `${protocol}`, hex];
    const [ip = "ip", ...args] = inNetns(from.host.netns, command);
    return runTool(ip, args);
  }

  /** Sends one raw packet to the server and returns whether the server's rules let it in. */
  async function passes(from: Machine, protocol: number, hex?: string): Promise<boolean> {
    const match = `ip saddr ${from.address()} ip protocol ${protocol}`;
    const watch = (name: string) =>
      `flush chain ip witness ${name}; add rule ip witness ${name} ${match} counter`;
    await server.nft(`${watch("arrived")}; ${watch("passed")}`);
    await send(from, server, protocol, hex);
    const counted = async (chain: string) =>
      /counter packets [1-9]/.test(await server.nft("list", "chain", "ip", "witness", chain));
    await eventually("the packet arrives", () => counted("arrived"), Boolean);
    return counted("passed");
  }

  it.each([4, 6] as const)("evaluates tiers in order for IPv%i", async (family) => {
    const both = [friend.cidr(family), other.cidr(family)];
    const filler = Array.from(
      { length: 20 },
      (_, at): OrderedText => ["in", "admin", "deny", `udp/${at + 1}`, both],
    );
    // The fillers put the pass rule and the denial that it skips into different sections.
    const policy = withOrdered(enforced([{ to: "tcp 80", from: both }]), [
      ...filler,
      ["in", "admin", "pass", "tcp", [friend.cidr(family)]],
      ...filler,
      ["in", "admin", "deny", "any", both],
      ["in", "baseline", "deny", "tcp/80-81", both],
      ["in", "baseline", "allow", "any", EVERYBODY],
    ]);
    await server.enforce(policy);
    const to = (port: number) => tcp(server, port, family);
    await expectReach(friend, [to(80), to(8080)], [to(81)]);
    await expectReach(other, [to(22)], [to(80), to(8080)]);
    const { rulePackets } = await server.counters();
    expect(rulePackets.get("o20")).toBeGreaterThanOrEqual(3n);
    expect(rulePackets.get("o41")).toBeGreaterThanOrEqual(2n);
    expect(await server.backend.current()).toMatchObject({ mode: EnforcementMode.ENFORCED });
    expect(await server.backend.repairDrift(policy)).toEqual({ repaired: 0, detail: "" });
  });

  it("matches IP protocols, SCTP ports and ICMP types", async () => {
    const allowed = ["gre", "esp", "ah", "vrrp", "ip-4", "sctp/3868", "icmp/echo-request"];
    const peers = [friend.cidr(), friend.cidr(6)];
    await server.enforce(
      withOrdered(
        enforced([]),
        allowed.map((traffic) => ["in", "ordinary", "allow", traffic, peers]),
      ),
    );
    for (const protocol of [IP.gre, IP.esp, IP.ah, IP.vrrp, IP.ipip]) {
      const verdicts = [await passes(friend, protocol), await passes(other, protocol)];
      expect([protocol, ...verdicts]).toEqual([protocol, true, false]);
    }
    expect(await passes(friend, 99)).toBe(false);
    expect(await passes(other, IP.ospf)).toBe(true);
    expect(await passes(friend, IP.sctp, sctpTo(3868))).toBe(true);
    expect(await passes(friend, IP.sctp, sctpTo(3869))).toBe(false);
    expect(await passes(friend, IP.icmp, icmpOfType(8))).toBe(true);
    expect(await passes(friend, IP.icmp, icmpOfType(13))).toBe(false);
    const ping6 = { protocol: "icmp", address: server.address(6), port: 0 } as const;
    await expectReach(friend, [ping6], []);
    await expectReach(other, [], [ping6]);
    expect((await server.counters()).wouldDrops).toContainEqual({
      source: friend.address(),
      protocol: Protocol.SCTP,
      port: 3869,
      packets: 1n,
    });
  });

  it.each(["gre", "esp"] as const)(
    "cuts an established %s tunnel once it is denied",
    async (name) => {
      await server.enforce(
        withOrdered(enforced([]), [["in", "ordinary", "allow", name, [friend.cidr()]]]),
      );
      expect(await passes(friend, IP[name])).toBe(true);
      await send(server, friend, IP[name]);
      await server.enforce(enforced([]));
      expect(await passes(friend, IP[name])).toBe(false);
    },
  );

  it("denies a redirected connection by its dialled port and by its delivered port", async () => {
    await server.nft(`table ip redirects { chain pre { type nat hook prerouting priority dstnat;
      tcp dport 443 redirect to :80; tcp dport 444 redirect to :81; tcp dport 445 redirect to :80; }; }`);
    await server.enforce(
      withOrdered(enforced([{ to: "tcp", from: EVERYBODY }]), [
        ["in", "admin", "deny", "tcp/443", EVERYBODY],
        ["in", "admin", "deny", "tcp/81", EVERYBODY],
      ]),
    );
    await expectReach(friend, [tcp(server, 445)], [tcp(server, 443), tcp(server, 444)]);
    await server.nft("delete table ip redirects");
  });

  it("applies tiers to a published port", async () => {
    const [ip = "ip", ...args] = inNetns(server.host.netns, [
      "sh",
      "-c",
      "echo 1 > /proc/sys/net/ipv4/ip_forward",
    ]);
    await runTool(ip, args);
    await server.nft(`table ip ports {
      chain pre { type nat hook prerouting priority dstnat; tcp dport 9000-9001 dnat to ${other.address()}:80; }
      chain post { type nat hook postrouting priority srcnat; ct status dnat masquerade; }
    }`);
    await server.enforce(
      withOrdered(enforced([]), [
        ["in", "admin", "pass", "tcp/9000", EVERYBODY],
        ["in", "admin", "deny", "any", EVERYBODY],
        ["in", "baseline", "allow", "any", EVERYBODY],
      ]),
    );
    await expectReach(friend, [tcp(server, 9000)], [tcp(server, 9001)]);
    await server.nft("delete table ip ports");
  });

  for (const family of [4, 6] as const) {
    it(`filters outbound IPv${family}, except replies and always-send`, {
      tags: family === 4 ? "core" : [],
    }, async () => {
      await server.enforce(
        withOrdered(enforced([{ to: "tcp 80", from: EVERYBODY }]), [
          ["out", "admin", "deny", "tcp/81", EVERYBODY],
          ["out", "ordinary", "allow", "tcp", [friend.cidr(family)]],
          CLOSED_OUT,
        ]),
      );
      await lab.flushNeighbours(server.host);
      const to = (machine: Machine, port: number) => tcp(machine, port, family);
      await expectReach(
        server,
        [to(friend, 80), to(other, 53), to(other, 123), to(server, 81)],
        [to(friend, 81), to(other, 80)],
      );
      await expectReach(other, [to(server, 80)], []);
      expect(await send(server, friend, IP.gre)).toBe("denied");
      expect((await server.counters()).outboundWouldDrops).toContainEqual(
        expect.objectContaining({ source: other.address(family), port: 80 }),
      );
    });
  }

  it("evaluates a route's endpoint, not its virtual address", async () => {
    const route = (outbound: string, v4: string, to: Machine) => ({
      outbound,
      v4,
      splits: [{ key: "", weight: 1, endpoints: [`tcp/${to.address()}:80@80`] }],
    });
    const routes = [friend, server, other].map((to, at) =>
      route(`a/s${at}`, `240.0.0.${at + 1}`, to),
    );
    const allowed = [friend.cidr(), "240.0.0.0/4"];
    await server.enforce(
      withOrdered(enforced([], routes), [["out", "ordinary", "allow", "tcp", allowed], CLOSED_OUT]),
    );
    const virtual = (last: number) => ({ ...tcp(server, 80), address: `240.0.0.${last}` });
    await expectReach(server, [virtual(1), virtual(2)], [virtual(3)]);
  });

  it("opens the agent's ports to its user only, and follows a change of ports", {
    tags: "core",
  }, async () => {
    const policy = withOrdered(enforced([]), [CLOSED_OUT]);
    const uid = process.geteuid?.() ?? 0;
    await server.enforce(policy);
    await server.backend.exemptAgent({ uid: uid + 1, ports: [4222] });
    await expectReach(server, [], [tcp(other, 4222)]);
    await server.backend.exemptAgent({ uid, ports: [4222] });
    await expectReach(server, [tcp(other, 4222)], [tcp(other, 8080)]);
    expect(await server.backend.repairDrift(policy)).toEqual({ repaired: 0, detail: "" });
    await server.nft("flush chain inet ringwall agent");
    expect((await server.backend.repairDrift(policy)).repaired).toBe(1);
    await expectReach(server, [tcp(other, 4222)], []);
  });

  it("records denials in simulation mode, drops nothing, and ends those connections once enforced", async () => {
    const rules: OrderedText[] = [["in", "admin", "deny", "any", EVERYBODY], CLOSED_OUT];
    await server.enforce(withOrdered(policyOf(EnforcementMode.SIMULATION, []), rules));
    await expectReach(friend, [tcp(server, 80)], []);
    await server.peer.hold("outbound", tcp(friend, 81), OPEN_MS);
    expect(await passes(friend, IP.sctp, sctpTo(1))).toBe(true);
    expect(await send(server, friend, IP.sctp, sctpTo(1))).toBe("");
    const { wouldDrops, outboundWouldDrops } = await server.counters();
    expect(wouldDrops).toContainEqual(expect.objectContaining({ port: 80 }));
    expect(outboundWouldDrops).toContainEqual(expect.objectContaining({ port: 81 }));
    expect(await server.peer.echo("outbound", OPEN_MS)).toBe("open");
    await server.enforce(withOrdered(enforced([]), rules));
    expect(await server.peer.echo("outbound", OPEN_MS)).toBe("refused");
    await expectReach(server, [], [tcp(friend, 81)]);
  });

  it("removes the output chain with the last outbound rule", async () => {
    await server.enforce(withOrdered(enforced([]), [CLOSED_OUT]));
    const policy = enforced([]);
    expect(await server.enforce(policy)).toBe("changed rules");
    expect(await server.nft("list", "table", "inet", "ringwall")).not.toMatch(/output|denied_out/);
    expect(await server.backend.repairDrift(policy)).toEqual({ repaired: 0, detail: "" });
    await expectReach(server, [tcp(other, 80)], []);
  });
});
