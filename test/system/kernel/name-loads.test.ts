/** Learned addresses across every kind of load. `node` and its guest `routed1` have the same policy. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { inNetns } from "@ringwall/devenv";
import { nameSetName } from "@ringwall/domain-names";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { DnsPeer } from "../../support/dns/dns-peer.ts";
import { ADDRESSES, GuestLab, peersOf } from "../../support/kernel/guest-lab.ts";
import { EVERYBODY, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { quarantined } from "../../support/kernel/quarantine-policies.ts";
import { kernelSuite } from "./kernel-suite.ts";
import type { Step, StepResult } from "./name-loads/backends-main.ts";

const PORT = 443;
const PATTERN = "*.example.test";
const SET = nameSetName(PATTERN, "ip");
const [RESOLVER] = ADDRESSES.far;
const KNOWN = ["198.18.255.1", "fd18::1"] as const;
const UNKNOWN = "198.18.255.2";
const SILENCE_MS = 100;
const MAX_ROUNDS = 200;

const allowing = (...domains: string[]) =>
  withOrdered(enforced([]), [
    ["out", "ordinary", "allow", "udp/53", peersOf("far")],
    ["out", "ordinary", "allow", "any", [], { domains }],
    ["out", "baseline", "deny", "any", EVERYBODY],
  ]);
const POLICY = allowing(PATTERN, "*.other.test");

kernelSuite("name sets in loads", () => {
  let lab: GuestLab;
  let backends: ChildProcess;
  let far: DnsPeer;
  let clients: DnsPeer[] = [];
  let count = 0;

  async function perform(step: Step, policy = POLICY): Promise<StepResult> {
    backends.send([step, policy]);
    return (await once(backends, "message"))[0];
  }

  /** Runs a script on both tables, in place of `TABLE`. */
  async function tamper(script: string): Promise<void> {
    for (const table of ["inet ringwall", "inet ringwall_guests"])
      await lab.nft("node", script.replaceAll("TABLE", table));
  }

  async function expectReach(
    open: readonly string[],
    closed: readonly string[] = [UNKNOWN],
  ): Promise<void> {
    for (const client of clients) {
      expect(await client.call("reach", open, PORT)).toEqual(open);
      expect(await client.call("reach", closed, PORT, SILENCE_MS)).toEqual([]);
    }
  }

  /** Looks up a new name, and expects the first packet to its new address to pass. */
  async function learn(client: DnsPeer): Promise<string> {
    count += 1;
    const [name, address] = [`n${count}.example.test`, `198.18.${count >> 8}.${count & 255}`];
    await far.call("serveEcho", [address], PORT);
    await far.call("setNames", { [name]: { addresses: [address] } });
    const outcome = await client.call("lookUp", { resolver: RESOLVER, name, port: PORT });
    expect(outcome).toEqual({ answers: 1, addresses: [address], reached: [address] });
    return address;
  }

  /** A table that is deleted and created again gets a new handle. */
  const tableHandles = () =>
    lab.sh("node", "nft -a -t list ruleset | grep -E '^table inet ringwall(_guests)? '");

  beforeAll(async () => {
    lab = await GuestLab.open(`nl${process.pid}`);
    for (const name of ["node", "far", "routed1"] as const)
      await lab.nft(name, "delete table inet observer");
    await lab.sh(
      "far",
      "ip route add local 198.18.0.0/16 dev lo",
      `ip addr add ${KNOWN[1]} dev lo nodad`,
    );
    await lab.sh(
      "node",
      ...ADDRESSES.far.map((via, at) => `ip -${at ? 6 : 4} route replace default via ${via}`),
    );
    far = new DnsPeer(lab.netns("far"));
    clients = [new DnsPeer(lab.netns("node")), new DnsPeer(lab.netns("routed1"))];
    const main = join(import.meta.dirname, "name-loads/backends-main.ts");
    // The priority keeps the learner in the DNS path on a busy machine.
    backends = spawn(
      "nice",
      ["-n", "-5", ...inNetns(lab.netns("node"), [process.execPath, main, lab.directory])],
      {
        stdio: ["ignore", "ignore", "inherit", "ipc"],
        serialization: "advanced",
      },
    );
    await far.call("serveDns", [RESOLVER]);
    await far.call("serveEcho", [...KNOWN, UNKNOWN], PORT);
    await far.call("setNames", { "known.example.test": { addresses: KNOWN } });
    await expectReach([...KNOWN, UNKNOWN], []);
    expect(await perform("restart")).toBe("loaded whole");
    await clients[0]?.call("lookUp", {
      resolver: RESOLVER,
      name: "known.example.test",
      types: ["A", "AAAA"],
    });
  });

  beforeEach(async () => {
    // A new socket could get the port of a flow that is still tracked.
    await lab.sh("node", "conntrack -F");
    expect(await perform("restart")).toBe("loaded whole");
    expect(await perform("repair")).toEqual([0, 0]);
  });

  afterAll(async () => {
    backends?.kill("SIGKILL");
    for (const peer of [far, ...clients]) peer?.[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  const FULL_LOADS: Record<string, () => Promise<unknown>> = {
    "a restart": async () => expect(await perform("restart")).toBe("loaded whole"),
    "a drift repair": async () => {
      await tamper("add chain TABLE foreign");
      expect(await perform("repair")).toEqual([1, 1]);
    },
    "a failed update": async () => {
      // The update cannot delete a set that is still in use.
      await tamper(
        `table TABLE { chain foreign { ip daddr @${nameSetName("*.other.test", "ip")}; }; }`,
      );
      expect(await perform("update", allowing(PATTERN))).toBe("loaded whole");
    },
    "a run of the boot script": () => lab.sh("node", `nft -f ${lab.directory}/boot.nft`),
  };

  it.each(Object.entries(FULL_LOADS))("keeps the tables and learns during %s", async (_, load) => {
    const handles = await tableHandles();
    const learned: string[] = [...KNOWN];
    let isLoading = true;
    const keepLearning = async (client: DnsPeer) => {
      for (let round = 0; isLoading && round < MAX_ROUNDS; round += 1)
        learned.push(await learn(client));
    };
    await Promise.all([
      load().finally(() => {
        isLoading = false;
      }),
      ...clients.map(keepLearning),
    ]);
    await expectReach(learned);
    expect(await tableHandles()).toBe(handles);
  });

  describe.each(["restart", "restart without a learner"] as const)("after a %s", (step) => {
    it("keeps the addresses of a damaged table", async () => {
      expect(await perform(step)).toBe("loaded whole");
      for (const damage of [
        "add table TABLE { flags dormant; }",
        "add counter TABLE foreign",
        "flush table TABLE; delete chain TABLE learn_names; add chain TABLE learn_names { type filter hook input priority 7; }",
      ]) {
        expect(await perform("repair"), damage).toEqual([0, 0]);
        await tamper(damage);
        expect(await perform("repair"), damage).toEqual([1, 1]);
        await expectReach(KNOWN);
      }
      for (const client of clients) await learn(client);
    });
  });

  it("restores the addresses of a flushed set, a deleted set and a deleted table", async () => {
    for (const damage of [
      `flush set TABLE ${SET}`,
      `flush table TABLE; delete set TABLE ${SET}`,
      "delete table TABLE",
    ]) {
      await tamper(damage);
      await perform("repair");
      await expectReach(KNOWN);
    }
  });

  it("boots with empty sets", { tags: "core" }, async () => {
    await lab.sh("node", "nft delete table inet ringwall", `nft -f ${lab.directory}/boot.nft`);
    expect(await clients[0]?.call("reach", KNOWN, PORT, SILENCE_MS)).toEqual([]);
    expect(await perform("repair")).toEqual([0, 0]);
    await expectReach(KNOWN);
  });

  it("closes a removed pattern, also for open connections, and fills it when it returns", {
    tags: "core",
  }, async () => {
    const talk = (waitMs?: number) =>
      Promise.all(clients.map((client) => client.call("talk", KNOWN[0], PORT, waitMs)));
    expect(await talk()).toEqual([true, true]);
    expect(await perform("update", allowing("*.other.test"))).toBe("changed rules");
    expect(await lab.sh("node", "nft -t list ruleset")).not.toContain(SET);
    await expectReach([], KNOWN);
    expect(await talk(SILENCE_MS)).toEqual([false, false]);
    expect(await perform("update")).toBe("changed rules");
    await expectReach(KNOWN);
    expect(await perform("repair")).toEqual([0, 0]);
  });

  it("resumes a connection to a known address after a quarantine", async () => {
    const talk = (waitMs?: number) => clients[0]?.call("talk", KNOWN[1], PORT, waitMs);
    expect(await talk()).toBe(true);
    expect(await perform("update", quarantined(POLICY, "node"))).toBe("changed rules");
    await expectReach([], KNOWN);
    expect(await talk(SILENCE_MS)).toBe(false);
    expect(await perform("update")).toBe("changed rules");
    expect(await talk()).toBe(true);
  });

  it("loads and reloads 1,024 patterns", async () => {
    const most = allowing(PATTERN, ...Array.from({ length: 1023 }, (_, at) => `*.a${at}.test`));
    expect(await perform("update", most)).toBe("changed rules");
    expect(await perform("restart", most)).toBe("loaded whole");
    for (const client of clients) await learn(client);
    await expectReach(KNOWN);
  });
});
