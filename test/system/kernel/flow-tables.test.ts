/** What flow tables guarantee beyond the table contract: they keep their flows, or admit a gap. */
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createFlowSource, createGuestFlowSource } from "@ringwall/agent";
import { inNetns, Netlab } from "@ringwall/devenv";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { Machine } from "../../support/kernel/machine.ts";
import { kernelSuite } from "./kernel-suite.ts";

const FLOW = "10.0.0.7 . 6 . 81";
const TABLES = [
  ["inbound", "inet ringwall_seen", "from_near4", "near4_ports", FLOW],
  ["outbound", "inet ringwall_seen_out", "flows4", "near4_ports", FLOW],
  ["guests", "inet ringwall_seen_guests", "inbound4", "inbound4_near", `10.30.0.2 . ${FLOW}`],
] as const;

/** Runs a command, but refuses any nft script that matches a pattern in the file `$0`. */
const FUSSY_NFT = `[ "$1" = nft ] || exec "$@"
  script=$(cat)
  if echo "$script" | grep -qsf "$0"; then echo "Error: not supported" >&2; exit 1; fi
  echo "$script" | "$@"`;

kernelSuite("the flow table", () => {
  let lab: Netlab;
  let host: Machine;
  let addresses: string[];
  const refusals = () => join(host.directory, "refusals");

  /** Opens a table as a newly started agent does. */
  async function open(kind: (typeof TABLES)[number][0], hasGuests = false) {
    const options = {
      ...{ workload: "host", stateDir: host.directory, alwaysAccept: [], hasGuests },
      nft: inNetns(host.host.netns, ["sh", "-c", FUSSY_NFT, refusals(), "nft"]),
      localAddresses: () => addresses,
    };
    const inbound = await createFlowSource(options);
    const source = { ...inbound, inbound, guests: await createGuestFlowSource(options) }[kind];
    if (source === undefined) throw new Error(`there is no ${kind} table`);
    return {
      read: () => source.kernel.read(() => Math.floor(Date.now() / 1000)),
      hasDrifted: () => source.kernel.hasDrifted?.(),
    };
  }

  beforeAll(async () => {
    lab = await Netlab.open("ft");
    host = await Machine.add(lab, "host", { addresses: [] });
  });

  beforeEach(async () => {
    addresses = ["198.18.1.1/24"];
    await rm(refusals(), { force: true });
    await host.nft("flush", "ruleset");
  });

  afterAll(async () => {
    await host?.[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  describe.each(TABLES)("for %s", (kind, name, chain, set, flow) => {
    async function replaceLostRule(statement: string): Promise<void> {
      const listing = await host.nft("-a", `list chain ${name} ${chain}`);
      const handle = /"lost" # handle (\d+)/.exec(listing)?.[1];
      await host.nft(`replace rule ${name} ${chain} handle ${handle} ${statement} comment "lost"`);
    }

    it("keeps its flows and its count of losses across a restart and new addresses", async () => {
      const { reading } = await (await open(kind)).read();
      await host.nft(`add element ${name} ${set} { ${flow} }`);
      await replaceLostRule("counter packets 7 bytes 0");
      const table = await open(kind);
      const kept = { reading: { table: reading.table, lost: 7 }, repaired: [] };
      for (const prefix of ["198.18.1.0/24", "198.18.0.0/16", "198.18.0.0/24", "198.19.0.0/24"]) {
        if (prefix.startsWith("198.19")) await writeFile(refusals(), "delete element");
        addresses = [prefix];
        expect(await table.read(), prefix).toMatchObject(kept);
        expect(await host.nft(`list set ${name} near4`)).toContain(prefix);
      }
      expect(await table.hasDrifted()).toBe(false);
      expect(await host.nft("-n", `list set ${name} ${set}`)).toContain(flow);
    });

    it("keeps its flows when it gets the rules for a host with guests", async () => {
      const { reading } = await (await open(kind)).read();
      await host.nft(`add element ${name} ${set} { ${flow} }`);
      const kept = { reading: { table: reading.table }, repaired: [] };
      for (const start of ["upgrade", "restart"]) {
        expect(await (await open(kind, true)).read(), start).toMatchObject(kept);
      }
      expect(await host.nft("-n", `list set ${name} ${set}`)).toContain(flow);
    });

    it("is recreated under a new name after any change that can hide flows", async () => {
      let table = await open(kind);
      let before = await table.read();
      const expectRepair = async () => {
        const after = await table.read();
        expect(after.reading.table).not.toBe(before.reading.table);
        expect(after.repaired).toHaveLength(1);
        before = after;
      };
      await replaceLostRule("accept");
      await expectRepair();
      await host.nft(`flush set ${name} near4`);
      await expectRepair();
      await host.nft(`add table ${name} { flags dormant; }`);
      expect(await table.hasDrifted()).toBe(true);
      await expectRepair();
      await replaceLostRule("accept");
      table = await open(kind);
      await expectRepair();
    });

    it("reports a refusal, and has its flows once nft accepts it again", async () => {
      const { reading } = await (await open(kind)).read();
      await writeFile(refusals(), "update @");
      const table = await open(kind);
      await expect(table.read()).rejects.toMatchObject({ code: "backend-unavailable" });
      await rm(refusals());
      expect((await table.read()).reading.table).toBe(reading.table);
    });
  });

  it("works on a kernel that cannot look up sockets", async () => {
    await writeFile(refusals(), "socket transparent");
    const { reading } = await (await open("inbound")).read();
    expect(reading).not.toHaveProperty("openUdp");
    expect((await (await open("inbound")).read()).reading.table).toBe(reading.table);
  });
});
