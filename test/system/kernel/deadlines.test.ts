/** Rules that expire, in the tables of a host and of a guest. deadline-agent.test.ts has a real agent. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { NftablesBackend, type NftablesBackendOptions } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import { BOOT_FILE } from "@ringwall/host-table";
import type { Canonical } from "@ringwall/rendered";
import { eventually } from "@ringwall/testkit";
import { ProblemKind, Protocol, type WorkloadPolicy } from "@ringwall/wire";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import {
  beforeDeadline,
  inSeconds,
  ShiftedClock,
  untilPast,
} from "../../support/kernel/deadlines.ts";
import { CONNTRACK_FAULT, FaultyConntrack } from "../../support/kernel/deferred-work.ts";
import {
  ADDRESSES,
  GuestLab,
  type Name,
  peersOf,
  tableOf,
} from "../../support/kernel/guest-lab.ts";
import { type HeldCall, HeldCalls } from "../../support/kernel/held-calls.ts";
import { EVERYBODY, type OrderedText, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const SILENCE_MS = 300;
const HOUR_S = 3600;
const PORTS = [22, 80, 81, 82, 83];
const FAR = peersOf("far");
const FALLBACK = [{ protocol: Protocol.TCP, ports: [{ start: 22, end: 22 }] }];

/** Port 81 is open to `far` for good. */
const policyWith = (...rules: OrderedText[]) =>
  withOrdered(enforced([{ to: "tcp 81", from: FAR }]), rules);
const allowing = (port: number, expiresUnixS: number, peers = FAR): OrderedText => [
  "in",
  "ordinary",
  "allow",
  `tcp/${port}`,
  peers,
  { expiresUnixS },
];

kernelSuite("rules that expire", () => {
  let lab: GuestLab;
  let clock: ShiftedClock;
  let held: HeldCall[] = [];
  const calls = new HeldCalls();
  const backends: { close(): void }[] = [];

  /** Returns a new TCP call in each address family. */
  function dial(from: Name, to: Name, ...ports: number[]): HeldCall[] {
    const added = ports.flatMap((port) =>
      ADDRESSES[to].map((address) => ({
        id: `${from} to ${address} port ${port}, call ${held.length}`,
        netns: lab.netns(from),
        protocol: "tcp" as const,
        address,
        port,
      })),
    );
    held.push(...added);
    return added;
  }

  const outcomes = async (some: readonly HeldCall[], timeoutMs: number) => [
    ...new Set((await calls.try(some, timeoutMs)).values()),
  ];
  const expectOpen = async (some: readonly HeldCall[]) =>
    expect(await outcomes(some, ANSWER_MS)).toEqual(["open"]);
  const expectSilent = async (some: readonly HeldCall[]) =>
    expect(await outcomes(some, SILENCE_MS)).toEqual(["silent"]);
  const becomes = (outcome: string, some: () => readonly HeldCall[]) =>
    eventually(
      `the calls are ${outcome}`,
      () => outcomes(some(), SILENCE_MS),
      (found) => found.join() === outcome,
      ANSWER_MS,
    );
  /** Makes the true time `leadMs` before a deadline, while the host's clock stays far behind. */
  const approach = (expiresUnixS: number, leadMs: number) =>
    clock.jump({ aheadMs: expiresUnixS * 1000 - leadMs - Date.now() });

  function startHost(options: Partial<NftablesBackendOptions> = {}) {
    const backend = new NftablesBackend({
      directory: lab.directory,
      compile: {},
      nft: inNetns(lab.netns("node"), ["nft"]),
      localAddresses: () => ADDRESSES.node,
      clock,
      ...options,
    });
    backends.push(backend);
    let installed: Canonical<WorkloadPolicy> | undefined;
    return {
      backend,
      async enforce(policy: Canonical<WorkloadPolicy>): Promise<void> {
        expect(await backend.install(policy, installed)).toMatchObject({ ok: true });
        await backend.persist(policy);
        installed = policy;
      },
      repair: async () => (await backend.repairDrift(installed ?? policyWith())).detail,
    };
  }

  function startGuests() {
    const backend = lab.backend({ clock, localAddresses: () => ADDRESSES.node });
    backends.push(backend);
    return {
      backend,
      async enforce(policy: Canonical<WorkloadPolicy>): Promise<void> {
        expect(await backend.install(tableOf({ routed1: policy }, false))).toEqual(new Map());
      },
      repair: async () => (await backend.repairDrift()).detail,
    };
  }

  beforeAll(async () => {
    lab = await GuestLab.open("dl");
    for (const name of ["node", "far", "routed1"] as const) {
      await lab.nft(name, "delete table inet observer");
      await calls.start(lab.netns(name), PORTS);
    }
  });

  beforeEach(() => {
    clock = new ShiftedClock();
  });

  afterEach(async () => {
    vi.restoreAllMocks();
    for (const backend of backends.splice(0)) backend.close();
    await lab.sh("node", "nft flush ruleset", "conntrack -F");
    await calls.drop(held);
    held = [];
  });

  afterAll(async () => {
    calls[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  it("end in the kernel while no agent runs", { tags: "core" }, async () => {
    const agents = [startHost(), startGuests()];
    const both = (port: number) => [...dial("far", "node", port), ...dial("far", "routed1", port)];
    const deadline = await beforeDeadline(2, async (expiresUnixS) => {
      for (const { enforce } of agents) await enforce(policyWith(allowing(80, expiresUnixS)));
      await expectOpen(both(80));
      for (const { backend } of agents) backend.close();
    });
    await untilPast(deadline);
    await expectSilent(both(80));
    await expectOpen(both(81));
  });

  describe.each([
    { of: "a host", target: "node", table: "inet ringwall", start: startHost },
    { of: "a guest", target: "routed1", table: "inet ringwall_guests", start: startGuests },
  ] as const)("of $of", ({ target, table, start }) => {
    const to = (...ports: number[]) => dial("far", target, ...ports);
    const from = (...ports: number[]) => dial(target, "far", ...ports);
    const timers = () => lab.sh("node", `nft list set ${table} allow_timers`);

    it("end their connections and no others, one deadline after the other", async () => {
      const [first, second] = [inSeconds(HOUR_S), inSeconds(2 * HOUR_S)];
      const agent = start();
      await agent.enforce(policyWith());
      await agent.enforce(
        policyWith(
          allowing(80, first),
          allowing(81, first),
          allowing(82, second),
          ["in", "admin", "pass", "tcp/83", FAR, { expiresUnixS: first }],
          ["in", "admin", "deny", "tcp/83", EVERYBODY],
          ["in", "ordinary", "allow", "tcp/83", FAR],
          ["out", "ordinary", "allow", "tcp/80", FAR, { expiresUnixS: first }],
          ["out", "ordinary", "deny", "any", EVERYBODY],
        ),
      );
      const [ending, later, lasting] = [[...to(80, 83), ...from(80)], to(82), to(81)];
      await expectOpen([...ending, ...later, ...lasting]);
      approach(first, 1000);
      await becomes("reset", () => ending);
      await expectSilent([...to(80, 83), ...from(80)]);
      await expectOpen([...later, ...lasting, ...to(81, 82)]);
      expect(await agent.repair()).toBe("");
      approach(second, 1000);
      await becomes("reset", () => later);
      await expectOpen(lasting);
    });

    it("end by the timer alone, if the agent is dead and the clock is behind", async () => {
      const deadline = await beforeDeadline(2, async (trueUnixS) => {
        clock.aheadMs = HOUR_S * 1000;
        const agent = start();
        await agent.enforce(policyWith(allowing(80, trueUnixS + HOUR_S)));
        await expectOpen(to(80));
        // A repair loads the whole table, and must not start the timer again.
        await lab.nft("node", `add chain ${table} foreign`);
        expect(await agent.repair()).not.toBe("");
        agent.backend.close();
      });
      await untilPast(deadline + 1);
      await expectSilent(to(80));
    });

    it("end by the wall clock alone if they allow, and by both if they deny", async () => {
      // The timers are an hour too long, as after a suspend or a step ahead.
      clock.aheadMs = -HOUR_S * 1000;
      const expiresUnixS = inSeconds(-10);
      const agent = start();
      await agent.enforce(
        policyWith(allowing(80, expiresUnixS), [
          "in",
          "admin",
          "deny",
          "tcp/81",
          FAR,
          { expiresUnixS },
        ]),
      );
      await expectSilent(to(80, 81));
      approach(expiresUnixS, 1000);
      await becomes("open", () => to(81));
      await expectSilent(to(80));
    });

    it("lift a denial in each direction while no agent runs", async () => {
      const deadline = await beforeDeadline(2, async (expiresUnixS) => {
        const agent = start();
        await agent.enforce(
          policyWith(
            ["in", "admin", "deny", "any", FAR, { expiresUnixS }],
            ["out", "admin", "deny", "tcp/80", EVERYBODY, { expiresUnixS }],
          ),
        );
        agent.backend.close();
        await expectSilent([...to(81), ...from(80)]);
      });
      await untilPast(deadline);
      await expectOpen([...to(81), ...from(80)]);
    });

    it("allow nothing while the time is unknown, and again once it is known", async () => {
      await start().enforce(policyWith(allowing(80, inSeconds(HOUR_S))));
      const open = to(80);
      await expectOpen(open);
      clock.jump({ isLost: true });
      await becomes("reset", () => open);
      await expectSilent(to(80));
      clock.jump({ isLost: false });
      await becomes("open", () => to(80));
    });

    it("end their connections at a start after the deadline", async () => {
      const expiresUnixS = inSeconds(HOUR_S);
      const policy = policyWith(allowing(80, expiresUnixS));
      const first = start();
      await first.enforce(policy);
      const [ending, lasting] = [to(80), to(81)];
      await expectOpen([...ending, ...lasting]);
      first.backend.close();
      approach(expiresUnixS, 0);
      await start().enforce(policy);
      await becomes("reset", () => ending);
      await expectOpen(lasting);
    });

    it("follow a changed deadline, and keep the connections of a longer one", async () => {
      const first = inSeconds(HOUR_S);
      const agent = start();
      await agent.enforce(policyWith(allowing(80, first)));
      const open = to(80);
      await expectOpen(open);
      await agent.enforce(policyWith(allowing(80, first + HOUR_S)));
      await expectOpen(to(80));
      approach(first, -1000);
      await agent.repair();
      await expectOpen([...open, ...to(80)]);
      await agent.enforce(policyWith(allowing(80, first)));
      await becomes("reset", () => open);
      await expectSilent(to(80));
    });

    it("get back a lost timer at a check, which also notices a suspend", async () => {
      const expiresUnixS = inSeconds(HOUR_S);
      const agent = start();
      await agent.enforce(policyWith(allowing(80, expiresUnixS)));
      await lab.nft("node", `flush set ${table} allow_timers`);
      await agent.repair();
      const open = to(80);
      await expectOpen(open);
      clock.aheadMs = 2 * HOUR_S * 1000;
      expect(await agent.repair()).toBe("");
      expect(await timers()).not.toContain("expires");
      await becomes("reset", () => open);
    });

    it("wait for a deadline that is years away", async () => {
      const read = vi.spyOn(clock, "read");
      await start().enforce(policyWith(allowing(80, Date.UTC(2099, 11, 31) / 1000)));
      read.mockClear();
      await expectOpen(to(80));
      await expectSilent(to(82));
      expect(read).not.toHaveBeenCalled();
    });
  });

  describe("of a host only", () => {
    const to = (...ports: number[]) => dial("far", "node", ...ports);
    const bootScript = () => readFile(join(lab.directory, BOOT_FILE), "utf8");
    async function reboot(): Promise<void> {
      for (const backend of backends) backend.close();
      await lab.sh("node", "nft flush ruleset", `nft -f ${join(lab.directory, BOOT_FILE)}`);
    }

    it("end their sessions on a fallback port, and keep those from before", async () => {
      const expiresUnixS = inSeconds(HOUR_S);
      const agent = startHost({ compile: { fallback: FALLBACK } });
      await agent.enforce(policyWith());
      const before = dial("routed1", "node", 22);
      await expectOpen(before);
      const bastion: OrderedText = ["in", "ordinary", "allow", "tcp/22", ["192.0.2.1/32"]];
      await agent.enforce(policyWith(bastion, allowing(22, expiresUnixS)));
      const granted = to(22);
      await expectOpen(granted);
      approach(expiresUnixS, 500);
      await becomes("reset", () => granted);
      await expectOpen(before);
    });

    it("end on a published port and on an interface", async () => {
      await lab.nft(
        "node",
        `table inet nat { chain published { type nat hook prerouting priority -100
          tcp dport 8080 dnat ip to ${ADDRESSES.routed1[0]}:80
          tcp dport 8080 dnat ip6 to [${ADDRESSES.routed1[1]}]:80; }; }`,
      );
      const expiresUnixS = inSeconds(HOUR_S);
      await startHost().enforce(
        policyWith(allowing(8080, expiresUnixS), [
          "in",
          "ordinary",
          "allow",
          "tcp/80",
          FAR,
          { expiresUnixS, interfaces: ["eth0"] },
        ]),
      );
      const [published, bound] = [to(8080), to(80)];
      await expectOpen([...published, ...bound]);
      approach(expiresUnixS, 500);
      await becomes("reset", () => published);
      expect(await outcomes(bound, SILENCE_MS)).not.toContain("open");
      await expectSilent(to(80, 8080));
    });

    it("report the connections that they could not end", async () => {
      const expiresUnixS = inSeconds(HOUR_S);
      const conntrack = new FaultyConntrack(lab.netns("node"));
      const { backend, enforce } = startHost({ conntrack });
      await enforce(policyWith(allowing(80, expiresUnixS)));
      conntrack.isBroken = true;
      approach(expiresUnixS, 500);
      await expect
        .poll(() => backend.problems.get(ProblemKind.CONNECTIONS_NOT_ENDED), { timeout: ANSWER_MS })
        .toContain(CONNTRACK_FAULT);
    });

    it("allow nothing at boot if the clock was reset", async () => {
      const rule = allowing(80, inSeconds(2 * HOUR_S));
      const wall = vi.spyOn(Date, "now").mockReturnValue(Date.now() + HOUR_S * 1000);
      await startHost().enforce(policyWith(rule));
      wall.mockRestore();
      await reboot();
      await expectSilent(to(80));
      await expectOpen(to(81));
    });

    it("end at boot at the true deadline, if the clock was known to be behind", async () => {
      const deadline = await beforeDeadline(3, async (trueUnixS) => {
        clock.aheadMs = HOUR_S * 1000;
        await startHost().enforce(policyWith(allowing(80, trueUnixS + HOUR_S)));
        await reboot();
        await expectOpen(to(80));
      });
      await untilPast(deadline);
      await reboot();
      await expectSilent(to(80));
    });

    it("do not return at the boot after their end", async () => {
      const expiresUnixS = inSeconds(HOUR_S);
      await startHost().enforce(
        policyWith(allowing(80, expiresUnixS), [
          "in",
          "admin",
          "deny",
          "tcp/81",
          FAR,
          { expiresUnixS },
        ]),
      );
      approach(expiresUnixS, 500);
      await expect
        .poll(bootScript, { timeout: ANSWER_MS })
        .not.toContain(`meta time < ${expiresUnixS}`);
      await reboot();
      await expectSilent(to(80));
      await expectOpen(to(81));
    });
  });
});
