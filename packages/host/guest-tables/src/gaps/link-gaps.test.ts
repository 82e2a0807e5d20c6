import { RouteTable } from "@ringwall/host-network";
import { GuestGapKind } from "@ringwall/wire";
import { expect, it } from "vitest";
import { findLinkGaps } from "./link-gaps.ts";

const { BYPASS, UNKNOWN_LINK } = GuestGapKind;
const [FIRST, SECOND] = ["fd00::1", "fd00::2"];

/**
 * Returns the gaps of two guests. Each link is `NAME:KIND[:BRIDGE]`, and the first has the route
 * to the first guest, with this prefix length.
 */
async function gapsOf(links: string, length: number, isPod: boolean, seenOn?: string) {
  const parsed = `${links} eth0:`.split(" ").map((text, index) => {
    const [name = "", kind = "", bridge] = text.split(":");
    return { name, kind, bridge, index, isPromiscuous: false };
  });
  const plain = { table: 254, gateway: undefined, isAdvertised: false };
  const routes = [
    { ...plain, prefix: "::/0", link: parsed.length - 1, hasGateway: true },
    { ...plain, prefix: `${FIRST}/${length}`, link: 0, hasGateway: false },
  ];
  const guests = new Map(
    [FIRST, SECOND].map((holder) => [holder, { holder, isPod, isClosed: true }]),
  );
  const gaps = findLinkGaps(guests, {
    links: new Map(parsed.map((link) => [link.name, link])),
    routes: new RouteTable(routes, parsed),
    bridgeOf: (address) => (address === FIRST ? seenOn : undefined),
    filtering: { ip: [], ip6: parsed.map(({ name }) => name) },
  });
  return [FIRST, SECOND].map((address) => gaps.get(address)?.kind);
}

it.each([
  ["Flannel or the bridge plugin", "cni0:bridge veth1:veth:cni0", 64, undefined],
  ["Calico, kindnet or Amazon VPC", "cali1:veth", 128, undefined],
  ["Cilium", "cilium_host:veth", 64, BYPASS],
  ["Cilium with endpoint routes", "lxc1:veth cilium_host:veth", 128, BYPASS],
  ["Antrea or OVN", "antrea-gw0:openvswitch", 64, BYPASS],
  ["SR-IOV", "eth1:", 64, BYPASS],
])("judges a pod of %s", async (_, links, length, kind) => {
  expect((await gapsOf(links, length, true))[0]).toBe(kind);
});

it.each([
  ["a routed tap", "tap0:tun", 64, undefined],
  ["an LXC bridge beside Cilium", "lxcbr0:bridge cilium_host:veth", 64, undefined],
  ["a second interface, beside a busy bridge", "eth1: br0:bridge tap0:tun:br0", 64, BYPASS],
  ["a bond", "bond0:bond", 64, BYPASS],
  ["ipvlan with a host route", "shim:ipvlan", 128, BYPASS],
  ["Open vSwitch", "br0:openvswitch", 64, BYPASS],
  ["Open vSwitch in userspace", "br0:tun ovs-netdev:tun", 64, BYPASS],
  ["an unknown kind of link", "x0:future", 64, UNKNOWN_LINK],
])("judges a VM on %s", async (_, links, length, kind) => {
  expect((await gapsOf(links, length, false))[0]).toBe(kind);
});

it("reports a VM without a link, but not a pod whose link is gone", async () => {
  expect(await gapsOf("v1:veth", 128, false)).toEqual([undefined, BYPASS]);
  expect(await gapsOf("v1:veth", 128, true)).toEqual([undefined, undefined]);
});

it("accepts a VM that was seen on a bridge, although the route to it uses another interface", async () => {
  expect(await gapsOf("eth1: br0:bridge tap0:tun:br0", 64, false, "br0")).toEqual([
    undefined,
    BYPASS,
  ]);
});
