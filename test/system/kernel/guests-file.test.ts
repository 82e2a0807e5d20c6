import { rm, stat, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { StatusReason, type WorkloadStatus } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it } from "vitest";
import { runBootUnit } from "../../resilience/faults/boot-unit.ts";
import { FaultyNft } from "../../resilience/faults/faulty-nft.ts";
import { MAIN } from "../../support/cli/command.ts";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { NO_BUS } from "../../support/kernel/agent-process.ts";
import type { Host } from "../../support/lab/host.ts";
import { Lab } from "../../support/lab/lab.ts";
import type { ControlPlane } from "../../support/plane/control-plane.ts";
import { chained } from "../../support/vitest/chained.ts";
import { kernelSuite } from "./kernel-suite.ts";

const DEADLINE_MS = 120_000;
/** How long a call that must be dropped is given. */
const SILENCE_MS = 500;
const SQL = { protocol: "tcp", port: 5432 } as const;
const ADDRESSES = { db: "10.30.0.2", first: "10.30.0.3", second: "10.30.0.4" };
const HOST = "10.20.6.11";
const ARGS = ["--addresses", HOST];
const RULESET = `kind: Ruleset
name: db
scope: role=db
rules:
  - peers: [{ workloads: role=web }]
    entries: [{ protocol: tcp, ports: [5432] }]
`;

// A real agent and a real control plane.
kernelSuite("an agent with --guests", () => {
  chained();

  let lab: Lab;
  let plane: ControlPlane;
  let host: Host;

  const listWeb = (web: string) => host.listGuests({ db: ADDRESSES.db, web });
  const state = (name = "") => join(host.stateDir, name);
  const startAgent = (...more: string[]) => host.startAgent({ args: [...ARGS, ...more] });

  /** Runs the CLI in this process, which is much faster, and returns its output. */
  async function ringwall(...args: string[]): Promise<string> {
    const { code, output } = await runAsAdmin(plane, args);
    if (args[0] !== "doctor") expect(code, output).toBe(0);
    return output;
  }

  const allSynced = () =>
    eventually(
      "the host and both guests are SYNCED",
      () => ringwall("get", "workloads", "--json"),
      (text) => text.match(/"state": ?"SYNCED"/g)?.length === 3,
      DEADLINE_MS,
    );

  /** Returns how the calls of the first and the second caller to the database end. */
  function calls(): Promise<string[]> {
    return Promise.all(
      ["web", "second"].map((from) => lab.probe(from, "db", SQL.port, SILENCE_MS)),
    );
  }

  /** Waits for a change that nothing has reported as applied. */
  async function awaitCalls(...wanted: readonly string[]): Promise<void> {
    const isWanted = (found: readonly string[]) => `${found}` === `${wanted}`;
    await eventually(`the calls are ${wanted}`, calls, isWanted, DEADLINE_MS);
  }

  /** Fails at once if a call leaks, and repeats the calls only if an allowed one times out. */
  async function expectCalls(...wanted: readonly string[]): Promise<void> {
    const isFinal = (found: readonly string[]) =>
      `${found}` === `${wanted}` ||
      found.some((each, at) => each !== "silent" && each !== wanted[at]);
    expect(await eventually("the calls", calls, isFinal, DEADLINE_MS)).toEqual(wanted);
  }

  const guestStatus = async () => JSON.stringify((await host.agent.status())?.guests ?? null);
  const statusHas = (text: string) =>
    eventually(`/status has ${text}`, guestStatus, (found) => found.includes(text), DEADLINE_MS);

  const awaitStatus = (id: string, what: string, holds: (status: WorkloadStatus) => boolean) =>
    eventually(
      `${id} ${what}`,
      () => plane.operator.statuses(30_000),
      (all) => all.some((status) => status.workload === id && holds(status)),
      DEADLINE_MS,
    );

  beforeAll(async () => {
    lab = await Lab.start({
      hosts: { hv: { addresses: [`${HOST}/24`], labels: "role=hv", agent: { args: ARGS } } },
      guests: {
        db: { host: "hv", address: ADDRESSES.db, labels: "role=db" },
        web: { host: "hv", address: ADDRESSES.first, labels: "role=web" },
        second: { host: "hv", address: ADDRESSES.second },
      },
      ports: [SQL],
      documents: RULESET,
    });
    plane = lab.plane;
    host = lab.host("hv");
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  it("enforces a label rule between guests, and follows the file", { tags: "core" }, async () => {
    await expectCalls("open", "open");
    await ringwall("mode", "db", "enforced");
    await awaitCalls("open", "silent");
    await listWeb(ADDRESSES.second);
    await awaitCalls("silent", "open");
  });

  it("restores a deleted table, and reports the repair to the control plane", async () => {
    await host.nft("delete", "table", "inet", "ringwall_guests");
    await awaitStatus("hv", "reports drift", ({ driftCount }) => driftCount > 0n);
    await expectCalls("silent", "open");
  });

  it("parks a policy with a peer that nft refuses, and keeps the previous one", async () => {
    const nft = await FaultyNft.make(host.directory);
    await nft.refuse("192.0.2.0/24");
    await host.agent.stop();
    // Frequent checks reinstall the previous policy, which must not hide the refusal.
    startAgent("--nft", nft.path, "--drift-interval-ms", "2000");
    await allSynced();
    // A single address would not go through nft.
    await lab.apply(RULESET.replace("role=web }", "role=web }, 192.0.2.0/24"), "--no-wait");
    await awaitStatus("db", "is parked", ({ reason }) => reason === StatusReason.PARKED);
    await expectCalls("silent", "open");
    await lab.apply(RULESET, "--no-wait");
    await allSynced();
  });

  it("keeps the rules when the file is invalid, also across a restart", {
    tags: "core",
  }, async () => {
    await writeFile(host.guestsFile, "db: nowhere\n");
    const doctor = () => ringwall("doctor");
    const namesReason = (text: string) => text.includes("is not an IP address");
    await eventually("doctor names the reason", doctor, namesReason, DEADLINE_MS);
    await host.agent.crash();
    startAgent();
    await statusHas("is not an IP address");
    await expectCalls("silent", "open");
    await listWeb(ADDRESSES.second);
    await allSynced();
  });

  const shortenJournal = async (size: number) => truncate(state("guests/journal"), size + 60);
  const removeFolder = () => rm(state("guests"), { recursive: true });

  for (const [what, event, damage] of [
    ["a shortened journal", "a reboot", shortenJournal],
    ["a shortened journal", "a restart", shortenJournal],
    ["a missing folder", "a reboot without the boot unit", removeFolder],
  ] as const) {
    it(`keeps a quarantine despite ${what} after ${event}, and says why`, {
      tags: what === "a shortened journal" && event === "a reboot" ? "core" : [],
    }, async () => {
      // The first change after a start rewrites the journal, so the quarantine must be the second.
      await ringwall("mode", "web", "simulation", "--wait");
      await ringwall("mode", "web", "visibility", "--wait");
      const { size } = await stat(state("guests/journal"));
      await ringwall("quarantine", "db", "--wait");
      await host.agent.crash();
      await damage(size);
      if (event !== "a restart") await host.nft("flush", "ruleset");
      if (event === "a reboot") await runBootUnit(host.host.netns, state());
      host.startAgent({ natsUrl: NO_BUS, args: ARGS });
      await statusHas('"source":"file"');
      const call = () => lab.probe("second", "db", SQL.port, SILENCE_MS);
      expect(await call()).toBe("silent");
      // A change to the table that the agent has found ends its wait for the lost policies.
      await host.nft("add", "chain", "inet", "ringwall_guests", "foreign");
      await eventually(
        "the agent has its own table",
        guestStatus,
        (text) => /"bound":[12]/.test(text),
        DEADLINE_MS,
      );
      expect(await call()).toBe("silent");
      const reason = "the last stored policy is missing or damaged for db";
      expect(await guestStatus()).toContain(reason);
      expect(host.agent.log).toContain(`is incomplete or outdated: ${reason}`);
      const status = `${process.execPath} ${MAIN} agent status --state-dir ${state()}`;
      expect(await host.sh(status)).toMatch(/^fault .*\bdb\b.*closed until/m);

      await host.agent.crash();
      startAgent();
      await ringwall("quarantine", "db", "--release", "--wait");
      await allSynced();
      await expectCalls("silent", "open");
    });
  }

  it("restores the rules after a reboot without the control plane", { tags: "core" }, async () => {
    expect(await host.agent.stop()).toBe(0);
    await plane.stop();
    await host.nft("flush", "ruleset");
    await expectCalls("open", "open");
    startAgent();
    await awaitCalls("silent", "open");
    await statusHas('"bound":2');
  });
});
