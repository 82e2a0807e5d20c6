import { classifyBridges, type Link } from "@ringwall/host-network";
import { type HostNat, natOf, parseIptables, parseNft } from "@ringwall/nftables";
import { expect, it } from "vitest";
import {
  type EngineNetworks,
  findEngineNetworks,
  isDirectCall,
  NO_ENGINE_NETWORKS,
  publishedPortOf,
} from "./engine-networks.ts";

const WEB = { address: "172.18.0.2", protocol: 6, port: 80 };
const MASQUERADE = "POSTROUTING -s 172.18.0.0/16 ! -d 172.18.0.0/16 -j MASQUERADE";

const publish = (port: number) =>
  `DOCKER -p tcp -m tcp --dport ${port} -j DNAT --to-destination 172.18.0.2:80`;

function iptables(...rules: string[]): HostNat {
  const saved = [":PREROUTING ACCEPT", ":POSTROUTING ACCEPT", ...rules.map((each) => `-A ${each}`)];
  return { ...natOf(parseIptables("iptables", "ip", saved.join("\n"), "nat")), isComplete: true };
}

/** Surveys a host with one bridge for 172.18.0.0/16. */
function survey(
  nat: HostNat | undefined,
  { bridge = "docker0", port = "veth1", before = NO_ENGINE_NETWORKS } = {},
): Promise<EngineNetworks> {
  const plain = { index: 0, isPromiscuous: false };
  const addresses = [{ address: "172.18.0.1", length: 16, isGlobal: true }];
  const links: Link[] = [
    { ...plain, name: bridge, kind: "bridge", bridge: undefined, addresses },
    { ...plain, name: port, kind: "veth", bridge, master: bridge },
  ];
  const bridges = classifyBridges(links, { trustedUplinks: [] });
  return findEngineNetworks({ links, bridges }, nat, before);
}

const isJudged = (networks: EngineNetworks, address = "10.0.0.9", port = 80) =>
  isDirectCall(networks, { address, device: "eth0" }, { ...WEB, port });

it("takes the lowest port that leads to a target", async () => {
  const networks = await survey(iptables(MASQUERADE, publish(8201), publish(8200), publish(8202)));
  expect(publishedPortOf(networks, WEB)).toBe(8200);
  expect(publishedPortOf(networks, { ...WEB, protocol: 17 })).toBeUndefined();
});

it("reads a published port from a native nftables rule", () => {
  const chain = { family: "ip6", table: "own", name: "in", type: "nat", hook: "prerouting" };
  const dialled = { op: "==", left: { payload: { protocol: "udp", field: "dport" } }, right: 8200 };
  const expr = [{ match: dialled }, { dnat: { addr: "fd00:0::2", port: 80 } }];
  const listing = JSON.stringify({ nftables: [{ chain }, { rule: { chain: "in", expr } }] });
  expect(natOf(parseNft(listing)).published).toEqual([
    { protocol: 17, hostPort: 8200, address: "fd00::2", port: 80 },
  ]);
});

it("spares a routed subnet, and the callers that masquerading exempts", async () => {
  expect(isJudged(await survey(iptables(publish(8200))))).toBe(false);
  const networks = await survey(iptables("POSTROUTING -d 10.8.0.0/16 -j RETURN", MASQUERADE));
  expect(isJudged(networks)).toBe(true);
  expect(isJudged(networks, "10.8.0.9")).toBe(false);
});

it.each([
  ["docker0", "veth1", true, true],
  ["br-0123456789ab", "veth1", true, true],
  ["named", "veth1", true, false],
  ["cni0", "veth1", false, false],
  ["virbr0", "vnet0", false, false],
  ["docker0", "eth1", false, false],
])(
  "on %s with the port %s, judges published ports: %s, others: %s",
  async (bridge, port, ...wanted) => {
    const networks = await survey(iptables(MASQUERADE, publish(8200)), { bridge, port });
    expect([80, 81].map((each) => isJudged(networks, undefined, each))).toEqual(wanted);
  },
);

it("opens nothing when the rules are flushed or cannot be read", async () => {
  const before = await survey(iptables(MASQUERADE, publish(8200)));
  expect(await survey(iptables(), { before })).toEqual(before);
  expect(await survey(undefined, { before })).toEqual(before);
  expect(await survey(undefined)).toEqual(NO_ENGINE_NETWORKS);
  expect(await survey({ ...iptables(), isComplete: false })).toEqual(NO_ENGINE_NETWORKS);
});
