import { BUS_URLS } from "@ringwall/devenv";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { runIn } from "../../support/kernel/packet-probes.ts";
import type { Host } from "../../support/lab/host.ts";
import { Lab } from "../../support/lab/lab.ts";
import { kernelSuite } from "./kernel-suite.ts";

const PORT = 8080;
const SILENT_MS = 300;
const DEADLINE = { timeout: 60_000 };

/** Turns off polling, the NATS client's pings and its connect timeout, so that no timeout can cause a reconnect. */
const NO_TIMEOUTS = `data:text/javascript,${encodeURIComponent(`
  for (const name of ["setInterval", "setTimeout"]) {
    const original = globalThis[name];
    globalThis[name] = (run, ms, ...args) => original(run, ms === 5000 || ms === 10000 ? 2 ** 30 : ms, ...args);
  }
`)}`;

const DOCUMENTS = `kind: Ruleset
name: server
tier: admin
priority: 10
scope: role=server
rules:
  - action: deny
    peers: [{ workloads: role=denied }]
    entries: [{ protocol: any }]
  - peers: [{ cidr: 0.0.0.0/0 }, { cidr: "::/0" }]
    entries: [{ protocol: any }]
---
kind: Inventory
name: enforced
selector: role=server
mode: enforced
`;

const NO_LINK_LOCAL = `table ip6 router {
  chain input { type filter hook input priority 0; ip6 saddr fe80::/10 meta l4proto 6 drop; }
}`;

const FAMILIES = [
  { family: 4, natsUrl: BUS_URLS.v4, network: "10.1.0.", length: 16, unrelated: "10.98.0.1" },
  { family: 6, natsUrl: BUS_URLS.v6, network: "fd00:1::", length: 64, unrelated: "2001:db8::1" },
] as const;

kernelSuite("an agent whose addresses change", () => {
  let lab: Lab;
  let server: Host;

  async function addHost(name: string, role: string, addresses: string[], natsUrl: string) {
    const host = await lab.addHost(name, { addresses, labels: `role=${role}` });
    host.startAgent({ natsUrl, environment: { NODE_OPTIONS: `--import=${NO_TIMEOUTS}` } });
    return host;
  }

  const serverTable = () =>
    expect.poll(() => server.nft("list", "table", "inet", "ringwall"), DEADLINE);

  beforeAll(async () => {
    lab = await Lab.start({ ports: [{ protocol: "tcp", port: PORT }], documents: DOCUMENTS });
    // As behind a router, NATS cannot answer the link-local source that stands in for a tentative address.
    await runIn(lab.net.switchNetns, ["nft", "-f", "-"], NO_LINK_LOCAL);
    server = await addHost("server", "server", ["10.1.0.1/16", "fd00:1::1/64"], BUS_URLS.v4);
  }, 240_000);

  afterAll(() => lab?.[Symbol.asyncDispose]());

  describe.each(FAMILIES)("over IPv$family", ({ family, natsUrl, network, length, unrelated }) => {
    let machine: Host;
    let number = 10;
    const cidr = () => `${network}${number}/${length}`;
    const route = `ip -${family} route replace default dev eth0`;
    const removeAddress = () => `ip address del ${cidr()} dev eth0`;
    const sockets = (state: string) =>
      machine.sh(`ss -Htn state ${state} dport 4222 | awk '{ print $3 }'`);

    function addNextAddress(): string {
      number += 1;
      return `ip address add ${cidr()} dev eth0`;
    }

    async function expectDenied(): Promise<void> {
      await expect
        .poll(async () => (await sockets("established")).trim().split("\n"), DEADLINE)
        .toEqual([expect.stringContaining(`${network}${number}`)]);
      // The agent fills a new set before the transaction that switches to the new rules.
      const usedSet = `set (\\w+) \\{[^}]* ${network}${number}\\b[^]*@\\1\\b`;
      await serverTable().toMatch(new RegExp(usedSet));
      const attempt = { protocol: "tcp", address: server.address(family), port: PORT } as const;
      const [result] = await machine.peer.tryAll([attempt], SILENT_MS);
      expect(result?.outcome).not.toBe("open");
      expect(machine.agent.log).not.toContain("another live agent");
    }

    beforeAll(async () => {
      machine = await addHost(`caller${family}`, "denied", [cidr()], natsUrl);
    }, 240_000);

    beforeEach(expectDenied, 240_000);

    it("keeps its connection when another address goes", async () => {
      const before = await sockets("established");
      await machine.sh(`ip address add ${unrelated} dev lo`);
      await serverTable().toContain(unrelated);
      await machine.sh(`ip address flush dev lo to ${unrelated}`);
      await serverTable().not.toContain(unrelated);
      expect(await sockets("established")).toBe(before);
    });

    it("reconnects and is denied again when its only address is replaced", {
      tags: family === 4 ? "core" : [],
    }, async () => {
      await machine.sh(`${removeAddress()}; ${addNextAddress()}; ${route}`);
      await expectDenied();
    });

    it("reconnects when the new address and its route come later", async () => {
      // Until then, a route that leads nowhere leaves a connection attempt unanswered.
      await machine.sh(`ip link add void up arp off type veth peer name void-end; ip link set void-end up
        ip address add ${unrelated} dev void; ip -${family} route replace default dev void
        ${removeAddress()}`);
      await expect.poll(() => sockets("syn-sent"), DEADLINE).not.toBe("");
      await machine.sh(addNextAddress());
      await machine.sh(route);
      await expectDenied();
    });
  });
});
