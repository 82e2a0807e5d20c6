import { createFlowSource } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Host } from "../../support/lab/host.ts";
import { Lab } from "../../support/lab/lab.ts";
import type { ControlPlane } from "../../support/plane/control-plane.ts";
import { kernelSuite } from "./kernel-suite.ts";
import { sendRaw } from "./raw-packets.ts";

const GRE = 47;
const PORTS = [
  ...[25, 443, 5432, 8080].map((port) => ({ protocol: "tcp", port }) as const),
  { protocol: "udp", port: 53 },
] as const;

const DOCUMENTS = `kind: Inventory
name: everything
selector: app=shop
mode: simulation
---
kind: Ruleset
name: guardrails
tier: baseline
scope: role=web
outbound:
  - { name: no-smtp, action: deny, peers: [{ cidr: 10.1.0.0/16 }], entries: [{ protocol: tcp, ports: ["25"] }] }
`;
const CLOSED = "kind: Ruleset\nname: closed\nscope: role=web\noutbound: []\n";

/** Sends a datagram to one address in each of 2,000 public /24 networks. */
const CRAWLER = `
  const socket = require("node:dgram").createSocket("udp4");
  const send = (n) =>
    n < 2000
      ? socket.send("x", 4000 + (n >> 8), "198.18." + (n & 255) + ".7", () => setImmediate(send, n + 1))
      : socket.close();
  send(0);
`;

/** One row of `ringwall flows --json`. */
interface Row {
  readonly to: string;
  readonly target: string;
  readonly answer: string;
}

kernelSuite("outbound flows", () => {
  let lab: Lab;
  let plane: ControlPlane;
  let web: Host;
  let db: Host;
  let partner: Host;

  beforeAll(async () => {
    const environment = { RINGWALL_GUARD: "7d" };
    lab = await Lab.start({ plane: { environment }, ports: PORTS, documents: DOCUMENTS });
    plane = lab.plane;
    web = await lab.addHost("web-1", { labels: "app=shop role=web" });
    db = await lab.addHost("db-1", { labels: "app=shop role=db" });
    partner = await lab.addHost("partner");
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  const tcp = (to: Host, port: number, family: 4 | 6 = 4) =>
    ({ protocol: "tcp", port, address: to.address(family) }) as const;

  it("become rules that the guard checks and the kernel enforces", {
    timeout: 240_000,
  }, async () => {
    await web.peer.hold("older than the agent", tcp(partner, 443));
    for (const host of [web, db]) host.startAgent({ args: ["--dns-resolvers", partner.address()] });
    await lab.synced();
    const isRecording = (chains: string) =>
      chains.split("table ").some((table) => /^inet ringwall_seen_out .*since_/s.test(table));
    await eventually("the kernel records", () => web.nft("list", "chains"), isRecording);

    // Conntrack learns of a connection that predates it from the next packet.
    expect(await web.peer.echo("older than the agent")).toBe("open");
    const dns = { protocol: "udp", port: 53, address: partner.address() } as const;
    for (const call of [tcp(db, 5432, 6), tcp(partner, 25), dns]) {
      expect(await web.peer.try(call)).toBe("open");
    }
    expect(await web.peer.try(tcp(partner, 81))).not.toBe("open");
    await sendRaw(web, partner, GRE);
    // Only a flow that has been unanswered for some seconds counts as unanswered.
    const idle = () => web.nft("list", "set", "inet", "ringwall_seen_out", "near4_ports");
    await eventually("port 81 is idle", idle, (set) =>
      /\. 81 .*expires 1d59m([0-4]?\d|5[0-3])s/.test(set),
    );
    // An agent reads the kernel's flows at startup, instead of up to a minute later.
    await web.stopAgent();
    web.startAgent();
    const listed = async () => {
      const json = await plane.must(["flows", "role=web", "--outbound", "--json"]);
      return (JSON.parse(json) as { flows: Row[] }).flows;
    };
    const rows = await eventually(
      "the flows are listed",
      listed,
      (found) => found.length >= 5,
      60_000,
    );
    // Neither DNS to a resolver nor the agent's connection to NATS is among them.
    expect(rows.sort((a, b) => (a.target < b.target ? -1 : 1))).toMatchObject([
      { from: "web-1", to: "10.1.0.3", target: "25/tcp", deniedBy: "guardrails/no-smtp" },
      { to: "10.1.0.3", target: "443/tcp", open: 1, answer: "ANSWERED" },
      { to: "db-1", target: "5432/tcp", connections: 1, verdict: "ALLOWED", answer: "ANSWERED" },
      { to: "10.1.0.3", target: "81/tcp", answer: "UNANSWERED" },
      { to: "10.1.0.3", target: "gre" },
    ]);

    const suggested = await plane.ringwall(["suggest", "role=web", "--outbound"]);
    expect(suggested.stderr).toMatch(/a deny rule decides.*\n.*web-1 → 10\.1\.0\.3\/32 {2}25\/tcp/);
    expect(suggested.stdout).toMatch(/^outbound:\n {2}# opens 1 pair, 1 seen\n/m);
    expect(suggested.stdout.match(/ports:.*/g)?.sort()).toEqual([
      "ports: [5432]",
      "ports: [gre, 443]",
    ]);
    expect(suggested.stdout).not.toMatch(/^rules:/m);
    await plane.must(["apply", "-f", "-"], suggested.stdout);

    const enforce = ["mode", "web-1", "enforced", "--expect-closed", "1"];
    const refused = await plane.ringwall(enforce);
    expect(refused.code).toBe(3);
    expect(refused.stderr.match(/web-1 called .* at .*/g)).toEqual([
      expect.stringContaining("web-1 called 10.1.0.3/32 at 25/tcp "),
    ]);
    expect(refused.stderr).toContain("incomplete: outbound: no flow data exists for this period");
    await plane.must([...enforce, "--override", "SMTP is meant to stop", "--wait=60"]);
    const calls = [tcp(db, 5432), tcp(partner, 443), tcp(partner, 25), tcp(db, 8080)];
    const outcomes = await Promise.all(calls.map((call) => web.peer.try(call)));
    expect(outcomes.map((outcome) => outcome === "open")).toEqual([true, true, false, false]);

    const narrowed = CLOSED.replace("closed", "sent-shop-web");
    const closing = await plane.ringwall(["apply", "-f", "-"], narrowed);
    expect(closing.stderr).toContain("web-1 called db-1 at 5432/tcp ");
    expect(closing.stderr).toContain("web-1 called 10.1.0.3/32 at gre ");
  });

  it("are recorded after DNAT, and lose precision instead of flows when sets fill", async () => {
    const { outbound } = await createFlowSource({
      workload: "partner",
      stateDir: partner.directory,
      alwaysAccept: [],
      nft: inNetns(partner.host.netns, ["nft"]),
      localAddresses: () => partner.host.addresses,
    });
    const read = async () =>
      (await outbound?.kernel.read(() => Math.floor(Date.now() / 1000)))?.reading;
    await read();
    await partner.run("ip", "route", "add", "198.18.0.0/15", "via", db.address());
    await partner.nft(
      `add table ip route; add chain ip route out { type nat hook output priority -100; }; add rule ip route out ip daddr 198.19.0.1 tcp dport 80 dnat to ${db.address()}:8080`,
    );
    expect(await partner.peer.try({ protocol: "tcp", port: 80, address: "198.19.0.1" })).toBe(
      "open",
    );
    await db.run("ip", "address", "add", "198.19.0.2/32", "dev", "lo");
    expect(await partner.peer.try({ protocol: "tcp", port: 443, address: "198.19.0.2" })).toBe(
      "open",
    );
    await partner.run(process.execPath, "-e", CRAWLER);

    const reading = await read();
    expect([...(reading?.answered.keys() ?? [])]).toEqual([
      `${db.cidr()} 6 8080`,
      "198.19.0.2/32 6 443",
    ]);
    const crawled = reading?.members.filter(({ protocol }) => protocol === 17) ?? [];
    const packetsAt = (length: number) =>
      crawled.reduce((sum, flow) => sum + (flow.length === length ? flow.packets : 0), 0);
    expect([32, 24, 0].map(packetsAt)).toEqual([511, 1024, 465]);
    expect(reading).toMatchObject({ lost: 0, lostAnswers: 0 });
  });
});
