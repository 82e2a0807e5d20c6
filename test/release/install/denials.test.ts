// What a denial stops, on a host whose packaged agent has untouched settings.
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { chained } from "../../support/vitest/chained.ts";
import type { Machine } from "./machine.ts";
import { enforceWithOldAgent } from "./old-package.ts";
import { missingPrerequisites } from "./prerequisites.ts";
import { DENIED_PORT, documented, HOST, SERVER, Site } from "./site.ts";

const [KEPT, ENDED] = [7001, 7002];
const TICKS = "while sleep 0.1; do echo; done";

describe.skipIf(missingPrerequisites().length > 0)("a host that has upgraded from 0.8.0", () => {
  chained();

  let site: Site;
  let server: Machine;
  let host: Machine;

  const allow = (inbound: number[], outbound: number[]) => {
    const rules = (ports: number[]) => `[{ peers: [{ cidr: ${SERVER}/32 }], ports: [${ports}] }]`;
    const fields = `name: ticks, scope: role=web, rules: ${rules(inbound)}, outbound: ${rules(outbound)}`;
    return server.run(`echo '{ kind: Ruleset, ${fields} }' | ringwall apply -f - --override flows`);
  };

  /** Starts a caller that ends with its connection, and waits until data arrives. */
  async function listen(caller: Machine, address: string, port: number): Promise<void> {
    await caller.run(`systemd-run -u call${port} -p StandardOutput=truncate:/root/call${port} \\
      bash -c 'cat </dev/tcp/${address}/${port}'`);
    await expectGrowing(caller, port);
  }

  async function expectGrowing(caller: Machine, port: number): Promise<void> {
    const lines = await caller.run(`wc -l <call${port}`);
    await caller.waitFor(`test $(wc -l <call${port}) -gt $((${lines.trim()} + 3))`);
  }

  const expectReset = (caller: Machine, port: number) =>
    caller.waitFor(`systemctl is-failed call${port} && systemctl reset-failed call${port}`);

  beforeAll(async () => {
    site = await Site.start();
    ({ server, host } = site);
    await enforceWithOldAgent(site);
    await host.run(documented("install=deb"));
    await server.waitFor(`ringwall get workloads web-1 --json | grep '"fallback"'`);
    for (const machine of [server, host]) {
      await machine.run(
        `systemd-run systemd-socket-activate -a --inetd -l ${KEPT} -l ${ENDED} /bin/sh -c '${TICKS}'`,
      );
    }
    await allow([KEPT, ENDED], [KEPT, ENDED]);
    for (const port of [KEPT, ENDED]) {
      await listen(server, HOST, port);
      await listen(host, SERVER, port);
    }
  });

  afterAll(() => site?.[Symbol.asyncDispose]());

  it("ends the connections that lose their rule, in both directions", async () => {
    expect(await allow([KEPT], [KEPT])).toContain("open connections will end");
    for (const caller of [server, host]) {
      await expectReset(caller, ENDED);
      await expectGrowing(caller, KEPT);
    }
  });

  it("ends them after its agent was down", async () => {
    await allow([KEPT, ENDED], [KEPT]);
    await listen(server, HOST, ENDED);
    await host.run("systemctl stop ringwall-agent");
    await allow([KEPT], [KEPT]).catch(() => undefined);
    await expectGrowing(server, ENDED);
    await host.run("systemctl start ringwall-agent");
    await expectReset(server, ENDED);
    await expectGrowing(server, KEPT);
  });

  it("lets no denied call through while nftables.service reloads", async () => {
    await server.run(`systemd-run -u knock -p StandardOutput=truncate:/root/knock \\
      bash -c 'while :; do timeout 0.03 cat </dev/tcp/${HOST}/443 >/dev/null; (timeout 0.03 bash -c "cat </dev/tcp/${HOST}/${DENIED_PORT}"); done'`);
    for (let reloads = 0; reloads < 5; reloads++) {
      await host.run("systemctl restart nftables.service");
      await host.waitFor("nft list chain inet ringwall input");
    }
    expect(await server.run("systemctl stop knock; grep -c hello knock || true")).toBe("0\n");
    for (const caller of [server, host]) await expectGrowing(caller, KEPT);
    await site.expectEnforced();
  });

  it("names another firewall that drops what its rules allow", async () => {
    await host.run(`nft 'table inet former { chain input {
      type filter hook input priority 10; ct state established accept; tcp dport ${KEPT} drop; }; }'`);
    const { output } = await host.attempt("ringwall doctor --host");
    expect(output.replaceAll(/\s+/g, " ")).toMatch(/former.* drops tcp\/7001/);
    await server.waitFor(`ringwall explain ${SERVER} web-1:${KEPT} | grep former`);
    await expectGrowing(server, KEPT);
  });
});
