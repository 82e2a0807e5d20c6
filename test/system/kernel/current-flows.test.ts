import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { Lab } from "../../support/lab/lab.ts";
import { kernelSuite } from "./kernel-suite.ts";

const ENFORCED = `
kind: Inventory
name: db
selector: role=db
mode: enforced
---
kind: Ruleset
name: db
scope: role=db
rules:
  - peers: [192.0.2.1]
    entries: [{ protocol: tcp, ports: ["5432"] }]
`;
const PORTS = [{ protocol: "tcp", port: 5432 }] as const;
const MINUTE_MS = 60_000;
const CALLERS = 10_000;

/** Sends one datagram to an address from each of `CALLERS` addresses in 10.9.0.0/16. */
const CROWD = `
  const send = (n) => {
    if (n === ${CALLERS}) return;
    const socket = require("node:dgram").createSocket("udp4");
    socket.bind(0, "10.9." + (n >> 7) + "." + (1 + (n & 127)), () =>
      socket.send("x", 514, process.argv[1], () => socket.close(() => send(n + 1))));
  };
  send(0);
`;

/** One row of `ringwall flows --json`. */
interface Row {
  readonly to: string;
  readonly target: string;
  readonly connections: number;
}

kernelSuite("`ringwall flows` with an agent's default settings", () => {
  it("lists a caller that is still dropped, but not one that has stopped", {
    timeout: 12 * MINUTE_MS,
  }, async () => {
    await using lab = await Lab.start({
      hosts: { db: { labels: "role=db" }, caller: {} },
      guests: { vm: { host: "db", address: "10.30.0.2", labels: "role=db" } },
      ports: PORTS,
      documents: ENFORCED,
    });
    const denied = async (since: string) => {
      const { flows, missing } = await lab.json(`flows --not-allowed --since ${since}`);
      return { flows: flows.map(({ to, target }: Row) => `${to} ${target}`).sort(), missing };
    };
    const call = (port: number) =>
      Promise.all(["db", "vm"].map((to) => lab.probe("caller", to, port, 5_000)));
    const all = ["db 5432/tcp", "db 5433/tcp", "vm 5432/tcp", "vm 5433/tcp"];
    const callAll = async () => {
      await Promise.all([call(5432), call(5433)]);
      return (await denied("1h")).flows;
    };
    await eventually(
      "both ports are listed",
      callAll,
      (got) => `${got}` === `${all}`,
      3 * MINUTE_MS,
    );
    // By then, the reports that first listed the flows have left the window.
    const endMs = Date.now() + 5.5 * MINUTE_MS;
    while (Date.now() < endMs) await call(5432);
    expect(await denied("4m")).toEqual({ flows: ["db 5432/tcp", "vm 5432/tcp"], missing: [] });
    await expect(denied("3m")).rejects.toThrow("the shortest window is 4m");
  });

  it("lists a new flow of a host with 10,000 callers, and counts each connection once", {
    timeout: 12 * MINUTE_MS,
  }, async () => {
    await using lab = await Lab.start({
      hosts: { db: { labels: "role=db" }, caller: {} },
      ports: PORTS,
      documents: ENFORCED,
    });
    const [db, caller] = [lab.host("db"), lab.host("caller")];
    const count = async (port: string): Promise<number> => {
      const { flows } = await lab.json(`flows --not-allowed --port ${port}`);
      return flows.reduce((sum: number, { connections }: Row) => sum + connections, 0);
    };
    const shows = (port: string, least: number) =>
      eventually(
        `flows to ${port}`,
        () => count(port),
        (got) => got >= least,
        5 * MINUTE_MS,
      );
    await caller.sh("ip route add local 10.9.0.0/16 dev lo");
    await db.sh(`ip route add 10.9.0.0/16 via ${caller.address()}`);
    await eventually(
      "db records",
      () => db.nft("list", "tables"),
      (text) => text.includes("ringwall_seen"),
      MINUTE_MS,
    );
    await caller.run(process.execPath, "-e", CROWD, db.address());
    await shows("514/udp", CALLERS);
    await lab.probe("caller", "db", 5432, 500);
    await shows("5432", 1);
    expect([await count("514/udp"), await count("5432")]).toEqual([CALLERS, 1]);
  });
});
