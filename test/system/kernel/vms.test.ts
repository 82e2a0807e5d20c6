import { readFile } from "node:fs/promises";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { runBootUnit } from "../../resilience/faults/boot-unit.ts";
import { frame, SEND_FRAMES, udp } from "../../support/kernel/frames.ts";
import { type Call, expectCalls, Hypervisors, OUTSIDE } from "../../support/kernel/hypervisor.ts";
import type { Host } from "../../support/lab/host.ts";
import { DEADLINE_MS } from "../../support/lab/lab.ts";
import { chained } from "../../support/vitest/chained.ts";
import { kernelSuite } from "./kernel-suite.ts";

const macOf = (number: number) => `52:54:00:00:00:${number}`;
const [LISTED, LEASED] = ["192.168.1.10", "192.168.1.57"];
const DB = { address: LISTED, mac: macOf(10) };
const OLD = { address: "192.168.1.20", mac: macOf(20) };
const NEW = { address: "192.168.1.30", mac: macOf(30) };
const STEP_MS = 300_000;

kernelSuite("an enforced VM", () => {
  chained();

  let lab: Hypervisors;
  let one: Host;
  let two: Host;
  let outside: Host;
  let db: Host;
  /** Unlisted machines: one that runs from the start, and one that starts later. */
  let old: Host;
  let late: Host;

  const step = (title: string, body: () => Promise<void>) => it(title, body, STEP_MS);
  const bothWays = (vm: Host, address: string): Call[] => [
    [vm, OUTSIDE],
    [outside, address],
  ];
  const untilStored = (host: Host, file: string, text: string) =>
    eventually(
      `${file} has ${text}`,
      () => readFile(`${host.stateDir}/${file}`, "utf8").catch(() => ""),
      (stored) => stored.includes(text),
      DEADLINE_MS,
    );

  async function expectClosedAt(address: string, neighbour = OLD.address): Promise<void> {
    await expectCalls(bothWays(old, neighbour), [
      ...bothWays(db, address),
      [old, address],
      [db, neighbour],
    ]);
    await lab.expectSsh();
  }

  async function expectAtHome(nic: Parameters<Hypervisors["plug"]>[1] = DB): Promise<void> {
    await lab.plug(db, nic);
    await expectCalls([[outside, nic.address]], [[db, OUTSIDE]]);
    await lab.synced(["db-1"]);
  }

  beforeAll(async () => {
    lab = await Hypervisors.open();
    [one, two, outside] = [lab.host("hv-1"), lab.host("hv-2"), lab.host("outside")];
    [db, old, late] = [await lab.addVm("db"), await lab.addVm("old"), await lab.addVm("late")];
    await lab.plug(old, OLD);
    await lab.plug(db, DB);
    await expectCalls([...bothWays(db, LISTED), ...bothWays(old, OLD.address)]);
    await one.listGuests({ "db-1": LISTED });
    await lab.synced();
  }, STEP_MS);

  afterAll(() => lab?.[Symbol.asyncDispose]());

  step("leaves its unlisted neighbours alone, also one that starts later", async () => {
    await lab.plug(late, NEW);
    await expectCalls([...bothWays(old, OLD.address), ...bothWays(late, NEW.address)]);
    await expectCalls([[outside, LISTED]], [[old, LISTED]]);
    await lab.unplug(late);
  });

  step("stays closed at another address, and is not SYNCED there", async () => {
    await lab.plug(db, { ...DB, address: LEASED });
    await expectClosedAt(LEASED);
    await lab.shows("get workloads db-1", /DEGRADED/);
    await expectAtHome();
  });

  step("stays closed with another MAC address too, while known neighbours restart", async () => {
    await lab.plug(db, { address: LEASED, mac: macOf(11) });
    await lab.plug(old, OLD);
    await expectClosedAt(LEASED);
    await lab.shows("get workloads db-1 --json", /new machine at port vnet\d+ is closed/);
    await expectAtHome();
  });

  step("stays closed if it restarts while the agent is down", async () => {
    await untilStored(one, "vms.json", OLD.mac);
    await one.stopAgent("crash");
    await lab.plug(db, { ...DB, address: LEASED });
    await lab.plug(old, OLD);
    await expectClosedAt(LEASED);
    one.startAgent();
    await lab.shows("get workloads db-1", /DEGRADED/);
    await expectClosedAt(LEASED);
    await expectAtHome();
  });

  step("is closed at another address from boot", async () => {
    await untilStored(one, "boot-guest-ports.nft", OLD.mac);
    await one.stopAgent("crash");
    await one.sh("nft flush ruleset; conntrack -F");
    await runBootUnit(one.host.netns, one.stateDir);
    for (const mac of [DB.mac, macOf(12)]) {
      await lab.plug(db, { address: LEASED, mac });
      await lab.plug(old, OLD);
      await expectClosedAt(LEASED);
    }
    one.startAgent();
    await lab.shows("get workloads db-1", /DEGRADED/);
    await expectClosedAt(LEASED);
    await expectAtHome();
  });

  step("does not get the rules of an open guest whose address it is given", async () => {
    await lab.admit("batch-1", "role=batch", "hv-1");
    await one.listGuests({ "db-1": LISTED, "batch-1": LEASED });
    await lab.synced();
    await lab.plug(db, { ...DB, address: LEASED });
    await expectClosedAt(LEASED);
    await expectAtHome();
    await one.listGuests({ "db-1": LISTED, "batch-1": [] });
  });

  step("stays closed while it is listed as not running, and frees new machines", async () => {
    await lab.unplug(db);
    await lab.plug(late, { ...NEW, mac: macOf(31) });
    await expectCalls([], bothWays(late, NEW.address));
    await one.listGuests({ "db-1": [], "batch-1": [] });
    await expectCalls(bothWays(late, NEW.address));
    await lab.plug(db, DB);
    await expectClosedAt(LISTED);
  });

  const ON_LAN = { ...DB, address: "10.1.5.10", bridge: "lan0" };
  const NEIGHBOUR = { ...OLD, address: "10.1.5.20", bridge: "lan0" };

  step("stays closed at another address on a bridge with an uplink", async () => {
    await one.listGuests({ "db-1": ON_LAN.address, "batch-1": [] });
    await expectAtHome(ON_LAN);
    await lab.plug(db, { ...ON_LAN, address: "10.1.5.57" });
    await lab.plug(old, { ...NEIGHBOUR, mac: macOf(21) });
    await expectClosedAt("10.1.5.57", NEIGHBOUR.address);
    await lab.shows("get workloads db-1", /DEGRADED/);
    await expectAtHome(ON_LAN);
  });

  step("is not SYNCED there while it may be a machine with a new MAC address", async () => {
    await lab.plug(db, { ...ON_LAN, address: "10.1.5.57", mac: macOf(13) });
    await lab.shows("get workloads db-1 --json", /DEGRADED.*may be the open machine/s);
    await expectAtHome(ON_LAN);
  });

  step("is not SYNCED while a VLAN tag keeps its frames from the rules", async () => {
    const tagged = frame(
      DB.mac,
      macOf(21),
      udp(ON_LAN.address, NEIGHBOUR.address, [9, 9], ""),
      [7],
    );
    const index = (await db.sh("cat /sys/class/net/nic/ifindex")).trim();
    await db.run("perl", "-e", SEND_FRAMES, index, tagged.toString("hex"));
    await lab.shows("get workloads db-1 --json", /DEGRADED.*VLAN tag/s);
    await one.sh("sysctl -qw net.bridge.bridge-nf-filter-vlan-tagged=1");
    await lab.synced(["db-1"]);
  });

  step("can be called from the host that it will move to", async () => {
    await lab.apply(`kind: Ruleset
name: late
scope: role=db
rules: [{ peers: [{ cidr: 10.1.5.30/32 }], entries: [tcp/80] }]`);
    await lab.plug(late, { ...NEW, address: "10.1.5.30", bridge: "lan0", on: "hv-2" });
    await lab.synced(["db-1"]);
    await two.listGuests({ "db-1": ON_LAN.address });
    await untilStored(two, "guests.foreign", "db-1");
    await expectCalls([[late, ON_LAN.address], ...bothWays(late, "10.1.5.30")]);
  });

  step("is closed on that host from its first packet, also after a restart there", async () => {
    await two.stopAgent("crash");
    two.startAgent({ natsUrl: "nats://127.0.0.1:1" });
    await eventually(
      "it has started",
      () => two.agent.log,
      (log) => /NATS/.test(log),
      DEADLINE_MS,
    );
    for (const bridge of ["lan0", "routed"]) {
      await lab.plug(db, { ...ON_LAN, bridge, on: "hv-2" });
      const viaHost = `${ON_LAN.address} via ${two.address()}`;
      if (bridge === "routed") await outside.sh(`ip route add ${viaHost}`);
      await expectCalls(bothWays(late, "10.1.5.30"), [
        ...bothWays(db, ON_LAN.address),
        [db, "10.1.5.30"],
      ]);
      if (bridge === "routed") await outside.sh(`ip route delete ${viaHost}`);
    }
    await lab.expectSsh("hv-2");
  });

  step("has its rules there once it is admitted", async () => {
    await two.stopAgent();
    two.startAgent();
    await lab.ringwall("workload admit db-1 --host hv-2");
    await one.listGuests({ "batch-1": [] });
    await expectAtHome({ ...ON_LAN, on: "hv-2" });
    await expectCalls([[late, ON_LAN.address]], [[old, ON_LAN.address]]);
    expect(await readFile(`${one.stateDir}/vms.json`, "utf8")).not.toContain(DB.mac);
  });
});
