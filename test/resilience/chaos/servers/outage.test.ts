import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { ThreeServers } from "../../../support/chaos/three-servers.ts";

const PATIENCE_MS = 20_000;
const WAIT_MS = 180_000;

it.skipIf(process.getuid?.() !== 0)(
  "agents try another server at most every 20 s while the whole control plane is down",
  { timeout: 15 * 60_000 },
  async () => {
    await using site = await ThreeServers.start();
    const sinceMs = performance.now();
    await site.addHosts();
    const policy = { kind: "AddressGroup", name: "partners", cidrs: ["10.200.0.0/24"] };
    await site.must(["apply", "-f", "-"], JSON.stringify(policy));
    const synced = () =>
      eventually(
        "all hosts are SYNCED",
        async () => (await site.ringwall(["status"])).stdout,
        (text) => text.includes("3 SYNCED"),
        WAIT_MS,
      );
    const count = (pattern: RegExp) => site.hosts.map(({ log }) => log.match(pattern)?.length ?? 0);
    await synced();

    await Promise.all(site.servers.map(({ controlPlane }) => controlPlane.kill()));
    await eventually(
      "two moves of every agent",
      () => count(/leaving NATS server [\d.]+: no agent-gateway has answered/g),
      (moves) => moves.every((each) => each >= 2),
      WAIT_MS,
    );
    const most = (performance.now() - sinceMs) / PATIENCE_MS;
    for (const logins of count(/reconnected to NATS/g)) expect(logins).toBeLessThanOrEqual(most);

    for (const server of site.servers) server.start();
    await site.ready();
    // The command ends once the agent has acknowledged the policy, which it only writes to a file.
    const { stderr } = await site.ringwall(["quarantine", "host-1", "--wait"]);
    expect(stderr).toContain("host-1: not enforcing");
  },
);
