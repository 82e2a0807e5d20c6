/** Writing set elements over netlink, and what is left to nft. */
import { deferred } from "@ringwall/basics";
import { inNetns, Netlab } from "@ringwall/devenv";
import { NO_DRIFT, planUpdate, type Table, TableDriver } from "@ringwall/nftables";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import {
  encodeBatch,
  MAX_SCRIPT_CHARACTERS,
} from "../../../packages/host/nftables/src/netlink/batch.ts";
import { encodeNoop, HEADER_BYTES } from "../../../packages/host/nftables/src/netlink/messages.ts";
import { startRelay } from "../../../packages/host/nftables/src/netlink/relay.ts";
import { addressTable, BATCH_CASES } from "../../support/kernel/batch-cases.ts";
import { manyAddresses } from "../../support/kernel/busy-tables.ts";
import { ChildRecorder } from "../../support/kernel/child-recorder.ts";
import { LAYOUTS } from "../../support/kernel/table-layouts.ts";
import { kernelSuite } from "./kernel-suite.ts";

const RUNS = 15;
const TABLE = "inet peers";
const WITHOUT_PERL = ["sh", "-c", '[ "$1" = nft ] || exit 127; exec "$@"', "sh"];

kernelSuite("netlink batches", () => {
  let lab: Netlab;
  let netns: string;
  let children: ChildRecorder;
  const command = (...launcher: string[]) => inNetns(netns, [...launcher, "nft"]);

  beforeAll(async () => {
    lab = await Netlab.open("nb");
    ({ netns } = await lab.addHost("host", []));
    children = new ChildRecorder();
  });

  afterAll(async () => {
    children?.[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  async function start(table = addressTable(TABLE, []), nft = command()): Promise<TableDriver> {
    const driver = new TableDriver({ table: table.name, nft });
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

  it("a large change goes to nft", async () => {
    const driver = await start();
    expect(await update(driver, addressTable(TABLE, manyAddresses(400)))).toBe("netlink");
    expect(await update(driver, addressTable(TABLE, manyAddresses(2000)))).toBe("nft");
  });

  it("the kernel takes the largest possible batch", async () => {
    const driver = await start();
    const repeats = Math.floor((MAX_SCRIPT_CHARACTERS - 50) / "::, ".length);
    const script = `add element ${TABLE} hosts6 { ${"::, ".repeat(repeats)}::1 }\n`;
    expect(await children.usesNft(() => driver.run(script))).toBe(false);
    expect((await driver.lister.listElements("hosts6")).toSorted()).toEqual(["::", "::1"]);
  });

  it("nft explains a refused batch, and no part of it takes effect", { tags: "core" }, async () => {
    const driver = await start();
    const missing = `delete element ${TABLE} hosts4 { 10.0.0.9 }\n`;
    const answer = await driver.run(`${missing}${missing}add element ${TABLE} hosts6 { ::9 }\n`);
    expect(answer).toEqual({ ok: false, errorText: expect.stringContaining("10.0.0.9") });
    expect(await update(driver, addressTable(TABLE, ["::1"]))).toBe("netlink");
  });

  it.each([10, 20, 30, -20, -1])("the relay joins a batch that is split at byte %i", async (at) => {
    const table = addressTable(TABLE, []);
    const driver = await start(table);
    const batch = encodeBatch(`add element ${TABLE} hosts6 { ::1 }\n`, TABLE, table.addressSets);
    let answer = deferred<number>();
    const relay = startRelay(command(), "requests", (message) =>
      answer.resolve(message.readInt32LE(HEADER_BYTES)),
    );
    if (!batch || !relay) throw new Error("the batch cannot be sent");
    onTestFinished(() => void relay.child.kill());
    // The answer to the no-op shows that the relay has read the first part.
    for (const part of [Buffer.concat([encodeNoop(), batch.subarray(0, at)]), batch.subarray(at)]) {
      answer = deferred<number>();
      relay.child.stdin.write(part);
      expect(await answer.promise).toBe(0);
    }
    expect(await driver.lister.listElements("hosts6")).toEqual(["::1"]);
  });

  it("a relay for packets sends a batch apart from the messages that it reads with it", async () => {
    const table = addressTable(TABLE, []);
    const driver = await start(table);
    const batch = encodeBatch(`add element ${TABLE} hosts6 { ::1 }\n`, TABLE, table.addressSets);
    const none = Buffer.alloc(0);
    const answers: number[] = [];
    const relay = startRelay(command(), { onSilence: none, onExit: none }, (message) =>
      answers.push(message.readInt32LE(HEADER_BYTES)),
    );
    if (!batch || !relay) throw new Error("the batch cannot be sent");
    onTestFinished(() => void relay.child.stdin.end());
    relay.child.stdin.write(Buffer.concat([encodeNoop(), batch, encodeNoop()]));
    await eventually("all three are answered", () => answers.length >= 3);
    expect(answers).toEqual([0, 0, 0]);
    expect(await driver.lister.listElements("hosts6")).toEqual(["::1"]);
  });

  it.each([
    ["SIGKILL", "netlink"],
    ["SIGSTOP", "nft"],
  ])("after %s to the relay, %s makes the change", async (signal, writer) => {
    const driver = await start();
    for (const relay of children.relays("requests")) relay.kill(signal);
    const next = addressTable(TABLE, ["::1"]);
    const plan = planUpdate(addressTable(TABLE, []), next);
    expect(await children.usesNft(() => driver.load(next, plan))).toBe(writer === "nft");
    for (const relay of children.relays("requests")) relay.kill("SIGCONT");
    expect(await update(driver, addressTable(TABLE, ["::2"]))).toBe("netlink");
  });

  it("a host without Perl uses nft, and looks for Perl only once", { tags: "core" }, async () => {
    const driver = await start(undefined, command(...WITHOUT_PERL));
    const before = children.relays("requests").length;
    for (const address of ["10.0.0.1", "::1", "::2"])
      expect(await update(driver, addressTable(TABLE, [address]))).toBe("nft");
    expect(children.relays("requests")).toHaveLength(before + 1);
  });
});
