/** A VM on the uplink's bridge, listed by one address. `bridged1` is the VM, and `bridged2` its neighbour. */

import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { NftablesGuestBackend } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { EnforcementMode } from "@ringwall/wire";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { retryDeferred } from "../../support/kernel/deferred-work.ts";
import { GuestLab, type GuestRules, type Probe } from "../../support/kernel/guest-lab.ts";
import { EVERYBODY, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced, policyOf } from "../../support/kernel/policies.ts";
import { quarantined } from "../../support/kernel/quarantine-policies.ts";
import { shareBridge, singleStackTable } from "../../support/kernel/shared-bridge.ts";
import { kernelSuite } from "./kernel-suite.ts";

const ISOLATED = withOrdered(enforced([]), [["out", "ordinary", "deny", "any", EVERYBODY]]);
const PUBLIC = enforced([{ to: "udp", from: EVERYBODY }]);
const UNENFORCED = policyOf(EnforcementMode.VISIBILITY, []);
const NO_DRIFT = { repaired: 0, detail: "" };

/** The last part of each machine's addresses, and its interface on the LAN. */
const MACHINES = {
  node: [1, "cni0"],
  far: [2, "lan0"],
  bridged1: [11, "eth0"],
  bridged2: [12, "eth0"],
} as const;
type Machine = keyof typeof MACHINES;

/** Connects the tap devices `bridged1` and `nic`, as a hypervisor would. 0x400454ca is TUNSETIFF. */
const TAP_RELAY = `
  my @taps = map { open(my $t, "+<", "/dev/net/tun") or die $!;
    ioctl($t, 0x400454ca, my $r = pack("Z16 s x22", $_, 0x1002)) or die $!; $t } qw(bridged1 nic);
  for my $i (0, 1) { next if fork; close STDOUT; close STDERR;
    syswrite($taps[1 - $i], $_) while sysread($taps[$i], $_, 65536); exit }`;

/** Without an interactive nft, each script passes the wrapper. */
const ONE_SHOT = 'case "$*" in *-i) exit 1; esac';

kernelSuite("a guest on a shared bridge", () => {
  let lab: GuestLab;
  let backend: NftablesGuestBackend;
  const scopes = new Map<Machine, string>();

  const install = async (guests: GuestRules, family?: 0 | 1) =>
    expect(await backend.install(singleStackTable(guests, family))).toEqual(new Map());
  const check = async (passing: readonly Probe[], dropped: readonly Probe[] = []) =>
    expect(await lab.unexpected(passing, dropped)).toEqual([]);
  const gaps = async () => [...(await backend.survey.findGaps()).values()][0]?.detail ?? "";

  const pair = (name: Machine, from: Machine) => [
    `169.254.0.${MACHINES[name][0]}`,
    `fe80::${MACHINES[name][0]}%${scopes.get(from)}`,
  ];
  const globalPair = (name: Machine) => [
    `10.244.1.${MACHINES[name][0]}`,
    `fd44:0:0:1::${MACHINES[name][0]}`,
  ];
  const linkLocal = (from: Machine, to: Machine): Probe => ({
    from,
    to,
    source: pair(from, from),
    dial: pair(to, from),
  });
  const unicast = (from: Machine, to: Machine): Probe => ({
    from,
    to,
    source: globalPair(from),
    dial: globalPair(to),
  });
  const group = (from: Machine, to: Machine): Probe => ({
    ...linkLocal(from, to),
    dial: ["255.255.255.255", `ff02::1%${scopes.get(from)}`],
  });
  const only = (family: 0 | 1, probe: Probe): Probe => ({
    ...probe,
    source: (probe.source ?? []).with(1 - family, ""),
  });
  const everyKind = (from: Machine, to: Machine) => [
    linkLocal(from, to),
    unicast(from, to),
    group(from, to),
  ];
  const bothWays = (one: Machine, other: Machine) => [
    ...everyKind(one, other),
    ...everyKind(other, one),
  ];
  const ofVm = () => [
    ...bothWays("bridged1", "far"),
    ...bothWays("bridged1", "bridged2"),
    ...everyKind("bridged1", "node"),
  ];
  const ofOthers = () => [
    ...bothWays("bridged2", "far"),
    ...bothWays("node", "far"),
    ...bothWays("node", "bridged2"),
  ];
  /** These send no ARP, which would tell the kernel where the VM is. */
  const overIpv6 = () => ofVm().map((probe) => only(1, probe));

  async function addLinkLocal(name: Machine): Promise<void> {
    const [n, device] = MACHINES[name];
    const index = await lab.sh(
      name,
      `ip addr add 169.254.0.${n}/16 dev ${device}`,
      `ip addr add fe80::${n}/64 dev ${device}`,
      `cat /sys/class/net/${device}/ifindex`,
    );
    scopes.set(name, index.trim());
  }

  /** Gives the VM a new port and a new MAC address, but not yet its IPv4 address. */
  async function bootVm(kind: "veth" | "tap" = "veth"): Promise<void> {
    await lab.sh(
      "node",
      "ip link del bridged1",
      kind === "tap" ? `perl -e '${TAP_RELAY}'` : "ip link add bridged1 type veth peer name nic",
      `ip link set nic netns ${lab.netns("bridged1")}`,
      "ip link set bridged1 up master cni0",
    );
    await lab.sh(
      "bridged1",
      "ip link del eth0 || true",
      "ip link set nic name eth0 up",
      "ip addr add fd44:0:0:1::11/64 dev eth0",
    );
    await addLinkLocal("bridged1");
    for (const name of ["node", "far", "bridged2"] as const)
      await lab.sh(name, "ip neigh flush all");
    await check(overIpv6());
  }
  const configureVm = () => lab.sh("bridged1", "ip addr add 10.244.1.11/24 dev eth0");

  beforeAll(async () => {
    lab = await GuestLab.open("sb");
    await shareBridge(lab);
    for (const name of ["node", "far", "bridged1", "bridged2"] as const) await addLinkLocal(name);
  });

  // This also fills the neighbour caches, so that the VM has no reason to announce itself.
  beforeEach(async () => {
    await backend?.remove();
    backend = lab.backend();
    await check([...ofVm(), ...ofOthers()]);
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  it.each<[string, GuestRules, 0 | 1]>([
    ["enforced, beside an unlisted neighbour", { bridged1: ISOLATED }, 0],
    [
      "quarantined, beside an unenforced neighbour",
      { bridged1: quarantined(PUBLIC, "bridged1"), bridged2: UNENFORCED },
      0,
    ],
    ["without a policy", { bridged1: "closed" }, 0],
    ["listed by its IPv6 address", { bridged1: ISOLATED }, 1],
  ])("is closed at all its addresses if it is %s", { tags: "core" }, async (_, guests, family) => {
    await install(guests, family);
    // An unlisted IPv4 address is closed from its next ARP message on.
    if (family === 1)
      await lab.sh("bridged1", "ip -4 neigh flush all", "ping -c 1 -W 0.1 10.244.1.2 || true");
    await check(ofOthers(), ofVm());
    expect(await gaps()).toBe("");
    expect(await backend.repairDrift()).toEqual(NO_DRIFT);
    await install({ bridged1: UNENFORCED }, family);
    await check(ofVm());
  });

  it("keeps neighbour discovery and MLD, and answers its host", async () => {
    const mac = await lab.sh("bridged1", "cat /sys/class/net/eth0/address");
    await install({ bridged1: ISOLATED });
    await lab.nft(
      "far",
      `table netdev mld { chain seen { type filter hook ingress device lan0 priority 0;
      ether saddr ${mac.trim()} icmpv6 type mld2-listener-report counter; }; }`,
    );
    await lab.sh("bridged1", "ip neigh flush all", "ip addr add ff05::77/128 dev eth0 autojoin");
    await lab.sh("far", "ip neigh flush all");
    await check([], [linkLocal("far", "bridged1")]);
    expect(await lab.sh("far", "ip neigh show fe80::11")).toContain("lladdr");
    await eventually("an MLD report arrives", async () =>
      /packets [1-9]/.test(await lab.nft("far", "list table netdev mld")),
    );
    await lab.sh("node", "ping -c 1 -w 30 fe80::11%cni0");
  });

  it("loses an open link-local connection", async () => {
    const request = { ...linkLocal("bridged1", "far"), sourcePort: 5000, port: 80 };
    const reply = { ...linkLocal("far", "bridged1"), sourcePort: 80, port: 5000 };
    await install({ bridged1: UNENFORCED });
    await check([request]);
    await check([reply]);
    await install({ bridged1: quarantined(PUBLIC, "bridged1") });
    await check([], [request, reply]);
  });

  it("receives the broadcast and multicast that its own rules allow, without a mark", async () => {
    const allowing = (port: number) => enforced([{ to: `udp ${port}`, from: ["10.244.1.2/32"] }]);
    const probes = (to: Machine, port: number) =>
      ["10.244.1.255", "224.0.0.1"].map((dial) =>
        only(0, { ...unicast("far", to), dial: [dial], port }),
      );
    await lab.nft(
      "node",
      "table inet marks { chain nat { type filter hook postrouting priority 100; meta mark != 0 drop; }; }",
    );
    await install({ bridged1: allowing(81), bridged2: allowing(82) });
    await check(
      [...probes("bridged1", 81), ...probes("bridged2", 82)],
      [
        ...probes("bridged1", 82),
        ...probes("bridged2", 81),
        { ...group("far", "bridged1"), port: 81 },
      ],
    );
    await lab.nft("node", "delete table inet marks");
  });

  it("follows its rules at a link-local address that is listed", async () => {
    const table = singleStackTable({
      bridged1: enforced([{ to: "udp 80", from: ["fe80::2/128"] }]),
    });
    const listed = [...table.bindings.values()].map((binding) => ["fe80::11", binding] as const);
    await backend.install({ ...table, bindings: new Map([...table.bindings, ...listed]) });
    await check(
      [linkLocal("far", "bridged1"), linkLocal("bridged1", "far"), group("far", "bridged1")].map(
        (probe) => only(1, probe),
      ),
      [linkLocal("bridged2", "bridged1"), group("bridged2", "bridged1")],
    );
  });

  it("still routes IPv4 for other machines", async () => {
    await install({ bridged1: PUBLIC });
    await check([{ ...unicast("bridged1", "far"), source: ["192.0.2.1", ""] }]);
  });

  it("is closed over IPv6 although br_netfilter passes only IPv4", async () => {
    const setFiltering = (value: number) =>
      lab.sh("node", `echo ${value} > /proc/sys/net/bridge/bridge-nf-call-ip6tables`);
    await install({ bridged1: ISOLATED });
    await setFiltering(0);
    await check(ofOthers(), ofVm()).finally(() => setFiltering(1));
  });

  it("stays closed through a restart and a repair, even if it no longer answers", async () => {
    await install({ bridged1: ISOLATED });
    await lab.sh("bridged1", "ip addr del 10.244.1.11/24 dev eth0");
    backend = lab.backend();
    await install({ bridged1: ISOLATED });
    await check(ofOthers(), overIpv6());
    await lab.nft("node", "delete table bridge ringwall_ports");
    expect((await backend.repairDrift()).repaired).toBe(1);
    await check(ofOthers(), overIpv6());
    await configureVm();
  });

  it("is closed on a new tap device by its first ARP message, without the agent", async () => {
    await lab.sh("node", "ip link set bridged1 nomaster");
    await install({ bridged1: ISOLATED });
    await bootVm("tap");
    await configureVm();
    await lab.sh("node", "ping -c 1 -w 30 10.244.1.11");
    await check([...ofOthers(), only(0, unicast("node", "bridged1"))], ofVm());
    expect(await backend.repairDrift()).toEqual(NO_DRIFT);
    expect(await lab.nft("node", "list set bridge ringwall_ports stations")).toMatch(
      /\{ "bridged1" \. \S+ \}/,
    );
  });

  it("is reported while it lacks its address, and found although it stays silent", async () => {
    await install({ bridged1: ISOLATED });
    await lab.sh("bridged2", "ip neigh flush all", "ping -c 1 -w 30 10.244.1.2");
    const unwatch = backend.watch(() => undefined);
    await bootVm();
    await backend.repairDrift();
    expect(await gaps()).toMatch(/10.244.1.11 does not answer on bridge cni0.*port bridged1/);
    // Stops the kernel's own retries.
    await lab.sh("node", "ip neigh flush all");
    await configureVm();
    await eventually("the VM is found", async () => (await gaps()) === "");
    unwatch();
    await check(ofOthers(), overIpv6());
  });

  it("does not close the uplink after it has moved to another host", async () => {
    await install({ bridged1: ISOLATED });
    await lab.sh("node", "ip link set bridged1 nomaster");
    await lab.sh(
      "far",
      "ip link add moved link lan0 type macvlan",
      `ip link set moved netns ${lab.netns("routed1")}`,
    );
    await lab.sh("routed1", "ip link set moved up", "ip addr add 10.244.1.11/24 dev moved");
    await backend.repairDrift();
    await check(ofOthers());
    await backend.repairDrift();
    expect(await gaps()).toMatch(/shares the bridge port uplink/);
    await lab.sh("routed1", "ip link del moved");
    await lab.sh("node", "ip link set bridged1 master cni0", "ip neigh flush all");
    await check(ofOthers(), overIpv6());
  });

  it("keeps its policy, and is reported, if the kernel has no bridge family", async () => {
    const nft = `${ONE_SHOT}; [ "$*" = "-f -" ] || exec nft "$@"; sed s/^table.bridge/unsupported/ | nft -f -`;
    backend = lab.backend({ nft: inNetns(lab.netns("node"), ["sh", "-c", nft, "nft"]) });
    await install({ bridged1: ISOLATED });
    await check([], [only(0, unicast("far", "bridged1"))]);
    expect(await gaps()).toContain("CONFIG_NF_TABLES_BRIDGE");
  });

  it("gets its port table from a retry after a passing failure", async () => {
    const fault = join(lab.directory, "no-bridge-tables");
    await writeFile(fault, "");
    const nft = `${ONE_SHOT}; [ "$*" = "-f -" ] && [ -e ${fault} ] || exec nft "$@"; sed s/^table.bridge/unsupported/ | nft -f -`;
    backend = lab.backend({ nft: inNetns(lab.netns("node"), ["sh", "-c", nft, "nft"]) });
    await install({ bridged1: ISOLATED });
    expect(await gaps()).toContain("CONFIG_NF_TABLES_BRIDGE");
    await rm(fault);
    await retryDeferred(backend);
    expect(await gaps()).not.toContain("CONFIG_NF_TABLES_BRIDGE");
    expect(await lab.nft("node", "list tables bridge")).toContain("ringwall_ports");
    expect(backend.deferred.filter(({ pending }) => pending)).toEqual([]);
  });

  it("leaves no port table once it is unlisted, even by the next agent", async () => {
    await install({ bridged1: ISOLATED });
    backend = lab.backend();
    await install({});
    expect(await lab.nft("node", "list tables bridge")).toBe("");
  });
});
