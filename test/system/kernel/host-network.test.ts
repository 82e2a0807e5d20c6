/** What host-network reads and writes over rtnetlink, compared with iproute2. */
import { execFileSync } from "node:child_process";
import { rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { inNetns } from "@ringwall/devenv";
import {
  ignoreLinkLocal,
  type Link,
  listAllRoutes,
  listCached,
  listForwarding,
  listLinks,
  listNeighbours,
  type Netns,
  NetworkReader,
  netnsOf,
  solicit,
  turnOnHairpin,
  watchNetwork,
} from "@ringwall/host-network";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { ADDRESSES, GuestLab } from "../../support/kernel/guest-lab.ts";
import { kernelSuite } from "./kernel-suite.ts";

const SETUP = [
  "ip link add br1 up type bridge no_linklocal_learn 1 nf_call_ip6tables 1",
  "ip link add left up master br1 type veth peer name right",
  "ip link set right up promisc on",
  "ip link set left type bridge_slave hairpin on",
  "ip tuntap add tap0 mode tap",
  "ip link set tap0 up master br1",
  "ip link add vx1 up type vxlan id 1 dstport 8472 remote 192.0.2.1",
  "ip link add vx2 type vxlan id 2 dstport 4789 group 239.1.1.1 dev right",
  "ip link add vx3 type vxlan id 3 dstport 4790 remote 2001:db8::1",
  "bridge fdb append 00:00:00:00:00:00 dev vx1 dst 192.0.2.2",
  "ip address add 10.50.0.1/24 dev br1",
  "ip address add 10.50.1.1 peer 10.50.1.2/32 dev right label right:1",
  "ip address add 10.50.2.1/24 dev right scope link",
  "ip address add fd50::1/64 dev br1 nodad",
  "ip route add 10.60.0.0/16 nexthop via 10.50.0.2 nexthop via 10.50.2.2",
  "ip route add fd60::/32 nexthop via fd50::2 nexthop via fd50::3",
  "ip route add 10.61.0.0/16 via inet6 fd50::2 dev br1",
  "ip route add default via 10.50.2.2 table 7",
  "ip route add 10.62.0.1 dev right table 70000",
  "ip route add fd62::/64 via fd50::2 table 7 proto ra",
  "ip route add blackhole 10.63.0.0/16",
  "ip nexthop add id 1 via 10.50.0.4 dev br1",
  "ip nexthop add id 2 via 10.50.2.4 dev right",
  "ip nexthop add id 3 group 1/2",
  "ip route add 10.64.0.0/16 nhid 3",
  "ip neigh add 10.50.0.9 lladdr 02:00:00:00:00:09 dev br1 nud permanent",
  "ip neigh add fd50::9 lladdr 02:00:00:00:00:09 dev br1 nud stale",
];

kernelSuite("the host's network over rtnetlink", () => {
  let lab: GuestLab;
  let netns: Netns;

  const json = async (command: string) => JSON.parse(await lab.sh("node", command));
  const sorted = (items: readonly object[]) =>
    items.map((item) => JSON.stringify(item, Object.keys(item).sort())).sort();

  async function linkOf(name: string): Promise<Link> {
    const link = (await listLinks(netns)).find((each) => each.name === name);
    if (link === undefined) throw new Error(`there is no link ${name}`);
    return link;
  }

  async function readIndexes(): Promise<Record<string, number>> {
    const links = await json("ip -json link");
    return Object.fromEntries(links.map(({ ifname, ifindex }) => [ifname, ifindex]));
  }

  /** The kernel adds link-local addresses and learns entries by itself, so a comparison may need repeating. */
  const expectSame = (ours: () => Promise<unknown>, theirs: () => Promise<unknown>) =>
    vi.waitFor(async () => expect(await ours()).toEqual(await theirs()), { timeout: 60_000 });

  beforeAll(async () => {
    lab = await GuestLab.open("hn");
    netns = netnsOf(inNetns(lab.netns("node"), []));
    await lab.sh("node", ...SETUP);
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  it("lists links and addresses as ip does", async () => {
    const convert = ({ linkinfo = {}, flags, ...link }) => {
      const {
        info_kind = "",
        info_data = {},
        info_slave_kind,
        info_slave_data,
      } = linkinfo as Record<string, never>;
      const data: Record<string, unknown> = info_data;
      const master = info_slave_kind === "bridge" ? link.master : undefined;
      return {
        name: link.ifname,
        index: link.ifindex,
        kind: info_kind,
        master,
        bridge: flags.includes("LOWER_UP") ? master : undefined,
        isUp: flags.includes("UP"),
        isPromiscuous: link.promiscuity > 0,
        isHairpin: Object(info_slave_data).hairpin === true,
        hasLocalPeer: String(info_kind) === "veth" && link.link_netnsid === undefined,
        ignoresLinkLocal: data.no_linklocal_learn === 1,
        udpPort: data.port,
        remote: data.remote ?? data.remote6,
        addresses: link.addr_info.map(({ local, prefixlen, scope }) => ({
          address: local,
          length: prefixlen,
          isGlobal: scope === "global",
        })),
      };
    };
    await expectSame(
      () => listLinks(netns),
      async () => (await json("ip -json -details address")).map(convert),
    );
  });

  it("lists the unicast routes of all tables as ip does", async () => {
    const indexes = await readIndexes();
    const list = async (flag: string, any: string, bits: number) =>
      (await json(`ip -json -Numeric ${flag} route show table all type unicast`)).flatMap(
        ({ dst, table = 254, protocol, ...route }) =>
          (route.nexthops ?? [route]).map(({ dev, gateway, via }) => ({
            table: Number(table),
            prefix: dst === "default" ? any : dst.replace(/^[^/]+$/, `$&/${bits}`),
            link: indexes[dev],
            hasGateway: (gateway ?? via) !== undefined,
            gateway,
            isAdvertised: protocol === "9",
          })),
      );
    await expectSame(
      async () => sorted(await listAllRoutes(netns)),
      async () =>
        sorted([...(await list("-4", "0.0.0.0/0", 32)), ...(await list("-6", "::/0", 128))]),
    );
  });

  it("lists the same routes if the kernel does not expand next-hop objects", async () => {
    await lab.sh(
      "node",
      "ip nexthop add id 4 via fd50::4 dev br1",
      "ip route add 10.65.0.0/16 nhid 4",
      "ip route add fd65::/32 nhid 4",
    );
    const expanded = sorted(await listAllRoutes(netns));
    const setMode = (mode: number) =>
      lab.sh("node", `echo ${mode} > /proc/sys/net/ipv4/nexthop_compat_mode`);
    await setMode(0);
    onTestFinished(() => setMode(1));
    expect(await lab.sh("node", "ip route show 10.64.0.0/16")).not.toContain("via");
    expect(sorted(await listAllRoutes(netns))).toEqual(expanded);
  });

  it("trusts an advertised default route only if a network manager has installed it", async () => {
    await lab.sh("node", "ip route add default via fd50::2 dev br1 metric 7 proto ra");
    onTestFinished(() => lab.sh("node", "ip route delete default via fd50::2 dev br1 metric 7"));
    const reader = new NetworkReader({ netns, read: (path) => lab.sh("node", `cat ${path}`) });
    for (const acceptsRa of [1, 0]) {
      await lab.sh("node", `echo ${acceptsRa} > /proc/sys/net/ipv6/conf/br1/accept_ra`);
      expect((await reader.read()).routes.trustedUplinks.includes("br1")).toBe(acceptsRa === 0);
    }
  });

  it("lists neighbours and forwarding entries as ip and bridge do", async () => {
    const indexes = await readIndexes();
    const neighbour = ({ dev, dst, lladdr, state = [] }) => ({
      link: indexes[dev],
      address: dst,
      mac: lladdr,
      isStatic: state.some((each) => each === "PERMANENT" || each === "NOARP"),
    });
    await expectSame(
      async () => sorted(await listNeighbours(netns)),
      async () => sorted((await json("ip -json neigh show nud all")).map(neighbour)),
    );
    const entry = ({ ifname, mac, dst, state }) => ({
      link: indexes[ifname],
      mac,
      remote: dst,
      isLearned: state !== "permanent" && state !== "static",
    });
    await expectSame(
      async () => sorted(await listForwarding(netns)),
      async () => sorted((await json("bridge -json fdb")).map(entry)),
    );
    const remotes = (await listForwarding(netns, indexes.vx1)).map(({ remote }) => remote);
    expect(remotes.sort()).toEqual(["192.0.2.1", "192.0.2.2"]);
  });

  it("finds the other routing tables in a survey, and a bridge's own switch in an inspection", async () => {
    const reader = new NetworkReader({ netns, read: async () => "0\n" });
    expect((await reader.read()).routes.lookUp("10.62.0.1")).toBeUndefined();
    expect((await reader.survey()).routes.lookUp("10.62.0.1")?.device).toBe("right");
    expect((await reader.inspect()).filtering).toEqual({ ip: [], ip6: ["br1"] });
  });

  it("resolves neighbours, and keeps static entries", async () => {
    await lab.sh("node", "ip neigh flush dev cni0");
    await solicit(netns, [
      { address: "10.50.0.9", device: "br1" },
      { address: "10.50.0.8", device: "gone" },
      ...ADDRESSES.bridged1.map((address) => ({ address, device: "cni0" })),
    ]);
    await eventually("both addresses are resolved", async () => {
      const resolved = (await listNeighbours(netns)).filter(({ mac }) => mac !== undefined);
      return ADDRESSES.bridged1.every((each) => resolved.some(({ address }) => address === each));
    });
    expect(await lab.sh("node", "ip neigh show 10.50.0.9")).toContain("00:09 PERMANENT");
  });

  it("changes a bridge and its ports, also after a port that is gone", async () => {
    await ignoreLinkLocal(netns, await linkOf("cni0"));
    expect(await lab.sh("node", "ip -details link show cni0")).toContain("no_linklocal_learn 1");
    const ports = [{ index: 99_999 }, await linkOf("tap0")];
    await expect(turnOnHairpin(netns, ports)).rejects.toMatchObject({ errno: "ENODEV" });
    expect(await lab.sh("node", "ip -details link show tap0")).toContain("hairpin on");
  });

  it("lists every lasting link while others come and go", async () => {
    const add = "for n in $(seq 100); do echo link add a$n type veth peer name b$n; done";
    await lab.sh("node", `${add} | ip -batch -`);
    const lasting = Object.keys(await readIndexes());
    const churn =
      "for n in $(seq 40); do echo link add c type veth peer name d; echo link del c; done";
    let isDone = false;
    const changes = lab.sh("node", `${churn} | ip -batch -`).finally(() => {
      isDone = true;
    });
    while (!isDone) {
      const names = new Set((await listLinks(netns)).map(({ name }) => name));
      expect(lasting.filter((name) => !names.has(name))).toEqual([]);
    }
    await changes;
  });

  it("counts lost events as a change of every part", async () => {
    const far = netnsOf(inNetns(lab.netns("far"), []));
    const changed = vi.fn();
    onTestFinished(watchNetwork(far, { parts: ["route"], changed: () => undefined, delayMs: 0 }));
    const run = vi.fn(async () => "");
    const list = () => listCached({ netns: far, key: "test", parts: ["fdb"], run });
    await list();
    await list();
    expect(run).toHaveBeenCalledOnce();
    onTestFinished(watchNetwork(far, { parts: ["address"], changed, delayMs: 0 }));
    // This process reads nothing meanwhile, so the socket overflows.
    const input = Array.from(
      { length: 10_000 },
      (_, at) => `route add blackhole 10.90.${at >> 8}.${at & 255}\n`,
    );
    execFileSync("ip", ["-n", lab.netns("far"), "-batch", "-"], { input: input.join("") });
    await list();
    expect(run).toHaveBeenCalledTimes(2);
    await eventually("the watcher of addresses is called", () => changed.mock.calls.length > 0);
  });

  it("calls its watchers once a socket that failed can be opened", async () => {
    const path = join(lab.directory, "late-namespace");
    const [changed, failed] = [vi.fn(), vi.fn()];
    onTestFinished(watchNetwork(path, { parts: ["link"], changed, failed, delayMs: 0 }));
    expect(failed).toHaveBeenCalledOnce();
    await symlink(String(netns), path);
    onTestFinished(() => rm(path));
    await eventually("the socket is open", () => changed.mock.calls.length > 0);
    changed.mockClear();
    await lab.sh("node", "ip link set vx3 up");
    await eventually("an event", () => changed.mock.calls.length > 0);
  });
});
