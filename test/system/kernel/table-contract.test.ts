/** What the planner and the driver guarantee for every layout, on a real kernel. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inNetns, Netlab } from "@ringwall/devenv";
import {
  formatTransaction,
  planReload,
  planUpdate,
  regularChain,
  setNames,
  type Table,
  TableDriver,
} from "@ringwall/nftables";
import { eventually } from "@ringwall/testkit";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { runIn } from "../../support/kernel/packet-probes.ts";
import { LAYOUTS } from "../../support/kernel/table-layouts.ts";
import { kernelSuite } from "./kernel-suite.ts";

const [STAYS, LEAVES, JOINS] = ["198.51.100.1", "198.51.100.3", "198.51.100.5"];
const NO_DRIFT = { repaired: 0, detail: "" };

kernelSuite("the table contract", () => {
  let lab: Netlab;
  let netns: string;
  let directory: string;
  const nft = (script: string) => runIn(netns, ["nft", "-f", "-"], script);

  beforeAll(async () => {
    lab = await Netlab.open(`tc${process.pid}`);
    ({ netns } = await lab.addHost("host", []));
    directory = await mkdtemp(join(tmpdir(), "ringwall-contract-"));
    await nft("table inet other { chain kept { }; }");
  });

  afterAll(async () => {
    await lab[Symbol.asyncDispose]();
    await rm(directory, { recursive: true, force: true });
  });

  describe.each(LAYOUTS)("of $name", ({ build, dynamic }) => {
    const table = build([`${STAYS}/32`, `${LEAVES}/32`]);
    const next = build([`${STAYS}/32`, `${JOINS}/32`]);
    const { name } = table;
    const set = table.addressSets.find(({ elements }) => elements.format().includes(LEAVES))?.name;
    const base = table.chains.find(({ hook, rules }) => hook !== "" && rules.length > 0);
    const withRule = (rule: string): Table => ({
      ...next,
      chains: next.chains.map((chain) =>
        chain.name === base?.name ? { ...chain, rules: [rule, ...chain.rules] } : chain,
      ),
    });
    let driver: TableDriver;

    beforeEach(async () => {
      driver = new TableDriver({ table: name, nft: inNetns(netns, ["nft"]), directory });
      expect(await driver.install(table)).toMatchObject({ ok: true });
      expect(await driver.repair(table)).toEqual(NO_DRIFT);
    });

    afterEach(() => driver.remove());

    it("changes only elements if only addresses change", async () => {
      const update = planUpdate(table, next);
      expect(formatTransaction(name, update.transactions.flat())).toMatch(
        /^((add|delete) (element .*|chain .* body_\w+)\n)+$/,
      );
      expect(await driver.install(next, update)).toMatchObject({ ok: true, scope: "elements" });
      expect(await driver.repair(next)).toEqual(NO_DRIFT);
    });

    it("changes rules in place, and keeps what the kernel has recorded", async () => {
      if (dynamic) await nft(`add element ${name} ${dynamic[0]} { ${dynamic[1]} }`);
      const changed = withRule('counter comment "added"');
      const result = await driver.install(changed, planUpdate(table, changed));
      expect(result).toMatchObject({ ok: true, scope: "rules" });
      expect(await driver.repair(changed)).toEqual(NO_DRIFT);
      if (dynamic) expect(await driver.lister.listElements(dynamic[0])).toHaveLength(1);
    });

    it("reloads without deleting the table, and keeps the chosen sets", async () => {
      if (dynamic) await nft(`add element ${name} ${dynamic[0]} { ${dynamic[1]} }`);
      await nft(`add chain ${name} foreign; add rule ${name} ${base?.name} jump foreign`);
      const live = await driver.lister.listTerse();
      const reload = live && planReload(next, live, new Set(dynamic?.slice(0, 1)));
      expect(reload?.transactions.map((each) => formatTransaction(name, each))).toEqual([
        expect.not.stringContaining("delete table"),
      ]);
      expect(await driver.load(next, reload)).toMatchObject({ ok: true, errorText: "" });
      expect(await driver.repair(next)).toEqual(NO_DRIFT);
      if (dynamic) expect(await driver.lister.listElements(dynamic[0])).toHaveLength(1);
    });

    it("reloads after a reload that stopped at any of its transactions", async () => {
      const plan = async () => planReload(next, await driver.lister.listTerse(), new Set());
      for (let done = 1; done <= 3; done += 1) {
        const { transactions, staging: { before = [], after = [] } = {} } = await plan();
        for (const each of [...before, ...transactions, ...after].slice(0, done))
          await nft(formatTransaction(name, each));
        expect(await driver.load(next, await plan())).toMatchObject({ ok: true, errorText: "" });
        expect(await driver.repair(next)).toEqual(NO_DRIFT);
        expect([...(await driver.lister.listTerse()).members.keys()].sort()).toEqual(
          setNames(next).sort(),
        );
      }
    });

    it("keeps the previous table if nft refuses the next", { tags: "core" }, async () => {
      const broken = withRule("jump nowhere");
      expect(await driver.check(next)).toMatchObject({ ok: true });
      expect(await driver.check(broken)).toMatchObject({ ok: false });
      expect(await driver.install(broken, planUpdate(table, broken))).toMatchObject({ ok: false });
      expect(await driver.repair(table)).toEqual(NO_DRIFT);
    });

    it("loads the whole table if an update does not fit the kernel's", async () => {
      await nft(`delete table ${name}`);
      const result = await driver.install(next, planUpdate(table, next));
      expect(result).toMatchObject({ ok: true, scope: "table" });
      expect(await driver.repair(next)).toEqual(NO_DRIFT);
    });

    it("finds and repairs every kind of change", async () => {
      for (const change of [
        `add element ${name} ${set} { ${JOINS} }`,
        `flush set ${name} ${set}`,
        `insert rule ${name} ${base?.name} accept`,
        `flush chain ${name} ${base?.name}`,
        `add chain ${name} ${base?.name} { ${base?.hook.replace("accept", "drop")} }`,
        `add chain ${name} foreign`,
        `add table ${name} { flags dormant; }`,
        `delete table ${name}`,
      ]) {
        await nft(change);
        expect((await driver.repair(table)).repaired, change).toBeGreaterThan(0);
        expect(await driver.repair(table), change).toEqual(NO_DRIFT);
      }
    });

    it("reports a change by another process", async () => {
      let isReported = false;
      driver.watch(() => {
        isReported = true;
      });
      // The change is repeated, because the monitor gives no sign that it has started.
      await eventually("the monitor reports a change", async () => {
        await nft(`add rule ${name} ${base?.name} counter`);
        return isReported;
      });
      expect((await driver.repair(table)).repaired).toBe(1);
    });

    it("replaces a table of another layout, and touches no other table", async () => {
      const chains = [regularChain("former", ["counter"])];
      await driver.install({ name, addressSets: [], dynamicSets: [], chains });
      await driver.install(table);
      expect(await driver.repair(table)).toEqual(NO_DRIFT);
      await driver.remove();
      expect(await runIn(netns, ["nft", "list", "tables"])).toBe("table inet other\n");
    });
  });
});
