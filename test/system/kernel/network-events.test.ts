/** A check reuses the dumps of links and routes and the listings of `nft`, and must still find every change at once. */
import { execFileSync } from "node:child_process";
import type { NftablesGuestBackend } from "@ringwall/agent";
import { RequestSocket, typeOf } from "@ringwall/netlink";
import { GUEST_TABLE } from "@ringwall/nftables";
import { eventually } from "@ringwall/testkit";
import { GuestGapKind } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { ChildRecorder } from "../../support/kernel/child-recorder.ts";
import { ADDRESSES, GuestLab } from "../../support/kernel/guest-lab.ts";
import { kernelSuite } from "./kernel-suite.ts";

const [[ROUTED], [BRIDGED]] = [ADDRESSES.routed1, ADDRESSES.bridged1];
/** A guest behind a link with a whole subnet. */
const IN_SUBNET = "10.9.0.1";
const NAT_CHAIN = "table ip other { chain out { type nat hook postrouting priority 100; }; }";

/** Runs `work`, and counts its dumps by their RTM_GET types. */
async function countDumps(work: () => Promise<unknown>) {
  using dump = vi.spyOn(RequestSocket.prototype, "dump");
  await work();
  const count = (type: number) => dump.mock.calls.filter(([sent]) => typeOf(sent) === type).length;
  return { links: count(18), addresses: count(22), neighbours: count(30) };
}

kernelSuite("checks that reuse listings", () => {
  let lab: GuestLab;
  let children: ChildRecorder;
  let backend: NftablesGuestBackend;

  /** Does what the enforcer's check does, and returns all that it has found as one text. */
  async function check(): Promise<string> {
    await backend.repairDrift();
    const gaps = [
      ...(await backend.survey.findGaps()),
      ...(await backend.survey.findMasquerades()),
    ];
    const table = await lab.nft("node", `list table ${GUEST_TABLE}`);
    return [table, ...gaps.map(([address, { kind }]) => gap(address, kind))].join("\n");
  }

  const gap = (address: string, kind: GuestGapKind) => `gap ${kind} of ${address}.`;

  /** Repeats `work` until it lists nothing with a program, and returns its last result. */
  async function becomeIdle<Result>(work: () => Promise<Result>): Promise<Result> {
    const attempt = async () => {
      const before = children.listings.length;
      return { result: await work(), listings: children.listings.slice(before) };
    };
    return (await eventually("no listing", attempt, (each) => each.listings.length === 0)).result;
  }

  beforeAll(async () => {
    lab = await GuestLab.open("ne");
    await lab.sh("node", "ip route add 10.9.0.0/24 dev routed2");
    await lab.nft("node", NAT_CHAIN);
    // The bridged guest must answer ARP.
    await lab.unexpected([{ from: "bridged1", to: "node" }]);
    children = new ChildRecorder();
    backend = lab.backend();
    backend.watch(() => undefined);
    const bindings = [ROUTED, BRIDGED, IN_SUBNET].map(
      (address, at) => [address, { workload: `guest-${at}`, rules: "closed" }] as const,
    );
    const table = { bodies: [], networks: [], closesUnbound: false };
    await backend.install({ ...table, bindings: new Map(bindings) });
  });

  afterAll(async () => {
    children?.[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  // Each change builds on those before it.
  it.each([
    ["a link", "ip link add vx up type vxlan id 1 dstport 8472", "udp dport 8472"],
    ["an address", "ip address add 10.77.0.1/32 dev vx noprefixroute", "10.77.0.1"],
    ["a route", "ip route add 10.78.0.0/24 via 10.1.0.9 table 7", "10.1.0.9"],
    ["a tunnel's peer", "bridge fdb append 00:00:00:00:00:00 dev vx dst 10.1.0.8", "10.1.0.8"],
    [
      "another program's NAT rule",
      `nft add rule ip other out ip saddr ${ROUTED} masquerade`,
      gap(ROUTED, GuestGapKind.MASQUERADED),
    ],
    [
      "a sysctl",
      "echo 0 > /proc/sys/net/bridge/bridge-nf-call-iptables",
      gap(BRIDGED, GuestGapKind.BRIDGE_BYPASS),
    ],
  ])("finds %s at the very next check", async (_, change, trace) => {
    expect(await becomeIdle(check)).not.toContain(trace);
    await lab.sh("node", change);
    expect(await check()).toContain(trace);
  });

  it("finds a macvlan child in another namespace, which sends no event", async () => {
    const trace = gap(IN_SUBNET, GuestGapKind.UNKNOWN_LINK);
    await lab.sh("node", `ip link add child link routed2 netns ${lab.netns("far")} type macvlan`);
    expect(await becomeIdle(check)).not.toContain(trace);
    await lab.sh("far", "ip link set child up");
    expect(await check()).toContain(trace);
  });

  it("finds the changes whose events were lost", async () => {
    await becomeIdle(check);
    const routes = Array.from(
      { length: 10_000 },
      (_, at) => `blackhole 10.90.${at >> 8}.${at & 255}`,
    );
    const commands = [
      ...routes.map((route) => `route add ${route} table 8`),
      "link add vx21 up type vxlan id 21 dstport 8421",
      "address add 10.77.0.21/32 dev vx",
      "route add 10.79.21.0/24 via 10.1.0.21 table 7",
    ];
    // This process reads nothing meanwhile, so the socket overflows.
    execFileSync("ip", ["-n", lab.netns("node"), "-batch", "-"], {
      input: `${commands.join("\n")}\n`,
    });
    const found = await check();
    for (const trace of ["dport 8421", "10.77.0.21", "10.1.0.21"]) expect(found).toContain(trace);
  });

  it("lists everything again within five minutes", async () => {
    await becomeIdle(check);
    const now = performance.now.bind(performance);
    // The last check that comes before five minutes have passed.
    using _ = vi.spyOn(performance, "now").mockImplementation(() => now() + 270_000);
    const before = children.listings.length;
    const dumps = await countDumps(check);
    expect(children.listings.slice(before).join("\n")).toContain("list chains");
    expect(dumps).toMatchObject({ links: 1, addresses: 1 });
    expect(dumps.neighbours).toBeGreaterThan(0);
  });

  it("dumps no links, addresses or forwarding entries while nothing changes", async () => {
    await eventually(
      "a check without those dumps",
      () => countDumps(() => backend.repairDrift()),
      (dumps) => Object.values(dumps).every((count) => count === 0),
    );
  });

  it("finds each change of legacy iptables, which sends no event", async () => {
    const trace = gap(BRIDGED, GuestGapKind.MASQUERADED);
    await becomeIdle(check);
    await lab.sh("node", `iptables-legacy -t nat -A POSTROUTING -s ${BRIDGED} -j MASQUERADE`);
    expect(await check()).toContain(trace);
    await lab.sh("node", "iptables-legacy -t nat -F");
    expect(await check()).not.toContain(trace);
  });
});
