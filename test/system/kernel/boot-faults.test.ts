import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FileStore } from "@ringwall/agent";
import { Netlab } from "@ringwall/devenv";
import { bodyDigest } from "@ringwall/rendered";
import { eventually } from "@ringwall/testkit";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { GuardedHost } from "../../resilience/faults/guarded-host.ts";
import { MAIN } from "../../support/cli/command.ts";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const FAULT_MS = 3000;
const STATUS_MS = 60_000;
const SILENCE_MS = 700;

kernelSuite("a host that restarts without its control plane", () => {
  let directory: string;
  let lab: Netlab;
  let server: GuardedHost;
  let friend: Machine;
  let stranger: Machine;

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "ringwall-boot-"));
    lab = await Netlab.open("b");
    server = await GuardedHost.add(lab, "server", { address: "10.1.0.1", directory });
    friend = await Machine.add(lab, "friend", { addresses: ["10.1.0.2/16"] });
    stranger = await Machine.add(lab, "stranger", { addresses: ["10.1.0.3/16"] });
  });

  async function storePolicy(from: readonly string[]): Promise<void> {
    const policy = enforced([{ to: "tcp 80", from }]);
    const digest = bodyDigest(policy);
    const record = { workload: "server", epoch: 1n, digest, inputs: undefined, policy };
    await new FileStore("server", server.stateDir).save(record);
  }

  beforeEach(() => storePolicy([friend.cidr()]));

  afterEach(async () => {
    await server.faultyNft.fix();
    await server.stopAgent("crash");
    await server.nft("flush", "ruleset");
    await rm(server.stateDir, { recursive: true, force: true });
  });

  afterAll(async () => {
    for (const each of [server, friend, stranger]) await each?.[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
    await rm(directory, { recursive: true, force: true });
  });

  /** Calls as the friend and as the stranger. Pass `ANSWER_MS` if the stranger must get through. */
  const reach = (strangerWaitMs = SILENCE_MS) => {
    const target = { protocol: "tcp", address: server.address(), port: 80 } as const;
    return Promise.all([
      friend.peer.try(target, ANSWER_MS),
      stranger.peer.try(target, strangerWaitMs),
    ]);
  };
  const closed = () =>
    eventually("the host lets its friend in and nobody else", reach, isClosed, STATUS_MS);

  for (const [what, words] of [
    ["has no memory for it", "netlink: Error: Could not process rule: Cannot allocate memory"],
    ["is busy", "Error: Could not process rule: Device or resource busy"],
    ["refuses everything for a reason that nobody knows", "Error: Could not process rule: Strange"],
    ["is not there", undefined],
  ] as const) {
    it(`enforces its stored policy once nft works, if nft at first ${what}`, {
      tags: what === "has no memory for it" ? "core" : [],
    }, async () => {
      await (words === undefined ? server.faultyNft.vanish() : server.faultyNft.fail(words));
      const agent = server.startAgent();
      const failed = await eventually(
        "the agent says that its policy is not in force",
        () => agent.status(),
        (status) => status?.installed === false,
        STATUS_MS,
      );
      expect(failed).toMatchObject({ version: "1", detail: expect.stringContaining("FAILED: ") });
      await new Promise((resolve) => setTimeout(resolve, FAULT_MS));
      expect(await reach(ANSWER_MS)).toEqual(["open", "open"]);
      await server.faultyNft.fix();
      await closed();
      expect((await agent.status())?.refused).toEqual([]);
    });
  }

  it("enforces at boot before the agent runs, but not after `agent down`", {
    tags: "core",
  }, async () => {
    server.startAgent();
    await closed();
    expect(await server.reboot()).toBe(true);
    expect(await reach()).toEqual(["open", "silent"]);
    await server.run(process.execPath, MAIN, "agent", "down", "--state-dir", server.stateDir);
    expect(await reach(ANSWER_MS)).toEqual(["open", "open"]);
    expect(await server.reboot()).toBe(false);
    expect(await reach(ANSWER_MS)).toEqual(["open", "open"]);
  });

  for (const damage of ["older", "missing"]) {
    it(`enforces its boot rules without the boot unit if the stored policy is ${damage}`, {
      tags: damage === "older" ? "core" : [],
    }, async () => {
      const path = join(server.stateDir, "policy");
      server.startAgent();
      await closed();
      await eventually(
        "it has boot rules",
        () => existsSync(join(server.stateDir, "boot.nft")),
        Boolean,
        STATUS_MS,
      );
      await server.stopAgent("crash");
      await rm(path);
      if (damage === "older") await storePolicy([friend.cidr(), stranger.cidr()]);
      await server.nft("flush", "ruleset");
      const agent = server.startAgent();
      await eventually("the agent has started", () => agent.status(), Boolean, STATUS_MS);
      expect(await reach()).toEqual(["open", "silent"]);
      expect(agent.log).toContain("older than the boot rules");
    });
  }

  it("delays the network at boot while nft fails briefly", async () => {
    server.startAgent();
    await closed();
    await server.faultyNft.fail("Cannot allocate memory");
    setTimeout(() => void server.faultyNft.fix(), FAULT_MS);
    expect(await server.reboot()).toBe(true);
    expect(await reach()).toEqual(["open", "silent"]);
  });
});

function isClosed([friend, stranger]: readonly string[]): boolean {
  return friend === "open" && stranger === "silent";
}
