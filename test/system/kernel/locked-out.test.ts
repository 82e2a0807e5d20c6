import { existsSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import type { Host } from "../../support/lab/host.ts";
import { Lab } from "../../support/lab/lab.ts";
import type { ControlPlane } from "../../support/plane/control-plane.ts";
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
  let lab: Lab;
  let plane: ControlPlane;
  let host: Host;

  beforeAll(async () => {
    lab = await Lab.start({
      plane: { separate: true },
      hosts: { "db-1": { labels: "role=db" }, operator: {} },
      ports: [SSH],
      documents: RULES,
    });
    plane = lab.plane;
    host = lab.host("db-1");
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  const reach = (waitMs = 500) => lab.probe("operator", "db-1", SSH.port, waitMs);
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

  it("regains access when the policy cut the agent off from NATS, even after an agent crash", {
    tags: "core",
    timeout: DEADLINE_MS,
  }, async () => {
    // Like the outer packets of an overlay, untracked replies match no established connection.
    await host.nft(
      "add table ip overlay; " +
        "add chain ip overlay in { type filter hook prerouting priority raw; }; " +
        "add rule ip overlay in tcp sport 4222 notrack",
    );
    await plane.must(["mode", "db-1", "enforced", "--confirm-within", "8s"]);
    await becomes("silent");
    await host.stopAgent("crash");
    const agent = host.startAgent();
    await becomes("open");
    await eventually(
      "the agent has a session and no rollback is pending",
      async () =>
        (await agent.status())?.phase === "open" && !existsSync(join(host.stateDir, "rollback")),
      Boolean,
      DEADLINE_MS,
    );
    await plane.synced(1);
    expect(await plane.must(["status"])).not.toContain("confirmation");
    expect(await reach(ANSWER_MS)).toBe("open");
    await host.nft("delete table ip overlay");
  });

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
