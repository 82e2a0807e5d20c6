/** `bridged1` forges, `bridged2` is its neighbour, and `far` is on another host. */
import type { NftablesGuestBackend } from "@ringwall/agent";
import { NO_DRIFT } from "@ringwall/nftables";
import { eventually } from "@ringwall/testkit";
import { EnforcementMode, sourceDropsView } from "@ringwall/wire";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { RequestSocket } from "../../../packages/host/netlink/src/index.ts";
import {
  arp,
  BROADCAST,
  frame,
  neighbourAdvertisement,
  routerAdvertisement,
  SEND_FRAMES,
  udp,
} from "../../support/kernel/frames.ts";
import { ADDRESSES, BRIDGE, GuestLab, peersOf, tableOf } from "../../support/kernel/guest-lab.ts";
import { EVERYBODY } from "../../support/kernel/ordered-policies.ts";
import { runIn } from "../../support/kernel/packet-probes.ts";
import { enforced, policyOf } from "../../support/kernel/policies.ts";
import { quarantined } from "../../support/kernel/quarantine-policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const PUBLIC = enforced([{ to: "udp", from: EVERYBODY }]);
const UNENFORCED = policyOf(EnforcementMode.VISIBILITY, []);
const GUESTS = { bridged1: UNENFORCED, bridged2: PUBLIC, routed1: PUBLIC };
const FLEET = { all: peersOf("far"), nodes: [] };
const MACS = { bridged1: "02:00:00:00:01:11", bridged2: "02:00:00:00:01:12" };
const NESTED_MAC = "02:00:00:00:01:77";
/** Addresses that no workload has. */
const FURTHER = ["10.244.1.77", "fd44:0:0:1::77"];
const [OWN4, OWN6] = ADDRESSES.bridged1;
const [NEIGHBOUR4, NEIGHBOUR6] = ADDRESSES.bridged2;

/** Records the last two bytes of each frame's destination, which number the test's frames. */
const WATCHER = `table netdev watcher {
  set seen { typeof ether daddr; flags dynamic; }
  chain arrived {
    type filter hook ingress device eth0 priority 0
    ether daddr & ff:ff:ff:ff:00:00 == 03:00:00:00:00:00 add @seen { ether daddr } drop
  }
}`;

const own = (payload, tags?) => frame(MACS.bridged1, BROADCAST, payload, tags);
const datagram = (from: string) =>
  udp(from, from.includes(":") ? NEIGHBOUR6 : NEIGHBOUR4, [9, 9], "x");
const announcing = ([v4, v6]: readonly string[]) => ({
  ARP: own(arp(MACS.bridged1, v4)),
  "neighbour advertisement": own(neighbourAdvertisement(OWN6, v6, MACS.bridged1)),
  IPv4: own(datagram(v4)),
  IPv6: own(datagram(v6)),
});
const prefixed = (title: string, frames) =>
  Object.fromEntries(Object.entries(frames).map(([name, each]) => [`${title}: ${name}`, each]));

const FORGED = {
  ...prefixed("the neighbour", announcing(ADDRESSES.bridged2)),
  ...prefixed("a routed guest", announcing(ADDRESSES.routed1)),
  ...prefixed("the host", announcing(BRIDGE)),
  ...prefixed("another host", announcing(ADDRESSES.far)),
  "the neighbour's MAC address": frame(MACS.bridged2, BROADCAST, datagram(OWN4)),
  "a router advertisement": own(routerAdvertisement("fe80::11")),
  "a priority tag": own(datagram(OWN4), [0]),
  "a tag": own(datagram(OWN6), [5]),
  "two tags": own(datagram(NEIGHBOUR4), [5, 0]),
};
const HONEST = {
  ...prefixed("itself", announcing(ADDRESSES.bridged1)),
  ...prefixed("a floating address", announcing(FURTHER)),
  "a nested VM": frame(NESTED_MAC, BROADCAST, datagram(FURTHER[0])),
  "a router": own(datagram("192.0.2.1")),
  "an ARP probe": own(arp(MACS.bridged1, "0.0.0.0")),
};

kernelSuite("bridge ports that are bound to their guests", () => {
  let lab: GuestLab;
  let backend: NftablesGuestBackend;
  let nextFrame = 0;

  /** Closes no network, as on a Docker or libvirt host, so that only the port table stops a forger. */
  async function install(guests = GUESTS, isPod = false) {
    const table = tableOf(guests, false);
    const bindings = [...table.bindings].map(([address, each]) => [
      address,
      { ...each, instance: isPod ? "uid" : "" },
    ]);
    expect(await backend.install({ ...table, bindings: new Map(bindings), networks: [] })).toEqual(
      new Map(),
    );
  }

  async function send(frames: readonly Buffer[], from = "bridged1") {
    const index = (await lab.sh(from, "cat /sys/class/net/eth0/ifindex")).trim();
    const hex = frames.map((each) => each.toString("hex"));
    await runIn(lab.netns(from), ["perl", "-e", SEND_FRAMES, index, ...hex]);
  }

  /** Returns the names of the frames that reach the neighbour. A frame has been delivered when `send` returns. */
  async function arriving(frames): Promise<string[]> {
    const numbered = Object.entries(frames).map(([name, bytes]) => {
      const group = `03:00:00:00:${(nextFrame++).toString(16).padStart(4, "0").replace(/../, "$&:")}`;
      const copy = Buffer.from(bytes);
      copy.write(group.replaceAll(":", ""), "hex");
      return { name, group, copy };
    });
    await send(numbered.map(({ copy }) => copy));
    const seen = await lab.nft("bridged2", "list set netdev watcher seen");
    return numbered.filter(({ group }) => seen.includes(group)).map(({ name }) => name);
  }
  const expectBound = async () =>
    expect(await arriving({ ...FORGED, ...HONEST })).toEqual(Object.keys(HONEST));
  const drops = async () => (await backend.survey.findDrops()).map(sourceDropsView);
  const gaps = async () =>
    [...(await backend.survey.findGaps())].map(([address, { detail }]) => `${address}: ${detail}`);

  /** Gives a guest a new port, as a restart does. */
  async function restart(name: "bridged1" | "bridged2") {
    await lab.sh(
      "node",
      `ip link del ${name}`,
      `ip link add ${name} up master cni0 type veth peer name eth0 address ${MACS[name]} netns ${lab.netns(name)}`,
    );
    const [v4, v6] = ADDRESSES[name];
    await lab.sh(
      name,
      `ip addr add ${v4}/24 dev eth0; ip addr add ${v6}/64 dev eth0; ip link set eth0 up`,
      `ip route add default via ${BRIDGE[0]}; ip route add default via ${BRIDGE[1]}`,
    );
    if (name === "bridged2")
      await lab.nft(name, `table netdev watcher; delete table netdev watcher; ${WATCHER}`);
    await eventually("the port forwards", async () =>
      (await lab.sh("node", `bridge link show dev ${name}`)).includes("forwarding"),
    );
  }

  beforeAll(async () => {
    lab = await GuestLab.open("bp");
    await lab.sh("node", "ip link set cni0 address 02:00:00:00:00:01");
    await restart("bridged1");
    await restart("bridged2");
  });

  beforeEach(async () => {
    await backend?.remove();
    backend = lab.backend();
    backend.followFleet(FLEET);
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  describe.each([
    ["a pod", true],
    ["a listed guest", false],
  ])("%s", (_, isPod) => {
    it("sends from further addresses, but from no other workload's", {
      tags: isPod ? "core" : [],
    }, async () => {
      const all = { ...FORGED, ...HONEST };
      expect(await arriving(all)).toEqual(Object.keys(all));
      await install(GUESTS, isPod);
      await expectBound();
      const forged = ["routed1", "far"].map((to) => ({
        from: "bridged1",
        to,
        source: ADDRESSES.bridged2,
      }));
      const honest = ["routed1", "far", "bridged2"].map((to) => ({ from: "bridged1", to }));
      expect(await lab.unexpected(honest, forged)).toEqual([]);
      expect(await gaps()).toEqual([]);
      expect(await backend.repairDrift()).toEqual(NO_DRIFT);
    });

    it("stays bound through a restart of the agent and a repair, even if it no longer answers", async () => {
      await install(GUESTS, isPod);
      await lab.sh("bridged1", "ip addr flush dev eth0");
      onTestFinished(() => restart("bridged1"));
      backend = lab.backend();
      await install(GUESTS, isPod);
      await expectBound();
      await lab.nft("node", "flush set bridge ringwall_ports owned");
      expect((await backend.repairDrift()).repaired).toBe(1);
      await expectBound();
      await lab.nft("node", "flush ruleset");
      await backend.repairDrift();
      await expectBound();
    });

    it("keeps its address from a port that the agent has not seen", async () => {
      await install(GUESTS, isPod);
      await restart("bridged1");
      const itself = announcing(ADDRESSES.bridged1);
      expect(await arriving(itself)).toEqual([]);
      await backend.repairDrift();
      expect(await arriving(itself)).toEqual(Object.keys(itself));
    });

    it("gets its network on a new port, which is bound too", async () => {
      await install(GUESTS, isPod);
      onTestFinished(backend.watch(() => undefined));
      await restart("bridged1");
      expect(await lab.unexpected([{ from: "bridged1", to: "bridged2" }])).toEqual([]);
      await eventually("the port is bound", async () =>
        (await lab.nft("node", "list set bridge ringwall_ports owned")).includes("bridged1"),
      );
      expect(await drops()).toEqual([]);
      await expectBound();
    });
  });

  describe("link-local frames with the neighbour's MAC address", () => {
    /** STP, LACP, 802.1X and LLDP. */
    const GROUPS = ["00", "02", "03", "0e"].map((last) => `01:80:c2:00:00:${last}`);
    const learnAgain = () => lab.sh("node", "ip link set cni0 type bridge no_linklocal_learn 0");

    /** Returns the port to which the bridge then sends the neighbour's traffic. */
    async function portAfterForgery() {
      await send([frame(MACS.bridged2, BROADCAST, arp(MACS.bridged2, NEIGHBOUR4))], "bridged2");
      await send(GROUPS.map((to) => frame(MACS.bridged2, to, datagram(OWN4))));
      const entry = await lab.sh("node", `bridge fdb get ${MACS.bridged2} br cni0`);
      return entry.match(/ dev (\S+)/)[1];
    }

    beforeEach(learnAgain);

    it("do not draw its traffic, also after someone has reset the bridge", async () => {
      await install();
      expect(await portAfterForgery()).toBe("bridged2");
      await learnAgain();
      expect(await portAfterForgery()).toBe("bridged1");
      await backend.repairDrift();
      expect(await portAfterForgery()).toBe("bridged2");
      expect(backend.survey.learningBridges).toEqual([]);
    });

    it("are reported if the kernel refuses to stop them", async () => {
      const send = RequestSocket.prototype.send;
      using _ = vi.spyOn(RequestSocket.prototype, "send").mockImplementation(function (
        this: RequestSocket,
        requests,
      ) {
        const changesBridge = requests.some((request) => request.includes("bridge"));
        return changesBridge ? Promise.reject(new Error("refused")) : send.call(this, requests);
      });
      backend = lab.backend();
      backend.followFleet(FLEET);
      await install();
      expect(backend.survey.learningBridges).toEqual(["cni0"]);
      await expectBound();
    });
  });

  it("counts the drops of each kind for the sender, and names an address", async () => {
    await install();
    await expectBound();
    const found = await drops();
    expect(
      found
        .map(({ workload, kind, packets, link }) => `${workload} ${kind} ${packets} ${link}`)
        .sort(),
    ).toEqual([
      "bridged1 forged-address 12 bridged1",
      "bridged1 forged-mac 1 bridged1",
      "bridged1 forged-neighbour 4 bridged1",
      "bridged1 router-advertisement 1 bridged1",
      "bridged1 vlan-tag 3 bridged1",
    ]);
    // Each was forged twice, and the kernel lists a set in no fixed order.
    expect([NEIGHBOUR4, ADDRESSES.routed1[0], BRIDGE[0], ADDRESSES.far[0]]).toContain(
      found.find(({ kind }) => kind === "forged-address").address,
    );
  });

  it("keeps only a few of the addresses of a guest that floods", async () => {
    backend.followFleet({ all: ["172.16.0.0/16"], nodes: [] });
    await install();
    await send(
      Array.from({ length: 1000 }, (_, at) => own(datagram(`172.16.${at >> 8}.${at & 255}`))),
    );
    expect(await drops()).toMatchObject([{ workload: "bridged1", packets: 1000 }]);
    const kept = (await lab.nft("node", "list set bridge ringwall_ports drops4")).match(/172\.16/g);
    expect(kept.length).toBeLessThan(10);
  });

  it("denies a guest's address to a container that is not listed", async () => {
    await install({ bridged2: PUBLIC });
    expect(
      await arriving({ ...announcing(ADDRESSES.bridged2), own: HONEST["itself: IPv4"] }),
    ).toEqual(["own"]);
    expect(await drops()).toContainEqual(
      expect.objectContaining({ workload: "bridged2", kind: "unexpected-link", link: "bridged1" }),
    );
  });

  it("binds the right port if a guest already answers for its neighbour", async () => {
    await lab.sh(
      "bridged1",
      `ip addr add ${NEIGHBOUR4}/32 dev eth0`,
      `ip addr add ${NEIGHBOUR6}/128 dev eth0`,
    );
    onTestFinished(() => restart("bridged1"));
    await install(GUESTS, true);
    await expectBound();
    expect(await gaps()).toEqual([]);
  });

  it("reports an address that two ports claim alike", async () => {
    await lab.sh("bridged1", "ip addr flush dev eth0", `ip addr add ${NEIGHBOUR4}/24 dev eth0`);
    onTestFinished(() => restart("bridged1"));
    await install(GUESTS, true);
    expect((await gaps()).join()).toMatch(
      /10.244.1.12 answers on the bridge ports bridged\d and bridged\d/,
    );
  });

  it("reports a pod that does not answer", async () => {
    await lab.sh("bridged1", "ip addr flush dev eth0");
    onTestFinished(() => restart("bridged1"));
    await install(GUESTS, true);
    expect((await gaps())[0]).toMatch(/^10.244.1.11: .* does not answer on bridge cni0/);
  });

  it("exempts the guests that the operator names, except in quarantine", async () => {
    backend = lab.backend({ anySource: ["bridged*"] });
    backend.followFleet(FLEET);
    await backend.install(tableOf(GUESTS));
    const routed = { from: "bridged1", to: "routed1", source: ADDRESSES.far };
    expect(await lab.unexpected([routed])).toEqual([]);
    await backend.install(tableOf({ ...GUESTS, bridged1: quarantined(PUBLIC, "bridged1") }));
    expect(await lab.unexpected([], [routed])).toEqual([]);
  });

  it("lets a router on a LAN's bridge advertise itself and use VLANs", async () => {
    await lab.sh("node", "ip route add default via 10.244.1.254 metric 9");
    onTestFinished(() => lab.sh("node", "ip route del default metric 9"));
    await install();
    const tagged = { "a forged tag": own(datagram(NEIGHBOUR4), [5]) };
    expect(await arriving({ ...FORGED, ...tagged })).toEqual(["a router advertisement", "a tag"]);
  });

  it("passes a guest's frames through a second bridge of its host", async () => {
    await lab.sh(
      "node",
      "ip link add own up type bridge mcast_snooping 0",
      "ip link add inner up master own type veth peer name outer",
      "ip link set outer up master cni0; ip link set bridged1 master own",
    );
    onTestFinished(() =>
      lab.sh("node", "ip link set bridged1 master cni0; ip link del inner; ip link del own"),
    );
    await lab.sh("node", `ping -c 1 -w 30 ${OWN4}`);
    await install();
    const both = [
      { from: "bridged1", to: "bridged2" },
      { from: "bridged2", to: "bridged1" },
    ];
    expect(
      await lab.unexpected(both, [{ from: "bridged1", to: "routed1", source: ADDRESSES.bridged2 }]),
    ).toEqual([]);
    expect(await arriving(announcing(ADDRESSES.far))).toEqual([]);
  });

  it("drops nothing while no guest is enforced", async () => {
    await install({ bridged1: UNENFORCED, bridged2: UNENFORCED }, true);
    expect(await arriving(FORGED)).toEqual(Object.keys(FORGED));
    expect(await lab.nft("node", "list tables bridge")).toBe("");
  });
});
