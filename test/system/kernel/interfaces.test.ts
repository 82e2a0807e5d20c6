/** Inbound rules that are limited to interfaces. Only `node` has rules, and no reverse-path filter. */
import { NftablesBackend } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import type { Canonical } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import {
  ADDRESSES,
  GuestLab,
  type Name,
  type Probe,
  peersOf,
  tableOf,
} from "../../support/kernel/guest-lab.ts";
import { OpenConnections } from "../../support/kernel/open-connections.ts";
import { EVERYBODY, type OrderedText, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { quarantined } from "../../support/kernel/quarantine-policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const TUNNEL = { node: ["10.7.0.1", "fd07::1"], far: ["10.7.0.2", "fd07::2"] } as const;
const CLOSE_OUTBOUND: OrderedText = ["out", "baseline", "deny", "any", EVERYBODY];

/** Creates a tun device, and writes a datagram from 10.7.0.2 to the node's port 80. 0x400454ca is TUNSETIFF. */
const SEND_BY_TUN = `use Socket; my ($name, $port) = @ARGV;
  open(T, "+<", "/dev/net/tun") or die $!;
  ioctl(T, 0x400454ca, my $request = pack("Z16 s x22", $name, 0x1001)) or die $!;
  system("ip link set $name up") == 0 or die;
  my $ip = pack("nnNCCn a4 a4", 0x4500, 28, 0, 64, 17, 0, inet_aton("10.7.0.2"), inet_aton("10.1.0.1"));
  substr($ip, 10, 2) = pack("n", 65535 - unpack("%32n*", $ip) % 65535);
  syswrite(T, $ip . pack("nnnn", $port, 80, 8, 0)) or die $!`;

const policy = (...rules: readonly OrderedText[]) => withOrdered(enforced([]), rules);
const through = (interfaces: string[], traffic = "any", peers = EVERYBODY): OrderedText => [
  "in",
  "ordinary",
  "allow",
  traffic,
  peers,
  { interfaces },
];
const toNode = (from: Name): Probe => ({ from, to: "node" });

kernelSuite("rules with interfaces", () => {
  let lab: GuestLab;
  let host: NftablesBackend;
  let installed: Canonical<WorkloadPolicy> | undefined;

  function createHost(cutEstablished: boolean): NftablesBackend {
    return new NftablesBackend({
      directory: lab.directory,
      compile: { logPerSecond: 0, hasGuests: true },
      nft: inNetns(lab.netns("node"), ["nft"]),
      localAddresses: () => ADDRESSES.node,
      cutEstablished,
    });
  }

  async function enforce(next: Canonical<WorkloadPolicy>): Promise<void> {
    const detail = installed === undefined ? "loaded whole" : "changed rules";
    expect(await host.install(next, installed)).toEqual({ ok: true, detail });
    installed = next;
    expect(await host.repairDrift(next)).toEqual({ repaired: 0, detail: "" });
  }

  async function addTunnel(name: string): Promise<void> {
    await lab.sh(
      "node",
      `ip link add ${name} type veth peer name ${name} netns ${lab.netns("far")}`,
    );
    for (const end of ["node", "far"] as const) {
      const [v4, v6] = TUNNEL[end];
      await lab.sh(
        end,
        `ip addr add ${v4}/24 dev ${name}`,
        `ip addr add ${v6}/64 dev ${name} nodad`,
        `ip link set ${name} up`,
      );
    }
  }

  beforeAll(async () => {
    lab = await GuestLab.open(`if${process.pid}`);
    await lab.nft(
      "node",
      `table inet ports { chain translate { type nat hook prerouting priority dstnat;
        meta l4proto { tcp, udp } th dport 8080 dnat ip to ${ADDRESSES.bridged1[0]}:80
        meta l4proto { tcp, udp } th dport 8080 dnat ip6 to [${ADDRESSES.bridged1[1]}]:80
        udp dport 8081 dnat ip to ${ADDRESSES.node[0]}:80
        udp dport 8081 dnat ip6 to [${ADDRESSES.node[1]}]:80
      }; }`,
    );
  });

  beforeEach(() => {
    installed = undefined;
    host = createHost(false);
  });

  afterEach(() => host.remove());
  afterAll(() => lab?.[Symbol.asyncDispose]());

  it("admits a late or recreated tunnel, but not its addresses on the uplink", {
    tags: "core",
  }, async () => {
    const spoofed = { ...toNode("far"), source: TUNNEL.far };
    const tunnelled = { ...spoofed, dial: TUNNEL.node };
    await enforce(policy(through([])));
    expect(await lab.unexpected([spoofed])).toEqual([]);
    await enforce(policy(through(["tailscale*", "wg0"])));
    expect(await lab.unexpected([], [spoofed])).toEqual([]);
    for (const name of ["wg0", "wg0", "tailscale7"]) {
      await addTunnel(name);
      expect(await lab.unexpected([tunnelled], [spoofed]), name).toEqual([]);
      await lab.sh("node", `ip link delete ${name}`);
    }
  });

  it("matches a device without Ethernet headers by its whole name or a prefix", async () => {
    await enforce(policy(through(["fifteen-letters", "tailscale*", "wg0"])));
    await lab.send([], ["node"]);
    const names = ["wg0", "tailscale", "fifteen-letters", "wg01", "wg", "tailscal"];
    await lab.sh(
      "node",
      ...names.map((name, at) => `perl -e '${SEND_BY_TUN}' ${name} ${5000 + at}`),
    );
    expect((await lab.send([], ["node"])).sort()).toEqual(
      [5000, 5001, 5002].map((port) => `node ipv4 . ${port} . 80`),
    );
  });

  it("matches a bridge, and not its ports", async () => {
    await enforce(policy(through(["cni0"])));
    expect(await lab.unexpected([toNode("bridged1")], [toNode("routed1")])).toEqual([]);
    await enforce(policy(through(["bridged1", "routed1"])));
    expect(await lab.unexpected([toNode("routed1")], [toNode("bridged1")])).toEqual([]);
  });

  it("still requires the rule's peers and ports", async () => {
    await enforce(policy(through(["routed*"], "udp/80", peersOf("routed1", "far"))));
    const denied = [toNode("routed2"), toNode("far"), { ...toNode("routed1"), port: 81 }];
    expect(await lab.unexpected([toNode("routed1")], denied)).toEqual([]);
  });

  it.each([
    ["published", 8080, "bridged1"],
    ["redirected", 8081, "node"],
  ] as const)("applies to a %s port", async (_, port, to) => {
    await enforce(policy(through(["routed1"], `udp/${port}`)));
    const packets = (["far", "routed1"] as const).flatMap((from, index) =>
      ADDRESSES[from].map((source, at) => ({
        from,
        line: `${source} ${port * 2 + index} ${ADDRESSES.node[at]} ${port} udp`,
      })),
    );
    // A packet that leaks in any round stays in the result.
    const arrived = new Set<string>();
    const send = async () => {
      for (const key of await lab.send(packets, [to])) arrived.add(key);
      return [...arrived].sort();
    };
    await expect
      .poll(send, { timeout: 30_000 })
      .toEqual([4, 6].map((version) => `${to} ipv${version} . ${port * 2 + 1} . 80`));
  });

  it("applies to a call to a Service that stays on the host", async () => {
    const dial = ["10.96.0.1", "fd96::1"];
    await lab.sh(
      "node",
      "ip link add kube-ipvs0 up type bridge",
      ...dial.map((address) => `ip addr add ${address} dev kube-ipvs0 nodad`),
    );
    const guests = lab.backend();
    await guests.install(tableOf({}, false));
    await enforce(policy(through(["routed1"])));
    expect(
      await lab.unexpected([{ ...toNode("routed1"), dial }], [{ ...toNode("routed2"), dial }]),
    ).toEqual([]);
    expect(await lab.sh("node", "nft list chain inet ringwall service_calls")).toMatch(
      /packets [1-9].* drop comment "denied"/,
    );
    await guests.remove();
    await lab.sh("node", "ip link delete kube-ipvs0");
  });

  it("allows a guest nothing", async () => {
    const guests = lab.backend();
    const routed2 = policy(through(["eth0", "routed*"], "udp/80"), through([], "udp/81"));
    expect(await guests.install(tableOf({ routed2 }, false))).toEqual(new Map());
    const call: Probe = { from: "routed1", to: "routed2" };
    expect(await lab.unexpected([{ ...call, port: 81 }], [call])).toEqual([]);
    await guests.remove();
  });

  describe("and open connections", () => {
    const NAMES = ["node", "far", "routed1", "bridged1"] as const;
    let links: OpenConnections;

    beforeAll(async () => {
      for (const name of NAMES) await lab.nft(name, "delete table inet observer");
      links = await OpenConnections.start(lab, NAMES);
    });

    afterEach(() => links.close());
    afterAll(() => links?.[Symbol.dispose]());

    it("cuts those on other interfaces, also to a published port", async () => {
      host = createHost(true);
      const open = (from: Name) =>
        links.open(toNode(from), { from, to: "bridged1", port: 8080, dial: ADDRESSES.node });
      await enforce(policy(through([])));
      const [kept, cut] = [await open("routed1"), await open("far")];
      await enforce(policy(through(["routed1"])));
      expect(await links.unexpected(kept, cut, ["from"])).toEqual([]);
      await enforce(policy(through(["wg0"])));
      expect(await links.unexpected([], kept, ["from"])).toEqual([]);
    });

    it("keeps a reversed connection only on the rule's interface", async () => {
      const open = (from: Name) => links.open({ ...toNode(from), only: "tcp" });
      const [kept, cut] = [await open("routed1"), await open("far")];
      await expect
        .poll(() => lab.sh("node", "ss -ti state established"), { timeout: 30_000 })
        .not.toContain("unacked");
      await enforce(policy(through(["routed1"], "tcp/80"), CLOSE_OUTBOUND));
      await lab.sh("node", "conntrack -F");
      expect(await links.unexpected(kept, cut, ["to"])).toEqual([]);
    });

    it("stops all in a quarantine, and resumes only those on the rule's interface", async () => {
      await enforce(policy(through([])));
      const [kept, cut] = [await links.open(toNode("routed1")), await links.open(toNode("far"))];
      const limited = policy(through(["routed1"]));
      await enforce(quarantined(limited, "node"));
      expect(await links.unexpected([], [...kept, ...cut], ["from"])).toEqual([]);
      await enforce(limited);
      expect(await links.unexpected(kept, cut, ["from"])).toEqual([]);
    });
  });
});
