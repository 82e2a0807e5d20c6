/** Updates do not wait for a drift check, and the check still finds exactly what others have changed. */
import { NftablesBackend } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import { type DriftFindings, type DriftReport, GUEST_TABLE, NO_DRIFT } from "@ringwall/nftables";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { NftLister } from "../../../packages/host/nftables/src/driver/nftables-lister.ts";
import { GuestLab, tableOf } from "../../support/kernel/guest-lab.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const STEADY_RULES = Array.from({ length: 40 }, (_, at) => ({
  to: `tcp ${2000 + at}`,
  from: [`10.7.0.${at}/32`],
}));

const policyOf = (peer: number, port: number) =>
  enforced([{ to: `tcp ${port}`, from: [`10.8.0.${peer}/32`] }, ...STEADY_RULES]);

/** A backend that watches its table. */
interface Subject {
  install(policy: ReturnType<typeof policyOf>): Promise<unknown>;
  findDrift(): Promise<DriftFindings>;
  repair(findings: DriftFindings): Promise<DriftReport>;
}

kernelSuite("drift checks during updates", () => {
  let lab: GuestLab;

  beforeAll(async () => {
    lab = await GuestLab.open("cu");
    await lab.sh("node", "ip link delete cni0");
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  function openHost(): Subject {
    const nft = inNetns(lab.netns("node"), ["nft"]);
    const backend = new NftablesBackend({ directory: lab.directory, compile: {}, nft });
    onTestFinished(() => backend.remove());
    backend.watch(() => undefined);
    let policy = policyOf(1, 80);
    return {
      async install(next) {
        await backend.install(next, policy);
        policy = next;
      },
      findDrift: () => backend.findDrift(),
      repair: (findings) => backend.repairDrift(policy, findings),
    };
  }

  function openGuests(): Subject {
    const backend = lab.backend();
    onTestFinished(() => backend.remove());
    backend.watch(() => undefined);
    return {
      install: (policy) => backend.install(tableOf({ routed1: policy })),
      findDrift: () => backend.findDrift(),
      repair: (findings) => backend.repairDrift(findings),
    };
  }

  describe.each([
    ["inet ringwall", openHost],
    [GUEST_TABLE, openGuests],
  ])("in %s", (table, open) => {
    describe.each(["peer", "rule"])("with %s changes", (kind) => {
      let subject: Subject;
      let updates = 0;

      function update(): Promise<unknown> {
        updates += 1;
        const port = kind === "rule" ? 100 + (updates % 1000) : 80;
        return subject.install(policyOf(updates % 250, port));
      }

      async function start(): Promise<void> {
        subject = open();
        await update();
        await subject.repair(await subject.findDrift());
      }

      /** Makes the next check list the table, without changing it. */
      const touch = () => lab.nft("node", `add chain ${table} other; delete chain ${table} other`);

      async function checkDuringUpdates(): Promise<DriftReport> {
        let isPending = true;
        const findings = subject.findDrift().finally(() => {
          isPending = false;
        });
        while (isPending) await update();
        return subject.repair(await findings);
      }

      async function nameOfSetWith(address: string): Promise<string | undefined> {
        const sets = (await lab.nft("node", `list table ${table}`)).split("\tset ");
        return sets.find((set) => set.includes(`{ ${address} }`))?.split(" ")[0];
      }

      it.each(["dumpStructure", "dumpSets"] as const)(
        "an update ends while the check is held before %s, and is no drift",
        async (method) => {
          await start();
          await touch();
          const [held, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
          const dump = NftLister.prototype[method];
          using spy = vi.spyOn(NftLister.prototype, method);
          spy.mockImplementationOnce(async function (this: NftLister, ...args: unknown[]) {
            held.resolve();
            await released.promise;
            return Reflect.apply(dump, this, args);
          });
          const findings = subject.findDrift();
          await held.promise;
          await update();
          released.resolve();
          expect(await subject.repair(await findings)).toEqual(NO_DRIFT);
        },
      );

      it("checks end and repair nothing while updates never pause", async () => {
        await start();
        for (let check = 0; check < 10; check += 1) {
          // A rule change makes the check list the table anyway, and take its reference from that.
          await (kind === "rule" ? update() : touch());
          expect(await checkDuringUpdates()).toEqual(NO_DRIFT);
        }
      });

      it("the first check repairs a foreign element or chain while updates never pause", async () => {
        await start();
        const set = await nameOfSetWith("10.7.0.39");
        await lab.nft("node", `add element ${table} ${set} { 192.0.2.1 }`);
        expect((await checkDuringUpdates()).repaired).toBeGreaterThan(0);
        expect(await lab.nft("node", `list table ${table}`)).not.toContain("192.0.2.1");
        await lab.nft(
          "node",
          `add chain ${table} by_abcdef_1 { type filter hook input priority 0; }`,
        );
        expect((await checkDuringUpdates()).detail).toBe("chains or rules differ");
        expect(await checkDuringUpdates()).toEqual(NO_DRIFT);
      });

      if (kind === "rule") return;
      it("the first check repairs a foreign element in the set that keeps changing", async () => {
        await start();
        const set = await nameOfSetWith(`10.8.0.${updates % 250}`);
        await lab.nft("node", `add element ${table} ${set} { 192.0.2.1 }`);
        expect((await checkDuringUpdates()).detail).toBe(
          `set ${set} differs: 2 members instead of 1`,
        );
      });
    });
  });
});
