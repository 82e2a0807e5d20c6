import { mkdir, readdir, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type NftablesGuestBackend, TableEnforcer } from "@ringwall/agent";
import { EnforcementMode } from "@ringwall/wire";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { runBootUnit } from "../../resilience/faults/boot-unit.ts";
import { MAIN } from "../../support/cli/command.ts";
import {
  ADDRESSES,
  GUESTS,
  GuestLab,
  guestBody,
  type Name,
  NETWORKS,
  type Probe,
  peersOf,
} from "../../support/kernel/guest-lab.ts";
import { enforced, policyOf } from "../../support/kernel/policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const FILES = ["boot-guest-ports.nft", "boot-guests.nft"];
const CLOSED = ["routed1", "bridged1"] as const;
const VISIBLE = guestBody(policyOf(EnforcementMode.VISIBILITY, []));
const between = (one: Name, other: Name): Probe[] => [
  { from: one, to: other },
  { from: other, to: one },
];
/** Paths with an enforced guest at one end. */
const DENIED: Probe[] = [
  ...CLOSED.flatMap((guest) => [...between(guest, "far"), ...between(guest, "bridged2")]),
  ...CLOSED.map((from): Probe => ({ from, to: "node" })),
];
const UNAFFECTED = [...between("routed2", "far"), ...between("bridged2", "routed2")];
/** The enforced guests' inbound rules deny these. */
const NEVER = CLOSED.map((to): Probe => ({ from: "bridged2", to }));
const ALLOWED = CLOSED.map((to): Probe => ({ from: "far", to }));
const UNLISTED = ["10.244.1.99", "fd44:0:0:1::99"];
const BROADCAST = ["255.255.255.255", "ff02::1%2"];

kernelSuite("guests from boot until the agent runs", () => {
  let lab: GuestLab;
  let backend: NftablesGuestBackend;
  let enforcer: TableEnforcer;

  const check = async (passing: readonly Probe[], dropped: readonly Probe[] = []) =>
    expect(await lab.unexpected(passing, dropped)).toEqual([]);
  const bootFiles = async () => (await readdir(lab.directory)).filter((n) => n.endsWith(".nft"));
  const filterBridges = (isOn: boolean) =>
    lab.sh("node", `echo ${Number(isOn)} | tee /proc/sys/net/bridge/bridge-nf-call-ip*tables`);

  /** Enforces `closed` with a rule that admits `peers`. */
  async function apply(closed: readonly Name[] = CLOSED, peers = peersOf("far")): Promise<void> {
    const strict = guestBody(enforced([{ to: "udp 80", from: peers }]));
    const guests = GUESTS.map((workload) => {
      const body = closed.includes(workload) ? strict : VISIBLE;
      return [workload, { workload, instance: "", addresses: [], body }] as const;
    });
    await enforcer.apply({ guests: new Map(guests), networks: [] });
  }

  async function startAgent(): Promise<void> {
    backend = lab.backend();
    const found = await backend.current();
    enforcer = new TableEnforcer({ backend, found, source: "local", networks: NETWORKS });
    const local = { instance: "", isExempt: false };
    enforcer.replace(
      GUESTS.map((key) => ({ ...local, key, workload: key, addresses: ADDRESSES[key] })),
    );
    await apply();
  }

  async function powerOff(): Promise<void> {
    await enforcer.stop();
    backend.close();
    const tables = ["inet ringwall_guests", "bridge ringwall_ports"];
    await lab.nft("node", tables.map((name) => `table ${name}\ndelete table ${name}\n`).join(""));
    await lab.sh("node", "conntrack -F");
    // A guest that starts announces itself, which tells the kernel its bridge port.
    await Promise.all(GUESTS.map((name) => lab.sh(name, "ip neigh flush all")));
  }

  async function reboot(): Promise<boolean> {
    await powerOff();
    return runBootUnit(lab.netns("node"), lab.directory);
  }

  beforeAll(async () => {
    lab = await GuestLab.open("gb");
    await check([...DENIED, ...UNAFFECTED]);
  });
  beforeEach(startAgent);
  afterEach(async () => {
    await powerOff();
    await filterBridges(true);
  });
  afterAll(() => lab?.[Symbol.asyncDispose]());

  for (const isFiltered of [true, false]) {
    it(`closes enforced guests and unlisted addresses, but not DHCP (br_netfilter: ${isFiltered})`, {
      tags: isFiltered ? "core" : [],
    }, async () => {
      await filterBridges(isFiltered);
      await reboot();
      const dhcp = (from: Name, to: Name, sourcePort: number, port: number): Probe => {
        return { from, to, sourcePort, port, source: [ADDRESSES[from][0], ""] };
      };
      const request = (to: Name) => ({ ...dhcp("bridged1", to, 68, 67), dial: BROADCAST });
      const unlisted: Probe[] = (["far", "routed2"] as const).map((to) => ({
        from: "bridged2",
        to,
        source: UNLISTED,
      }));
      await check(
        [
          ...UNAFFECTED,
          request("node"),
          // With br_netfilter, the guests of a closed network never get each other's broadcasts.
          ...(isFiltered ? [] : [request("bridged2")]),
          dhcp("bridged2", "bridged1", 67, 68),
          dhcp("far", "routed1", 67, 68),
        ],
        [...DENIED, ...unlisted, dhcp("bridged1", "far", 68, 67)],
      );
      const source = [ADDRESSES.bridged2[0], ""];
      const broadcast: Probe = { from: "bridged2", to: "bridged1", source, dial: BROADCAST };
      await check(UNAFFECTED, [broadcast]);
    });
  }

  it("lets no denied packet through while the agent takes over", { tags: "core" }, async () => {
    await reboot();
    let isStarted = false;
    const starting = startAgent().finally(() => {
      isStarted = true;
    });
    while (!isStarted) await check([], NEVER);
    await starting;
    await check([...ALLOWED, ...UNAFFECTED, { from: "bridged1", to: "bridged2" }], NEVER);
    expect(await lab.sh("node", "nft list ruleset")).not.toContain("chain boot");
    expect((await enforcer.check()).repaired).toBe(0);
  });

  it("writes no file for a change of peers, and none stays once nothing is enforced", async () => {
    const inodes = () =>
      Promise.all(FILES.map(async (name) => (await stat(join(lab.directory, name))).ino));
    const before = await inodes();
    await apply(CLOSED, peersOf("far", "routed2"));
    await enforcer.check();
    expect(await inodes()).toEqual(before);
    await apply([]);
    expect(await bootFiles()).toEqual([]);
  });

  it("reports boot rules that it cannot write, and writes them at the next check", async () => {
    const obstacle = join(lab.directory, "boot-guests.nft.tmp");
    await mkdir(obstacle);
    await apply([...CLOSED, "routed2"]);
    expect(enforcer.status().problem).toContain("cannot store the guests' boot rules");
    await rm(obstacle, { recursive: true });
    expect((await enforcer.check()).error).toBeUndefined();
    expect(enforcer.status().problem).toBe("");
    await reboot();
    await check(between("bridged2", "far"), between("routed2", "far"));
  });

  it("loads the other files if one of them is damaged", async () => {
    const damaged = ["boot.nft", "boot-guest-ports.nft"].map((name) => join(lab.directory, name));
    for (const path of damaged) await writeFile(path, "damaged");
    await powerOff();
    const unit = runBootUnit(lab.netns("node"), lab.directory);
    await expect
      .poll(() => lab.sh("node", "nft list tables"), { timeout: 60_000 })
      .toContain("guests");
    await check(UNAFFECTED, DENIED);
    for (const path of damaged) await rm(path);
    await unit;
  });

  it("opens the guests for good with `agent down`", async () => {
    await reboot();
    await lab.sh("node", `${process.execPath} ${MAIN} agent down --state-dir ${lab.directory}`);
    await check(DENIED);
    expect(await reboot()).toBe(false);
  });
});
