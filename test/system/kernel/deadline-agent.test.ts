/** A real agent ends a host's and a guest's rule in each state that it and the control plane can be in. */
import { deadlineText } from "@ringwall/rendered";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { runBootUnit } from "../../resilience/faults/boot-unit.ts";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { beforeDeadline, untilPast } from "../../support/kernel/deadlines.ts";
import { type HeldCall, HeldCalls } from "../../support/kernel/held-calls.ts";
import type { Host } from "../../support/lab/host.ts";
import { Lab } from "../../support/lab/lab.ts";
import { kernelSuite } from "./kernel-suite.ts";

const SILENCE_MS = 500;
const LEAD_S = 10;
const [GRANTED, LASTING] = [5432, 80];
const [HOST, GUEST] = ["db", "vm"];
const BOTH = [HOST, GUEST];

const ruleset = (...rules: string[]) =>
  `{ kind: Ruleset, name: db, scope: role=db, rules: [${[`{ peers: [10.1.0.0/16], ports: [${LASTING}] }`, ...rules]}] }`;

kernelSuite("an agent's rule that expires", () => {
  let lab: Lab;
  let host: Host;
  let count = 0;
  const calls = new HeldCalls();

  const dial = (port: number, targets = BOTH): HeldCall[] =>
    targets.map((name) => ({
      id: `${name}, call ${count++}`,
      netns: lab.host("laptop").host.netns,
      protocol: "tcp",
      address: lab.host(name).address(),
      port,
    }));
  const outcomes = async (some: readonly HeldCall[], timeoutMs: number) => [
    ...new Set((await calls.try(some, timeoutMs)).values()),
  ];
  const expectOpen = async (some: readonly HeldCall[]) =>
    expect(await outcomes(some, ANSWER_MS)).toEqual(["open"]);
  const expectSilent = async (some: readonly HeldCall[]) =>
    expect(await outcomes(some, SILENCE_MS)).toEqual(["silent"]);
  const expectReset = (some: readonly HeldCall[]) =>
    eventually(
      "the calls are reset",
      () => outcomes(some, SILENCE_MS),
      (found) => found.join() === "reset",
      ANSWER_MS,
    );

  async function recover(): Promise<void> {
    await lab.plane.startAll();
    if (!host.isAgentRunning) host.startAgent();
    await lab.synced();
  }

  async function reboot(): Promise<void> {
    await host.stopAgent("crash");
    await host.sh("nft flush ruleset; conntrack -F");
    expect(await runBootUnit(host.host.netns, host.stateDir)).toBe(true);
  }

  /** Grants access, uses it, and makes a fault. Returns the held calls once the deadline has passed. */
  async function outlive(fault: () => Promise<unknown>) {
    let held = { granted: dial(GRANTED), lasting: dial(LASTING) };
    const deadline = await beforeDeadline(LEAD_S, async (expiresUnixS) => {
      await recover();
      const expires = deadlineText(expiresUnixS);
      const rule = `{ peers: [10.1.0.0/16], ports: [${GRANTED}], expires: "${expires}" }`;
      await lab.apply(ruleset(rule), "--wait");
      held = { granted: dial(GRANTED), lasting: dial(LASTING) };
      await expectOpen([...held.granted, ...held.lasting]);
      await fault();
    });
    await untilPast(deadline);
    await expectSilent(dial(GRANTED));
    return held;
  }

  beforeAll(async () => {
    lab = await Lab.start({
      hosts: { laptop: {}, [HOST]: { labels: "role=db" } },
      guests: { [GUEST]: { host: HOST, address: "10.30.0.2", labels: "role=db" } },
      documents: ruleset(),
    });
    host = lab.host(HOST);
    for (const name of ["laptop", ...BOTH])
      await calls.start(lab.host(name).host.netns, [GRANTED, LASTING]);
    for (const name of BOTH) await lab.ringwall(`mode ${name} enforced --wait=60`);
  });

  beforeEach(recover);

  afterAll(async () => {
    calls[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  it("ends with its connections while everything runs", async () => {
    const { granted, lasting } = await outlive(async () => {});
    await expectReset(granted);
    await expectOpen(lasting);
    await lab.synced();
    expect(host.agent.log).not.toMatch(/drift|repaired/);
  });

  it("ends with its connections while the control plane is down", async () => {
    const { granted, lasting } = await outlive(async () => {
      await lab.plane.stop();
      await expectOpen(dial(GRANTED));
    });
    await expectReset(granted);
    await expectOpen(lasting);
  });

  it("ends while the agent is dead, and the next one ends its connections", async () => {
    const { granted, lasting } = await outlive(async () => {
      await Promise.all([host.stopAgent("crash"), lab.plane.stop()]);
      await expectOpen(dial(GRANTED));
    });
    host.startAgent();
    await expectReset(granted);
    await expectOpen(lasting);
    await expectSilent(dial(GRANTED));
  });

  it("ends under the boot rules, and returns neither with a reboot nor with the agent", async () => {
    await outlive(async () => {
      await Promise.all([lab.plane.stop(), reboot()]);
      await expectOpen(dial(GRANTED, [HOST]));
      // Guests are closed until the agent runs.
      await expectSilent(dial(GRANTED, [GUEST]));
    });
    await reboot();
    await expectSilent(dial(GRANTED));
    await expectOpen(dial(LASTING, [HOST]));
    host.startAgent();
    await expectOpen(dial(LASTING));
    await expectSilent(dial(GRANTED));
  });
});
