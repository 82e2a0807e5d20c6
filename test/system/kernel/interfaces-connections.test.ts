/**
 * Open connections that need a tunnel. The node and `far` reach each other's addresses through the
 * tunnel while it exists, and otherwise through the uplink.
 */
import { NftablesBackend } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import { parseAlwaysAccept } from "@ringwall/nftables";
import type { Canonical } from "@ringwall/rendered";
import { canonical } from "@ringwall/rendered";
import { EnforcementMode, type WorkloadPolicy } from "@ringwall/wire";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { ADDRESSES, GuestLab, peersOf } from "../../support/kernel/guest-lab.ts";
import {
  type Link,
  type OpenConnection,
  OpenConnections,
} from "../../support/kernel/open-connections.ts";
import { EVERYBODY, type OrderedText, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { denying, quarantined } from "../../support/kernel/quarantine-policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const NAMES = ["node", "far", "bridged1"] as const;
const OTHER_END = { node: "far", far: "node" } as const;
const LINK_LOCAL = { node: "fe80::1", far: "fe80::2" } as const;

const toPort = (port: number): Link => ({ from: "far", to: "node", port });
const PUBLISHED: Link = { from: "far", to: "bridged1", port: 8080, dial: ADDRESSES.node };
const REDIRECTED = toPort(8081);
const OUTBOUND: Link = { from: "node", to: "far" };

const policy = (...rules: readonly OrderedText[]) => withOrdered(enforced([]), rules);
const allow = (ports: string, interfaces: string[] = [], peers = peersOf("far")): OrderedText[] =>
  (ports === "any" ? [ports] : [`tcp/${ports}`, `udp/${ports}`]).map((traffic) => [
    "in",
    "ordinary",
    "allow",
    traffic,
    peers,
    { interfaces },
  ]);
const CLOSED: OrderedText = ["in", "ordinary", "deny", "any", EVERYBODY];
const TUNNEL_ONLY = policy(...allow("80", ["tun*", "wg0"]), CLOSED);

kernelSuite("open connections that need an interface", () => {
  let lab: GuestLab;
  let links: OpenConnections;
  let host: NftablesBackend;
  let installed: Canonical<WorkloadPolicy> | undefined;

  /** Creates a backend, as a newly started agent does. */
  function startAgent(cutEstablished = false): void {
    host?.close();
    installed = undefined;
    host = new NftablesBackend({
      directory: lab.directory,
      compile: { logPerSecond: 0, alwaysAccept: parseAlwaysAccept("tcp/22,udp/22") },
      nft: inNetns(lab.netns("node"), ["nft"]),
      localAddresses: () => ADDRESSES.node,
      cutEstablished,
    });
  }

  async function enforce(next: Canonical<WorkloadPolicy>): Promise<void> {
    expect(await host.install(next, installed)).toMatchObject({ ok: true });
    installed = next;
    expect(await host.repairDrift(next)).toEqual({ repaired: 0, detail: "" });
  }

  async function addTunnel(): Promise<void> {
    await lab.sh("node", `ip link add wg0 type veth peer name wg0 netns ${lab.netns("far")}`);
    for (const end of ["node", "far"] as const) {
      const other = OTHER_END[end];
      await lab.sh(
        end,
        `ip addr add ${LINK_LOCAL[end]}/64 dev wg0 nodad; ip link set wg0 up`,
        ...ADDRESSES[other].map(
          (address, at) =>
            `ip route add ${address} via inet6 ${LINK_LOCAL[other]} dev wg0 src ${ADDRESSES[end][at]}`,
        ),
      );
    }
  }

  const deleteTunnel = () => lab.sh("node", "ip link delete wg0 2>/dev/null || true");

  /** Waits until no retransmission can tell conntrack which end is the client. */
  async function awaitQuiet(): Promise<void> {
    for (const name of ["node", "far"] as const) {
      await expect
        .poll(() => lab.sh(name, "ss -ti state established"), { timeout: 30_000 })
        .not.toContain("unacked");
    }
  }

  /** Also reads the uplink itself, where a segment that its receiver discards would be in clear text too. */
  async function expectStopped(
    kept: readonly OpenConnection[],
    stopped: readonly OpenConnection[],
  ): Promise<void> {
    await lab.nft("far", "flush set inet uplink ports");
    expect(await links.unexpected(kept, stopped)).toEqual([]);
    const seen = await lab.sh("far", "nft list set inet uplink ports");
    const ports = stopped.map(({ port }) => port);
    expect(ports.filter((port) => new RegExp(`\\b${port}\\b`).test(seen))).toEqual([]);
  }

  beforeAll(async () => {
    lab = await GuestLab.open(`ic${process.pid}`);
    for (const name of NAMES) await lab.nft(name, "delete table inet observer");
    await lab.nft(
      "node",
      `table inet ports { chain translate { type nat hook prerouting priority dstnat;
        meta l4proto { tcp, udp } th dport 8080 dnat ip to ${ADDRESSES.bridged1[0]}:80
        meta l4proto { tcp, udp } th dport 8080 dnat ip6 to [${ADDRESSES.bridged1[1]}]:80
        meta l4proto { tcp, udp } th dport { 8081, 8082 } dnat ip to ${ADDRESSES.node[0]}:4222
        meta l4proto { tcp, udp } th dport { 8081, 8082 } dnat ip6 to [${ADDRESSES.node[1]}]:4222
      }; }`,
    );
    await lab.nft(
      "far",
      `table inet uplink {
        set ports { typeof th sport; flags dynamic; }
        chain watch { type filter hook prerouting priority raw
          iifname "eth0" meta l4proto { tcp, udp } add @ports { th sport }
        }
      }`,
    );
    links = await OpenConnections.start(lab, NAMES);
  });

  beforeEach(async () => {
    startAgent();
    await addTunnel();
  });

  afterEach(async () => {
    await host.remove();
    await links.close();
    await deleteTunnel();
  });

  afterAll(async () => {
    links?.[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  for (const cutEstablished of [false, true]) {
    it(`stop in both directions without the tunnel, and resume with a new one: cutting ${cutEstablished}`, {
      tags: !cutEstablished ? "core" : [],
    }, async () => {
      startAgent(cutEstablished);
      await enforce(
        policy(...allow("80", ["wg0"]), ...allow("8080-8081", ["wg*"]), ...allow("123")),
      );
      const bound = await links.open(toPort(80), PUBLISHED, REDIRECTED);
      const others = await links.open(toPort(123), toPort(22), OUTBOUND);
      await deleteTunnel();
      await expectStopped(others, bound);
      expect((await host.chainPackets()).get("not on its interface")).toBeGreaterThan(0n);
      await addTunnel();
      expect(await links.unexpected([...bound, ...others])).toEqual([]);
    });
  }

  it("stop if the rule names the port to which they are redirected", async () => {
    await enforce(policy(...allow("4222", ["wg0"]), ...allow("8082")));
    const [bound, kept] = [await links.open(REDIRECTED), await links.open(toPort(8082))];
    await deleteTunnel();
    await expectStopped(kept, bound);
  });

  it("leave alone what another rule allows, before or after one for all of the tunnel's traffic", async () => {
    const rules = [...allow("123"), ...allow("any", ["wg0"], EVERYBODY), ...allow("8080-8081")];
    await enforce(policy(...rules, CLOSED));
    const bound = await links.open(toPort(80));
    const ruled = await links.open(toPort(123), PUBLISHED, REDIRECTED);
    const others = await links.open(toPort(22), OUTBOUND, {
      ...OUTBOUND,
      sourcePort: 700,
      port: 4222,
    });
    await deleteTunnel();
    await expectStopped([...ruled, ...others], bound);
    // As under any policy, a deny rule does not end them.
    await enforce(policy(["in", "admin", "deny", "any", EVERYBODY], ...rules, CLOSED));
    await expectStopped([...ruled, ...others], bound);
    await enforce(policy(...rules, ...allow("80"), CLOSED));
    expect(await links.unexpected(bound)).toEqual([]);
  });

  it.each([
    ["the rule", () => enforce(policy(...allow("80")))],
    ["any table", async () => {}],
    ["enforcement", () => enforce(canonical({ ...TUNNEL_ONLY, mode: EnforcementMode.SIMULATION }))],
  ])("stop if they are older than %s, also after a restart", async (_, prepare) => {
    await prepare();
    const older = await links.open(toPort(80));
    await awaitQuiet();
    await enforce(TUNNEL_ONLY);
    await deleteTunnel();
    await expectStopped([], older);
    startAgent();
    await enforce(TUNNEL_ONLY);
    await expectStopped([], older);
    await addTunnel();
    expect(await links.unexpected(older)).toEqual([]);
  });

  it("stay stopped when the rule loses their peer, as it does if the peer expires", async () => {
    await enforce(TUNNEL_ONLY);
    const bound = await links.open(toPort(80));
    await deleteTunnel();
    await enforce(policy(...allow("80", ["tun*", "wg0"], []), CLOSED));
    await expectStopped([], bound);
  });

  it("stop if conntrack has forgotten them and the server sends first", async () => {
    await enforce(policy(...allow("80", ["wg0"]), ...allow("123"), ...allow("any", ["tun0"])));
    const bound = await links.open(toPort(80));
    const kept = await links.open(toPort(123), toPort(22), { ...OUTBOUND, only: "tcp" });
    await awaitQuiet();
    await lab.sh("node", "conntrack -F");
    expect(await links.unexpected([...bound, ...kept])).toEqual([]);
    await deleteTunnel();
    await expectStopped(kept, bound);
    await lab.sh("node", "conntrack -F");
    await expectStopped([], bound);
  });

  it("follow a route that a mark selects for the server's packets", async () => {
    await enforce(TUNNEL_ONLY);
    const bound = await links.open(toPort(80));
    const families = ["-4", "-6"];
    await lab.sh(
      "node",
      ...ADDRESSES.far.flatMap((address, at) => [
        `ip route delete ${address} dev wg0`,
        `ip route add ${address} via inet6 ${LINK_LOCAL.far} dev wg0 table 7`,
        `ip ${families[at]} rule add fwmark 7 table 7`,
      ]),
    );
    expect(await links.unexpected([], bound, ["to"])).toEqual([]);
    await lab.nft(
      "node",
      "table inet marks { chain mark_replies { type route hook output priority mangle; th sport 80 meta mark set 7; }; }",
    );
    expect(await links.unexpected(bound)).toEqual([]);
    await lab.nft("node", "delete table inet marks");
  });

  it("stay on the tunnel after a quarantine, which spares an agent's connection", async () => {
    const open = policy(...allow("80", ["wg0"]), ...allow("4222", ["wg0"]));
    await enforce(open);
    const bound = await links.open(toPort(80));
    const agent = await links.open({ ...toPort(4222), only: "tcp" });
    await enforce(denying(open, "far"));
    expect(await links.unexpected(agent, bound)).toEqual([]);
    await enforce(quarantined(open, "node"));
    await deleteTunnel();
    await enforce(open);
    await expectStopped([], [...bound, ...agent]);
    await addTunnel();
    expect(await links.unexpected([...bound, ...agent])).toEqual([]);
  });

  it("pass ICMP errors, and stop a running ping", async () => {
    await enforce(policy(...allow("any", ["wg0"], EVERYBODY), ...allow("81")));
    // A datagram to a closed port is refused only if the ICMP error comes back.
    const refused = (address: string) =>
      `perl -MIO::Socket::IP -e '$s = IO::Socket::IP->new(PeerHost => "${address}", PeerPort => 81, Proto => "udp");
        alarm 30; $s->send("x"); $s->recv($_, 1); exit !$!{ECONNREFUSED}'`;
    const ping = (address: string) => `ping -e 7 -c 1 -W 1 ${address}`;
    await expect
      .poll(() => lab.sh("far", ...ADDRESSES.node.map(ping)), { timeout: 30_000 })
      .toContain("1 received");
    await deleteTunnel();
    await lab.sh("far", ...ADDRESSES.node.map(refused));
    for (const address of ADDRESSES.node)
      expect(await lab.sh("far", `${ping(address)} || true`)).toContain(" 0 received");
  });

  it.each([EnforcementMode.SIMULATION, EnforcementMode.VISIBILITY])(
    "go on in a mode that does not enforce: %i",
    async (mode) => {
      await enforce(TUNNEL_ONLY);
      const bound = await links.open(toPort(80));
      await enforce(canonical({ ...TUNNEL_ONLY, mode }));
      await deleteTunnel();
      expect(await links.unexpected(bound)).toEqual([]);
    },
  );
});
