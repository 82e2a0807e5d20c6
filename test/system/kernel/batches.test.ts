/** Writing set elements and rules over netlink, and what is left to nft. */
import { inNetns, Netlab } from "@ringwall/devenv";
import {
  NO_DRIFT,
  planUpdate,
  regularChain,
  runNft,
  type Table,
  TableDriver,
} from "@ringwall/nftables";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { addressTable, BATCH_CASES } from "../../support/kernel/batch-cases.ts";
import { manyAddresses } from "../../support/kernel/busy-tables.ts";
import { ChildRecorder } from "../../support/kernel/child-recorder.ts";
import { LAYOUTS } from "../../support/kernel/table-layouts.ts";
import { kernelSuite } from "./kernel-suite.ts";

const RUNS = 15;
const TABLE = "inet peers";

kernelSuite("netlink batches", () => {
  let lab: Netlab;
  let netns: string;
  let children: ChildRecorder;
  const command = () => inNetns(netns, ["nft"]);

  beforeAll(async () => {
    lab = await Netlab.open("nb");
    ({ netns } = await lab.addHost("host", []));
    children = new ChildRecorder();
  });

  afterAll(async () => {
    children?.[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  async function start(table = addressTable(TABLE, [])): Promise<TableDriver> {
    const driver = new TableDriver({ table: table.name, nft: command() });
    onTestFinished(() => driver.remove());
    await driver.install(table);
    await driver.repair(table);
    return driver;
  }

  /** Updates the elements, checks the result, and returns who wrote them. */
  async function update(driver: TableDriver, next: Table): Promise<"nft" | "netlink"> {
    const plan = driver.installed && planUpdate(driver.installed, next);
    const usesNft = await children.usesNft(async () =>
      expect(await driver.load(next, plan)).toMatchObject({ ok: true, scope: "elements" }),
    );
    expect(await driver.repair(next)).toEqual(NO_DRIFT);
    return usesNft ? "nft" : "netlink";
  }

  it.each(Object.entries(BATCH_CASES))("%s", (_, run) => run(command(), RUNS));

  it.each(LAYOUTS.filter(({ name }) => ["a host with ordered rules", "guests"].includes(name)))(
    "only a change of prefixes needs nft in the table of $name",
    async ({ build }) => {
      const version = (n: number, ...more: string[]) =>
        build([`10.0.0.${n}/32`, `fd00::${n}/128`, "10.1.0.0/16", ...more]);
      const driver = await start(version(1));
      expect(await update(driver, version(3))).toBe("netlink");
      expect(await update(driver, version(3, "10.3.0.0/16"))).toBe("nft");
    },
  );

  it("a change of any size is one transaction", async () => {
    const driver = await start();
    const ipv6 = Array.from({ length: 5000 }, (_, at) => `fd00::1:${at.toString(16)}`);
    expect(await update(driver, addressTable(TABLE, [...manyAddresses(60_000), ...ipv6]))).toBe(
      "netlink",
    );
    expect(await update(driver, addressTable(TABLE, []))).toBe("netlink");
  });

  it("names the refused command, and no part of the batch takes effect", {
    tags: "core",
  }, async () => {
    const driver = await start();
    const next = addressTable(TABLE, ["::9"]);
    const answer = await driver.load(next, planUpdate(addressTable(TABLE, ["10.0.0.9"]), next));
    expect(answer).toMatchObject({
      ok: false,
      errorText: expect.stringMatching(/no such file.*\ndelete element .* 10.0.0.9/),
    });
    expect(await update(driver, addressTable(TABLE, ["::1"]))).toBe("netlink");
  });

  it("undoes the first batch of an update if the rest and a full load are refused", {
    tags: "core",
  }, async () => {
    const before = addressTable(TABLE, ["10.0.0.1"]);
    const driver = await start(before);
    const next = { ...addressTable(TABLE, ["::1"]), chains: [regularChain("c", ["jump nowhere"])] };
    const [opening] = planUpdate(before, addressTable(TABLE, ["10.0.0.1", "::1"])).transactions;
    const plan = planUpdate(before, next);
    const answer = await driver.install(next, {
      ...plan,
      transactions: [opening, ...plan.transactions],
    });
    expect(answer).toMatchObject({ ok: false });
    expect(await driver.lister.listElements("hosts6")).toEqual([]);
    expect(await driver.repair(before)).toEqual(NO_DRIFT);
  });

  it("refuses a batch for a table that is gone, and loads the whole table instead", async () => {
    const driver = await start();
    const next = addressTable(TABLE, ["::1"]);
    await runNft(command(), ["flush ruleset"]);
    expect(await driver.install(next, planUpdate(driver.installed, next))).toMatchObject({
      ok: true,
      scope: "table",
    });
    expect(await driver.repair(next)).toEqual(NO_DRIFT);
  });
});
