/** What peer changes cost a host, and that drift checks between them still find every difference. */
import { DRIFT_MS, NftablesBackend } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import {
  type DriftReport,
  GUEST_TABLE,
  NO_DRIFT,
  planUpdate,
  TableDriver,
} from "@ringwall/nftables";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { NftLister } from "../../../packages/host/nftables/src/driver/nftables-lister.ts";
import { NftMonitor } from "../../../packages/host/nftables/src/driver/nftables-monitor.ts";
import { addressTable } from "../../support/kernel/batch-cases.ts";
import { ChildRecorder } from "../../support/kernel/child-recorder.ts";
import { GuestLab, tableOf } from "../../support/kernel/guest-lab.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const CHECKS_IN_FIVE_MINUTES = 300_000 / DRIFT_MS;

/** A backend that watches its table. */
interface Subject {
  /** Installs a policy that allows one peer of each family. */
  allow(peer: number, port?: number): Promise<unknown>;
  check(): Promise<DriftReport>;
}

const policyOf = (peer: number, port = 80) =>
  enforced([{ to: `tcp ${port}`, from: [`10.8.0.${peer}/32`, `fd08::${peer}/128`] }]);

/** Runs a check that must find no drift, and returns how many listings of `table` it compared. */
async function listingsOf(table: string, check: Subject["check"]): Promise<number> {
  using dumps = vi.spyOn(NftLister.prototype, "dumpStructure");
  expect(await check()).toEqual(NO_DRIFT);
  return dumps.mock.settledResults.filter(({ value }) => `inet ${value?.name}` === table).length;
}

const becomeIdle = (table: string, check: Subject["check"]) =>
  eventually("a check skips the listing", async () => (await listingsOf(table, check)) === 0);

kernelSuite("peer changes", () => {
  let lab: GuestLab;
  let nft: readonly string[];
  let children: ChildRecorder;

  beforeAll(async () => {
    lab = await GuestLab.open("pc");
    await lab.sh("node", "ip link delete cni0");
    nft = inNetns(lab.netns("node"), ["nft"]);
    children = new ChildRecorder();
  });

  afterAll(async () => {
    children?.[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  function openHost(): Subject {
    const backend = new NftablesBackend({ directory: lab.directory, compile: {}, nft });
    onTestFinished(() => backend.remove());
    backend.watch(() => undefined);
    let policy = policyOf(1);
    return {
      async allow(peer, port) {
        const previous = policy;
        policy = policyOf(peer, port);
        await backend.check(policy);
        await backend.install(policy, previous);
      },
      check: () => backend.repairDrift(policy),
    };
  }

  function openGuests(): Subject {
    const backend = lab.backend();
    onTestFinished(() => backend.remove());
    backend.watch(() => undefined);
    return {
      allow: (peer, port) => backend.install(tableOf({ routed1: policyOf(peer, port) })),
      check: () => backend.repairDrift(),
    };
  }

  describe.each([
    ["inet ringwall", openHost],
    [GUEST_TABLE, openGuests],
  ])("in %s", (table, open) => {
    async function start(): Promise<Subject> {
      const subject = open();
      await subject.allow(1);
      await becomeIdle(table, subject.check);
      return subject;
    }

    it("send nft nothing, and cause one listing in five minutes", async () => {
      const { allow, check } = await start();
      await allow(1, 81);
      expect(await listingsOf(table, check), "after a change of rules").toBe(1);
      const listings: number[] = [];
      while (listings.length < 2 * CHECKS_IN_FIVE_MINUTES) {
        for (const peer of [100, listings.length + 2])
          expect(await children.usesNft(() => allow(peer, 81))).toBe(false);
        listings.push(await listingsOf(table, check));
      }
      const fiveMinutes = [...Array(CHECKS_IN_FIVE_MINUTES - 1).fill(0), 1];
      expect(listings).toEqual([...fiveMinutes, ...fiveMinutes]);
    });

    it("do not hide another process's edit from the next check", async () => {
      const { allow, check } = await start();
      await allow(2);
      await lab.nft("node", `add chain ${table} foreign`);
      await allow(3);
      expect((await check()).detail).toBe("chains or rules differ");
    });
  });

  const version = (peer: number) => addressTable("inet peers", [`10.8.0.${peer}`]);

  async function startDriver(): Promise<TableDriver> {
    const table = version(1);
    const driver = new TableDriver({ table: table.name, nft });
    onTestFinished(() => driver.remove());
    await driver.install(table);
    driver.watch(() => undefined);
    await becomeIdle(table.name, () => driver.repair(table));
    return driver;
  }

  it.each([
    ["adds another address", 3],
    ["does nothing", 1],
  ])("are repaired within five minutes if the plan %s", async (_, peer) => {
    const driver = await startDriver();
    const next = version(2);
    await driver.install(next, planUpdate(version(1), version(peer)));
    let repaired = 0;
    for (let check = 0; check < CHECKS_IN_FIVE_MINUTES; check += 1)
      repaired += (await driver.repair(next)).repaired;
    expect(repaired).toBe(1);
  });

  it("do not hide an edit from before the monitor restarted", async () => {
    using revision = vi.spyOn(NftMonitor.prototype, "revision");
    const driver = await startDriver();
    const monitor = revision.mock.contexts.at(-1) as NftMonitor;
    monitor.pause();
    await lab.nft("node", "add element inet peers hosts6 { fd08::1 }");
    monitor.resume();
    await eventually("the monitor listens", () => monitor.revision(), Boolean);
    const next = version(2);
    await driver.install(next, planUpdate(version(1), next));
    expect((await driver.repair(next)).detail).toContain("set hosts6 differs");
  });
});
