import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BUS_URLS, BusRelay, Netlab } from "@ringwall/devenv";
import { AGENT_KEY, eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { AgentProcess } from "../../support/kernel/agent-process.ts";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { kernelSuite } from "./kernel-suite.ts";

const DEADLINE_MS = 120_000;
const SSH = { protocol: "tcp", port: 2222 } as const;

/** Allows one caller, but not the operator's own machine. */
const RULES = `kind: Ruleset
name: db
scope: role=db
rules:
  - name: from-one-host
    peers: [{ cidr: 10.20.9.9/32 }]
    entries: [{ protocol: tcp, ports: ["5432"] }]
`;

// A real agent, a real kernel, and the operator's own machine.
kernelSuite("an operator who is locked out by their own change", () => {
  let plane: ControlPlane;
  let lab: Netlab;
  let bus: BusRelay;
  let host: Machine;
  let operator: Machine;
  let agent: AgentProcess;
  let directory: string;

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "ringwall-locked-"));
    plane = await ControlPlane.start({ separate: true });
    lab = await Netlab.open("m");
    bus = await BusRelay.open(lab, directory, Number(new URL(plane.nats.url).port));
    host = await Machine.add(lab, "db-1", { addresses: ["10.20.5.11/24"], ports: [SSH] });
    operator = await Machine.add(lab, "operator", { addresses: ["10.20.7.7/24"] });
    await plane.must(["workload", "admit", "db-1", "--key", AGENT_KEY, "role=db"]);
    await plane.must(["apply", "-f", "-"], RULES);
    const stateDir = join(directory, "db-1");
    agent = new AgentProcess(host.host, { stateDir, natsUrl: BUS_URLS.v4 });
    await plane.synced(1);
  }, DEADLINE_MS);

  afterAll(async () => {
    await agent?.stop();
    for (const machine of [host, operator]) await machine?.[Symbol.asyncDispose]();
    bus?.[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
    await plane?.[Symbol.asyncDispose]();
    await rm(directory, { recursive: true, force: true });
  });

  const reach = (waitMs = 500) => operator.peer.try({ ...SSH, address: host.address() }, waitMs);
  const becomes = (wanted: string) =>
    eventually(`the host is ${wanted}`, reach, (result) => result === wanted, DEADLINE_MS);

  it(
    "regains access automatically, even if the version keeper was down at the deadline",
    async () => {
      expect(await reach(ANSWER_MS)).toBe("open");
      const said = await plane.must(["mode", "db-1", "enforced", "--confirm-within", "12s"]);
      expect(said).toContain("unless you run: ringwall confirm");
      const until = Date.now() + 12_000;
      await becomes("silent");
      expect(await plane.must(["status"])).toContain("confirmation   commit 2 by");
      await plane.stop(["version-keeper"]);
      await eventually(
        "its time is over",
        () => Date.now(),
        (now) => now > until,
        DEADLINE_MS,
      );
      expect(await reach()).toBe("silent");
      await plane.startAll();
      await becomes("open");
      expect(await plane.must(["history"])).toMatch(
        /ringwall .*take back commit 2 by .* within 12 s/,
      );
      expect(await plane.must(["status"])).not.toContain("confirmation");
    },
    DEADLINE_MS,
  );

  it(
    "regains access when the policy cut the agent off from NATS, even after an agent crash",
    async () => {
      // Like the outer packets of an overlay, untracked replies match no established connection.
      await host.nft(
        "add table ip overlay; " +
          "add chain ip overlay in { type filter hook prerouting priority raw; }; " +
          "add rule ip overlay in tcp sport 4222 notrack",
      );
      await plane.must(["mode", "db-1", "enforced", "--confirm-within", "8s"]);
      await becomes("silent");
      await agent.crash();
      const stateDir = join(directory, "db-1");
      agent = new AgentProcess(host.host, { stateDir, natsUrl: BUS_URLS.v4 });
      await becomes("open");
      await eventually(
        "the agent has a session and no rollback is pending",
        async () =>
          (await agent.status())?.phase === "open" && !existsSync(join(stateDir, "rollback")),
        Boolean,
        DEADLINE_MS,
      );
      await plane.synced(1);
      expect(await plane.must(["status"])).not.toContain("confirmation");
      expect(await reach(ANSWER_MS)).toBe("open");
      await host.nft("delete table ip overlay");
    },
    DEADLINE_MS,
  );

  it(
    "stays locked out by a change that was confirmed",
    async () => {
      await plane.must(["mode", "db-1", "enforced", "--confirm-within", "8s"]);
      const until = Date.now() + 10_000;
      expect(await plane.must(["confirm"])).toMatch(/commit \d+ confirmed in commit/);
      await becomes("silent");
      await eventually(
        "its time is over",
        () => Date.now(),
        (now) => now > until,
        DEADLINE_MS,
      );
      expect(await reach()).toBe("silent");
      expect((await plane.ringwall(["confirm"])).stderr).toContain(
        "no commit is awaiting confirmation",
      );
    },
    DEADLINE_MS,
  );
});
