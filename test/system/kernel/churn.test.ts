/** Reading, monitoring and loading large tables while other transactions keep arriving. */
import { inNetns, Netlab } from "@ringwall/devenv";
import { planUpdate, TableDriver } from "@ringwall/nftables";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import {
  FLOW_TABLES,
  fillFlowSet,
  manyAddresses,
  startChurn,
} from "../../support/kernel/busy-tables.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { runIn } from "../../support/kernel/packet-probes.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { guestTable } from "../../support/kernel/table-layouts.ts";
import { kernelSuite } from "./kernel-suite.ts";

const NO_DRIFT = { repaired: 0, detail: "" };
const PER_SECOND = 50;
const nowS = () => Math.floor(Date.now() / 1000);

kernelSuite("while another program keeps changing nftables", () => {
  let lab: Netlab;
  let host: Machine;
  let netns: string;
  let nft: readonly string[];
  const load = (script: string) => runIn(netns, ["nft", "-f", "-"], `${script}\n`);

  beforeAll(async () => {
    lab = await Netlab.open("cu");
    host = await Machine.add(lab, "host", { addresses: [] });
    ({ netns } = host.host);
    nft = inNetns(netns, ["nft"]);
    // The other program's chains then come before the agent's in the kernel's list.
    await load("add table inet other");
  });

  afterAll(async () => {
    await host?.[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  it.each(FLOW_TABLES)("a restarted agent reads a full set of $name", async (flowTable) => {
    const before = await new flowTable.Table({ nft }).read(nowS);
    await fillFlowSet(netns, flowTable);
    using _churn = await startChurn(netns, PER_SECOND);
    const { reading, repaired } = await new flowTable.Table({ nft }).read(nowS);
    expect([reading.table, repaired]).toEqual([before.reading.table, []]);
    const flows =
      "members" in reading
        ? reading.members
        : [...reading.addresses.values()].flatMap(({ entries }) => [...entries.values()]);
    expect(flows.map(({ source }) => source).sort()).toEqual(manyAddresses(flowTable.size).sort());
  });

  it("flows are read during the agent's own policy updates", async () => {
    const [flowTable] = FLOW_TABLES;
    const table = new flowTable.Table({ nft });
    await table.read(nowS);
    await fillFlowSet(netns, flowTable);
    let isRead = false;
    const read = table.read(nowS).finally(() => {
      isRead = true;
    });
    for (const peer of manyAddresses(10_000)) {
      if (!isRead) await host.enforce(enforced([{ to: "tcp 80", from: [`${peer}/32`] }]));
    }
    expect(isRead).toBe(true);
    expect((await read).reading.members).toHaveLength(flowTable.size);
  });

  it("chains that another program has not committed are no drift", async () => {
    const policy = enforced([{ to: "tcp 80", from: ["10.0.0.1/32"] }]);
    await host.enforce(policy);
    const chains = Array.from({ length: 2000 }, (_, n) => `add chain inet other pending${n}\n`);
    // A check builds the transaction in the kernel, and then aborts it.
    for (let round = 0; round < 60; round += 1) {
      let isPending = true;
      const checking = runIn(netns, ["nft", "-c", "-f", "-"], chains.join("")).finally(() => {
        isPending = false;
      });
      while (isPending) expect(await host.backend.repairDrift(policy)).toEqual(NO_DRIFT);
      await checking;
    }
  });

  it("a large policy is checked, counted and monitored", async () => {
    using _churn = await startChurn(netns, PER_SECOND);
    const peers = manyAddresses(30_000);
    const policy = enforced([{ to: "tcp 81", from: peers.map((peer) => `${peer}/32`) }]);
    await host.enforce(policy);
    expect(await host.backend.repairDrift(policy)).toEqual(NO_DRIFT);
    const denied = peers.slice(0, 1000).map((peer) => `${peer} . 6 . 22`);
    await load(`add element inet ringwall denied4_ports { ${denied.join()} }`);
    expect((await host.counters()).wouldDrops).toHaveLength(100);
    let isReported = false;
    const unwatch = host.backend.watch(() => {
      isReported = true;
    });
    await eventually("the monitor reports a change", async () => {
      await load("add rule inet ringwall input accept");
      return isReported;
    }).finally(unwatch);
    expect((await host.backend.repairDrift(policy)).repaired).toBe(1);
  });

  it("a table with thousands of chains shows no drift", async () => {
    const chains = manyAddresses(2000).map((peer, n) => ({
      name: `c${n}`,
      hook: "",
      rules: [`ip saddr ${peer} accept`],
    }));
    const table = { name: "inet large", addressSets: [], dynamicSets: [], chains };
    const driver = new TableDriver({ table: table.name, nft });
    await driver.install(table);
    {
      using _churn = await startChurn(netns, PER_SECOND);
      for (let check = 0; check < 5; check += 1)
        expect(await driver.repair(table)).toEqual(NO_DRIFT);
    }
    await driver.remove();
  });

  it("updates stall at most once next to a large blocklist", async () => {
    const blocked = manyAddresses(50_000).join();
    await load(
      `add set inet other blocked { type ipv4_addr; flags interval; elements = { ${blocked} }; }`,
    );
    using _churn = await startChurn(netns, PER_SECOND);
    const allowing = (...from: string[]) =>
      guestTable(
        { routed1: enforced([{ to: "tcp 80", from }]) },
        { uplinks: [], guestBridges: [] },
      );
    let table = allowing("10.1.0.1/32", "10.2.0.0/16");
    const driver = new TableDriver({ table: table.name, nft, directory: host.directory });
    // Any load can be the first to stall, because nft finishes if the other program pauses.
    let stalls = 0;
    const install: typeof driver.install = (...load) =>
      driver.install(...load).catch(() => {
        stalls += 1;
        return driver.install(load[0]);
      });
    await install(table);
    for (const next of [
      allowing("10.1.0.3/32", "10.2.0.0/16"),
      allowing("10.1.0.3/32", "10.4.0.0/16"),
    ]) {
      expect(await install(next, planUpdate(table, next))).toMatchObject({ ok: true });
      expect(await driver.repair(next)).toEqual(NO_DRIFT);
      table = next;
    }
    expect(stalls).toBeLessThanOrEqual(1);
    await driver.remove();
  });
});
