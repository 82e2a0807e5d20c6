import { rm } from "node:fs/promises";
import { eventually } from "@ringwall/testkit";
import { AgentState, StatusReason, type WorkloadStatus } from "@ringwall/wire";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { GuardedEstate, type Probe } from "../../resilience/faults/guarded-estate.ts";
import type { GuardedHost } from "../../resilience/faults/guarded-host.ts";
import { kernelSuite } from "./kernel-suite.ts";

const DEADLINE_MS = 90_000;
/** Allowed before the change, denied after it. */
const CLOSING: Probe = { state: "tightening", from: "stranger", port: 81 };

kernelSuite("a host that gets a tighter policy during a fault", () => {
  let estate: GuardedEstate;
  let host: GuardedHost;

  beforeAll(async () => {
    estate = await GuardedEstate.open(["tightening"]);
    const found = estate.hosts.get("tightening");
    if (found === undefined) throw new Error("the estate lacks its host");
    host = found;
  }, DEADLINE_MS * 3);

  beforeEach(async () => {
    await estate.declare("before");
    await estate.settled("before");
  }, DEADLINE_MS * 2);

  afterEach(async () => {
    await host.faultyNft.fix();
    host.disk.protect(false);
    await host.disk.empty();
  });

  afterAll(async () => {
    await estate?.[Symbol.asyncDispose]();
  });

  const isOpen = async () => (await estate.passes([CLOSING]))[0];
  const status = (what: string, holds: (status: WorkloadStatus) => boolean) =>
    eventually(
      what,
      async () =>
        (await estate.plane.operator.statuses(30_000)).find(
          ({ workload }) => workload === "tightening",
        ),
      (found) => found !== undefined && holds(found),
      DEADLINE_MS,
    );
  const degraded = (words: string) =>
    status(
      "it is DEGRADED with the host's words",
      ({ state, detail }) => state === AgentState.DEGRADED && detail.includes(words),
    );
  const synced = () => status("it is SYNCED", ({ state }) => state === AgentState.SYNCED);

  for (const [what, words] of [
    ["has no memory", "netlink: Error: Could not process rule: Cannot allocate memory"],
    ["has no buffers", "Error: Could not process rule: No buffer space available"],
    ["refuses everything", "Error: Could not process rule: Invalid argument"],
    ["is not there", undefined],
  ] as const) {
    it(`applies it once nft recovers, if nft ${what} for a while`, {
      tags: what === "has no memory" ? "core" : [],
    }, async () => {
      await (words === undefined ? host.faultyNft.vanish() : host.faultyNft.fail(words));
      await estate.declare("after");
      const failing = await degraded(words ?? "was not found on this host");
      expect(failing?.parkedDigests).toEqual([]);
      expect(await isOpen()).toBe(true);
      await host.faultyNft.fix();
      await estate.settled("after");
      expect((await synced())?.parkedDigests).toEqual([]);
    });
  }

  for (const [what, fail] of [
    ["is full", (disk: GuardedHost["disk"]) => disk.fill()],
    ["is read-only", async (disk: GuardedHost["disk"]) => disk.protect(true)],
  ] as const) {
    it(`applies it although its disk ${what}, reports that, and stores it later`, {
      tags: what === "is full" ? "core" : [],
    }, async () => {
      await fail(host.disk);
      await estate.declare("after");
      await estate.settled("after");
      await degraded("in force, but not stored");
      host.disk.protect(false);
      await host.disk.empty();
      await synced();
      expect(await host.reboot()).toBe(true);
      expect(await isOpen()).toBe(false);
      host.startAgent();
    });
  }

  it("is DEGRADED while it cannot restore rules that another program has deleted", {
    tags: "core",
  }, async () => {
    await estate.declare("after");
    await estate.settled("after");
    await host.faultyNft.fail("Error: Could not process rule: Invalid argument");
    await host.nft("delete table inet ringwall");
    await degraded("Invalid argument");
    // The flush guard holds meanwhile.
    expect(await isOpen()).toBe(false);
    await host.faultyNft.fix();
    await synced();
    expect(await isOpen()).toBe(false);
  });

  it("keeps its current policy when nft refuses the ruleset, and retries after a restart", async () => {
    await estate.declare("after");
    await estate.settled("after");
    await host.faultyNft.refuse("10.1.0.2");
    await estate.declare("before");
    const parked = await status("it is parked", ({ reason }) => reason === StatusReason.PARKED);
    expect(parked?.cause).toContain("Error: refused");
    expect(parked?.parkedDigests).toHaveLength(1);
    expect(await isOpen()).toBe(false);
    await host.faultyNft.fix();
    await host.stopAgent("crash");
    host.startAgent();
    await estate.settled("before");
    expect((await synced())?.parkedDigests).toEqual([]);
  });

  it("applies and stores it although its state directory was deleted", async () => {
    await rm(host.stateDir, { recursive: true });
    await estate.declare("after");
    await estate.settled("after");
    await synced();
    expect(await host.reboot()).toBe(true);
    expect(await isOpen()).toBe(false);
    host.startAgent();
  });
});
