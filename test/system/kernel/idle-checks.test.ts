/** What a drift check reads while nothing changes, and that it still finds every change. */
import type { NftablesGuestBackend } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import { EventSocket, RequestSocket, typeOf } from "@ringwall/netlink";
import { GUEST_TABLE, NO_DRIFT, regularChain, TableDriver } from "@ringwall/nftables";
import { eventually } from "@ringwall/testkit";
import * as fc from "fast-check";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { PORT_TABLE } from "../../../packages/host/guest-tables/src/ports/port-table.ts";
import { NftLister } from "../../../packages/host/nftables/src/driver/nftables-lister.ts";
import { GuestLab, guestBody } from "../../support/kernel/guest-lab.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { SEED } from "../../support/seed.ts";
import { kernelSuite } from "./kernel-suite.ts";

/** NFNL_SUBSYS_NFTABLES, the high byte of the type of a message. */
const NFTABLES = 10;
const HARMLESS = [
  "add table inet other; delete table inet other",
  `add chain ${GUEST_TABLE} other; delete chain ${GUEST_TABLE} other`,
];
const OPENING = `insert rule ${GUEST_TABLE} inbound accept`;
const HARMFUL = [
  OPENING,
  `add element ${GUEST_TABLE} s0_hosts4 { 192.0.2.1 }`,
  `flush map ${GUEST_TABLE} inbound4`,
  `add chain ${GUEST_TABLE} sources { policy drop; }`,
  `add table ${GUEST_TABLE} { flags dormant; }`,
  `flush set ${PORT_TABLE} bound4`,
  "flush ruleset",
];

kernelSuite("drift checks on an idle host", () => {
  let lab: GuestLab;

  beforeAll(async () => {
    lab = await GuestLab.open("ic");
    await lab.sh("node", "ip link delete cni0", "ip route add 10.9.0.0/24 dev routed1");
  });

  afterAll(async () => {
    await lab?.[Symbol.asyncDispose]();
  });

  /** Starts a watching backend with routed guests, each of which has a policy of its own. */
  async function start(guests: number): Promise<NftablesGuestBackend> {
    const backend = lab.backend();
    onTestFinished(() => backend.close());
    backend.watch(() => undefined);
    const bindings = Array.from({ length: guests }, (_, at) => {
      const rules = guestBody(enforced([{ to: `tcp ${1000 + at}`, from: [`10.8.0.${at}/32`] }]));
      return [`10.9.0.${at + 1}`, { workload: `guest-${at}`, rules }] as const;
    });
    await backend.install({
      bindings: new Map(bindings),
      bodies: [],
      networks: [],
      closesUnbound: false,
    });
    await becomeIdle(() => backend.repairDrift());
    return backend;
  }

  async function becomeIdle(check: () => Promise<unknown>): Promise<void> {
    await eventually("a check lists no table", async () => {
      using dumps = vi.spyOn(NftLister.prototype, "dumpStructure");
      await check();
      return dumps.mock.calls.length === 0;
    });
  }

  it("makes the same dumps for 5 and 50 guests, and none of a table, also while other tables change", async () => {
    const dumpsOf = async (guests: number) => {
      const backend = await start(guests);
      await lab.nft("node", "table inet busy { chain input { counter; }; }");
      using dump = vi.spyOn(RequestSocket.prototype, "dump");
      using structure = vi.spyOn(NftLister.prototype, "dumpStructure");
      expect(await backend.repairDrift()).toEqual(NO_DRIFT);
      backend.close();
      expect(structure).not.toHaveBeenCalled();
      // Links and routes are dumped again whenever the kernel reports a late carrier or address.
      return dump.mock.calls
        .map(([request]) => typeOf(request))
        .filter((type) => type >> 8 === NFTABLES);
    };
    expect(await dumpsOf(50)).toEqual(await dumpsOf(5));
  });

  it("repairs each harmful edit at the very next check, in any order", {
    tags: "core",
  }, async () => {
    const backend = await start(2);
    const edits = [...HARMLESS, ...HARMFUL];
    const orders = fc.shuffledSubarray(edits, { minLength: edits.length });
    for (const edit of (await fc.sample(orders, { seed: SEED, numRuns: 1 })).flat()) {
      await lab.nft("node", edit);
      const { repaired } = await backend.repairDrift();
      expect(repaired > 0, `seed ${SEED}: ${edit}`).toBe(HARMFUL.includes(edit));
      await becomeIdle(() => backend.repairDrift());
    }
  });

  it("repairs an edit while the monitor cannot catch up with its events", async () => {
    const backend = await start(2);
    using _ = vi.spyOn(EventSocket.prototype, "catchUp").mockResolvedValue(false);
    await lab.nft("node", OPENING);
    expect((await backend.repairDrift()).detail).toBe("chains or rules differ");
  });

  it("still lists an untouched table once in 121 checks", async () => {
    const chains = [regularChain("empty", [])];
    const table = { name: "inet quiet", chains, addressSets: [], dynamicSets: [] };
    const driver = new TableDriver({ table: table.name, nft: inNetns(lab.netns("node"), ["nft"]) });
    onTestFinished(driver.watch(() => undefined));
    await driver.install(table);
    await becomeIdle(() => driver.repair(table));
    using dumps = vi.spyOn(driver.lister, "dumpStructure");
    for (let check = 0; check < 121; check += 1) await driver.repair(table);
    expect(dumps).toHaveBeenCalledOnce();
  });
});
