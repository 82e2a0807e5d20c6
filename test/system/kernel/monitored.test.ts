import { execFileSync } from "node:child_process";
import { mkdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { Netlab } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, vi } from "vitest";
import { NftLister } from "../../../packages/host/nftables/src/driver/nftables-lister.ts";
import { type Call, expectOpen, expectSilent } from "../../support/kernel/calls.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { quarantined } from "../../support/kernel/quarantine-policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const NO_DRIFT = { repaired: 0, detail: "" };
const CROWD = Array.from({ length: 4000 }, (_, i) => `10.7.${i >> 8}.${i & 255}/32`);
const MOST = CROWD.slice(0, 2500);

/**
 * Runs nft in its own PID namespace. As in a container, the kernel then reports a different PID
 * than the agent knows.
 */
const APART = ["unshare", "--pid", "--fork", "--kill-child"];

kernelSuite("drift detection with the nftables monitor", () => monitored([]));
kernelSuite("drift detection with the nftables monitor in a container", () => monitored(APART));

function monitored(launcher: readonly string[]): void {
  let lab: Netlab;
  let server: Machine;
  let stranger: Machine;
  let unwatch: () => void;
  let told: number;
  let port = 1000;
  let policy = enforced([]);

  beforeAll(async () => {
    lab = await Netlab.open("m");
    server = await Machine.add(lab, "server", {
      addresses: ["10.1.0.1/16"],
      ports: [{ protocol: "tcp", port: 80 }],
      launcher,
    });
    stranger = await Machine.add(lab, "stranger", { addresses: ["10.1.0.2/16"] });
  });

  afterAll(async () => {
    for (const machine of [server, stranger]) await machine?.[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  function allow(from: readonly string[]): Promise<string> {
    policy = enforced([{ to: `tcp ${port}`, from }]);
    return server.enforce(policy);
  }

  /** Changes a rule and returns whether the backend listed the table because of it. */
  async function isChangeListed(): Promise<boolean> {
    await server.backend.repairDrift(policy);
    using listStructure = vi.spyOn(NftLister.prototype, "listStructure");
    port += 1;
    expect(await allow(MOST)).toBe("changed rules");
    // A peer update waits for any listing in progress.
    await allow(CROWD.slice(0, MOST.length + 1));
    await allow(MOST);
    return listStructure.mock.calls.length > 0;
  }

  /**
   * Opens the host by replacing the deny rule with an accept rule that has the same handle and
   * comment.
   */
  async function tamper(): Promise<void> {
    await tamperUnseen();
    await expectOpen(call());
  }

  /** Blocks this process during the change, so the monitor has not read its events when this resolves. */
  async function tamperUnseen(): Promise<void> {
    const chain = await server.nft("-a", "list", "chain", "inet", "ringwall", "input");
    const handle = /comment "denied" # handle (\d+)/.exec(chain)?.[1];
    const rule = `replace rule inet ringwall input handle ${handle} counter accept comment "denied"`;
    execFileSync("ip", ["netns", "exec", server.host.netns, "nft", rule]);
  }

  const call = (): Call => ({
    from: stranger,
    protocol: "tcp",
    address: server.address(),
    port: 80,
  });

  async function expectRepair(): Promise<void> {
    expect((await server.backend.repairDrift(policy)).repaired).toBe(1);
    await server.forgetFlows();
    await expectSilent(call());
    expect(await server.backend.repairDrift(policy)).toEqual(NO_DRIFT);
  }

  function watch(): void {
    told = 0;
    unwatch = server.backend.watch(() => {
      told += 1;
    });
  }

  beforeEach(async () => {
    await allow(MOST);
    watch();
    await eventually("a rule changes without a listing", async () => !(await isChangeListed()));
  });

  afterEach(() => unwatch());

  it("finds no drift in the agent's own changes", {
    tags: launcher !== APART ? "core" : [],
  }, async () => {
    expect(await server.backend.repairDrift(policy)).toEqual(NO_DRIFT);
    expect(await server.backend.repairDrift(policy)).toEqual(NO_DRIFT);
  });

  it("raises no notification for the agent's own changes", async () => {
    told = 0;
    for (let each = 0; each < 3; each += 1) {
      port += 1;
      await allow(MOST);
    }
    // The drift check confirms that the monitor has reported all three changes.
    expect(await server.backend.repairDrift(policy)).toEqual(NO_DRIFT);
    expect(told).toBe(0);
  });

  it("treats a replay of the agent's script by another process as drift", async () => {
    port += 1;
    await allow(MOST);
    expect(await server.backend.repairDrift(policy)).toEqual(NO_DRIFT);
    const script = await readFile(join(server.directory, "load.nft"), "utf8");
    expect(script).not.toContain(" by_");
    told = 0;
    await server.nft(script.slice(script.indexOf("table inet ringwall {")));
    await eventually("the monitor tells", () => told > 0);
    expect((await server.backend.repairDrift(policy)).repaired).toBe(1);
  });

  it.each(["at once", "later"])(
    "repairs a change made while no monitor ran (table read %s)",
    async (when) => {
      await server.backend.repairDrift(policy);
      unwatch();
      await tamper();
      if (when === "later") {
        watch();
        // Tracking of external changes starts with the first event that the monitor reports.
        await eventually("the monitor listens", async () => {
          await server.nft("add chain inet ringwall other; delete chain inet ringwall other");
          return told > 0;
        });
        await allow(CROWD.slice(0, MOST.length + 1));
        await allow(MOST);
      }
      port += 1;
      expect(await allow(MOST)).toBe("changed rules");
      await expectRepair();
    },
  );

  it("finds no drift when the script cannot be written to disk", async () => {
    const file = join(server.directory, "load.nft");
    await rm(file);
    await mkdir(file);
    told = 0;
    try {
      for (let each = 0; each < 2; each += 1) {
        port += 1;
        expect(await allow(MOST)).toBe("changed rules");
        expect(await server.backend.repairDrift(policy)).toEqual(NO_DRIFT);
      }
    } finally {
      await rm(file, { recursive: true });
    }
    expect(told).toBe(0);
  });

  it("finds no drift after a large update that ran without the monitor", async () => {
    expect(await allow(CROWD)).toBe("changed peers");
    expect(await server.backend.repairDrift(policy)).toEqual(NO_DRIFT);
  });

  it("repairs a change made before the agent read its rules back", async () => {
    await tamper();
    await eventually("the monitor tells", () => told > 0);
    await expectRepair();
  });

  it.each(["unread", "read"])(
    "repairs a change made just before the agent's own (frame %s)",
    async (was) => {
      if (was === "read") await server.backend.repairDrift(policy);
      await tamper();
      await eventually("the monitor tells", () => told > 0);
      port += 1;
      expect(await allow(MOST)).toBe("changed rules");
      await expectRepair();
    },
  );

  it("finds no drift when another process undoes its own change", async () => {
    await server.backend.repairDrift(policy);
    await server.nft("add chain inet ringwall other; delete chain inet ringwall other");
    await eventually("the monitor tells", () => told > 0);
    expect(await server.backend.repairDrift(policy)).toEqual(NO_DRIFT);
  });

  it("repairs a change whose events are still unread, also the tenth time", {
    tags: launcher !== APART ? "core" : [],
  }, async () => {
    await allow(CROWD.slice(0, 1));
    for (let round = 0; round < 10; round += 1) {
      await tamperUnseen();
      expect((await server.backend.repairDrift(policy)).repaired).toBe(1);
    }
    await expectSilent(call());
  });

  it("reports a change of a quarantined host's bridge table", async () => {
    const isolated = quarantined(policy, "node", "far");
    await server.enforce(isolated);
    await eventually("a notification", async () => {
      await server.backend.repairDrift(isolated);
      const before = told;
      await server.nft("delete table bridge ringwall_quarantine");
      return eventually("it", () => told > before, Boolean, 1000).catch(() => false);
    });
  });

  it("does not trust a lagging monitor that a large update stops", async () => {
    await tamperUnseen();
    expect(await allow(CROWD)).toBe("changed peers");
    await expectRepair();
  });
}
