/** The connections that outlast a change although a new one would be dropped, with a real control plane. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { Lab } from "../../support/lab/lab.ts";
import { kernelSuite } from "./kernel-suite.ts";

const PORT = 5432;
const CALLERS = ["web-1", "web-2", "web-3", "vm"];
const LEASES = {
  RINGWALL_HEARTBEAT_MS: "1000",
  RINGWALL_STALE_AFTER_MS: "7000",
  RINGWALL_EXPIRE_AFTER_MS: "14000",
};

const rules = (selector: string) => `kind: Ruleset
name: db
scope: role=db
rules: [{ name: sql, peers: ["${selector}"], ports: [${PORT}] }]
---
{ kind: Inventory, name: db, selector: role=db, mode: enforced }`;

kernelSuite("a peer whose agent has expired", () => {
  let lab: Lab;

  const echo = (caller: string, server: string) => lab.host(caller).peer.echo(server, ANSWER_MS);
  const target = (server: string) =>
    ({ protocol: "tcp", address: lab.host(server).address(), port: PORT }) as const;

  async function expectConnections(outcomes: Record<string, string>): Promise<void> {
    for (const [caller, outcome] of Object.entries(outcomes))
      await expect
        .poll(() => echo(caller, "db"), { timeout: ANSWER_MS, message: caller })
        .toBe(outcome);
  }

  beforeAll(async () => {
    lab = await Lab.start({
      hosts: {
        db: { labels: "role=db" },
        ...Object.fromEntries(
          [1, 2, 3].map((at) => [`web-${at}`, { labels: `role=web number=${at}` }]),
        ),
      },
      guests: { vm: { host: "web-2", address: "10.30.0.2", labels: "role=web" } },
      ports: [{ protocol: "tcp", port: PORT }],
      documents: rules("role=web"),
      plane: { settings: { "control-plane": { environment: LEASES } } },
    });
  }, 300_000);

  afterAll(() => lab?.[Symbol.asyncDispose]());

  it("keeps its connections, until it is revoked or leaves the rule", {
    timeout: 300_000,
  }, async () => {
    for (const caller of CALLERS) await lab.host(caller).peer.hold("db", target("db"));
    for (const host of ["web-1", "web-2"]) {
      await lab.host(host).stopAgent();
      await expect
        .poll(() => lab.host(host).peer.try(target("db"), 1000), { timeout: 120_000 })
        .toBe("silent");
    }
    await expect
      .poll(() => lab.host("vm").peer.try(target("db"), 1000), { timeout: 60_000 })
      .toBe("silent");
    // A starting agent judges all connections, by its stored policy.
    await lab.host("db").stopAgent();
    lab.host("db").startAgent();
    await lab.synced(["db"]);
    await expectConnections({ "web-1": "open", "web-2": "open", vm: "open", "web-3": "open" });
    expect(await lab.ringwall("get policy db")).not.toContain("~");

    await lab.ringwall("agent revoke web-2");
    await expectConnections({ "web-2": "refused", vm: "refused", "web-1": "open" });
    await lab.apply(rules("role=web number=3"), "--override", "tests");
    await expectConnections({ "web-1": "refused", "web-3": "open" });
  });
});
