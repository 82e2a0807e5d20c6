import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { NAMES_FILE } from "@ringwall/agent";
import { Netlab } from "@ringwall/devenv";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { enforced, type RouteText } from "../../support/kernel/policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const CONNECTIONS = Number(process.env.RINGWALL_ROUTE_CONNECTIONS ?? "10000");
const V4 = "240.1.2.3";
const V6 = "fd5e:956f:5b7e::123";

kernelSuite("outbound routing", () => {
  let lab: Netlab;
  let caller: Machine;
  const servers: Machine[] = [];

  beforeAll(async () => {
    lab = await Netlab.open("r");
    caller = await Machine.add(lab, "caller", { addresses: ["10.1.0.9/16", "fd00:1::9/64"] });
    const ports = [
      { protocol: "tcp", port: 5432 },
      { protocol: "tcp", port: 6543 },
      { protocol: "udp", port: 53 },
    ] as const;
    for (const index of [1, 2, 3]) {
      const addresses = [`10.1.0.${index}/16`, `fd00:1::${index}/64`];
      servers.push(await Machine.add(lab, `s${index}`, { addresses, ports }));
    }
  });

  afterAll(async () => {
    for (const machine of [caller, ...servers]) await machine?.[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  const ends = (protocol: string, port: number, service: number, ...indexes: number[]) =>
    indexes.flatMap((index) => [
      `${protocol}/10.1.0.${index}:${port}@${service}`,
      `${protocol}/[fd00:1::${index}]:${port}@${service}`,
    ]);
  const route = (...splits: RouteText["splits"]): RouteText => ({
    outbound: "shop/database",
    v4: V4,
    v6: V6,
    splits,
  });
  const canary = (stable: number[]) =>
    route(
      { key: "version=v1", weight: 90, endpoints: ends("tcp", 5432, 5432, ...stable) },
      { key: "version=v2", weight: 10, endpoints: ends("tcp", 6543, 5432, 3) },
    );
  const tcp = { protocol: "tcp", address: V4, port: 5432 } as const;
  const enforce = (...routes: RouteText[]) => caller.enforce(enforced([], routes));
  const within = (count: number | undefined, share: number, tolerance = 0.02) => {
    const actual = (count ?? 0) / CONNECTIONS;
    expect(Math.abs(actual - share), `${actual} instead of ${share}`).toBeLessThan(tolerance);
  };

  it(`spreads ${CONNECTIONS} connections 90 to 10 over splits and evenly over endpoints`, async () => {
    await enforce(canary([1, 2]));
    const counts = await caller.peer.spread(tcp, CONNECTIONS);
    process.stdout.write(`routes 90/10 over ${CONNECTIONS}: ${JSON.stringify(counts)}\n`);
    expect(Object.keys(counts).sort()).toEqual(["s1", "s2", "s3"]);
    within((counts.s1 ?? 0) + (counts.s2 ?? 0), 0.9);
    within(counts.s3, 0.1);
    within(counts.s1, 0.45);
  });

  it("also spreads IPv6 and UDP traffic", async () => {
    const both = [...ends("tcp", 5432, 5432, 1, 2), ...ends("udp", 53, 5300, 1, 2)];
    await enforce(route({ key: "", weight: 100, endpoints: both }));
    const over6 = await caller.peer.spread({ ...tcp, address: V6 }, 400);
    expect(Object.keys(over6).sort()).toEqual(["s1", "s2"]);
    for (const address of [V4, V6]) {
      const udp = { protocol: "udp", address, port: 5300 } as const;
      const counts = await caller.peer.spread(udp, 400);
      expect(Object.keys(counts).sort()).toEqual(["s1", "s2"]);
      expect(counts.s1).toBeGreaterThan(100);
    }
  });

  it("sends no new connection to a removed endpoint, and keeps existing ones", {
    tags: "core",
  }, async () => {
    await enforce(canary([1, 2]));
    const keys = Array.from({ length: 20 }, (_, index) => `held${index}`);
    const names = await Promise.all(keys.map((key) => caller.peer.hold(key, tcp)));
    expect(names).toContain("s1");
    await enforce(canary([2]));
    const counts = await caller.peer.spread(tcp, 500);
    expect(counts.s1).toBeUndefined();
    expect(counts.silent).toBeUndefined();
    for (const key of keys) expect(await caller.peer.echo(key, ANSWER_MS)).toBe("open");
  });

  it("moves the unanswered connections of a removed endpoint, so that their ports are not caught", async () => {
    const only = (index: number) =>
      route({ key: "", weight: 1, endpoints: ends("tcp", 5432, 5432, index) });
    await enforce(only(1));
    await caller.peer.hold("open", tcp);
    await servers[0]?.sh(
      `nft 'table inet dead { chain in { type filter hook input priority 0; tcp flags syn drop; }; }'`,
    );
    const unanswered = () =>
      caller.sh(
        "conntrack -L -p tcp --state SYN_SENT 2>/dev/null; conntrack -L -f ipv6 -p tcp --state SYN_SENT 2>/dev/null",
      );
    for (const address of [V4, V6]) {
      expect(await caller.peer.spread({ ...tcp, address }, 20, 20, 100)).toEqual({ silent: 20 });
      expect(await unanswered()).toContain(`dst=${address} `);
    }
    await enforce(only(2));
    expect(await unanswered()).toBe("");
    expect(await caller.peer.echo("open", 20_000)).toBe("open");
    await servers[0]?.sh("nft delete table inet dead");
  });

  it("skips a split that has no endpoint in the address family", async () => {
    const only4 = { key: "a", weight: 90, endpoints: ["tcp/10.1.0.1:5432@5432"] };
    const both = { key: "b", weight: 10, endpoints: ends("tcp", 5432, 5432, 2) };
    await enforce(route(only4, both));
    expect(await caller.peer.spread({ ...tcp, address: V6 }, 50)).toEqual({ s2: 50 });
  });

  it("rejects connections that have no endpoint immediately", { tags: "core" }, async () => {
    await enforce(route({ key: "", weight: 100, endpoints: [] }));
    for (const address of [V4, V6]) {
      expect(await caller.peer.try({ protocol: "tcp", address, port: 5432 })).toBe("refused");
    }
    await enforce(canary([1]));
    expect(await caller.peer.try({ ...tcp, port: 9999 })).toBe("refused");
  });

  it("rejects the IPv6 address of a route that has stopped offering IPv6", async () => {
    await enforce({ ...canary([1]), v6: "" });
    expect(await caller.peer.try({ ...tcp, address: V6 }, 20_000)).toBe("refused");
  });

  it("spreads connections evenly over 1,200 endpoints", async () => {
    // Each server stands for 400 endpoints, which are next to each other in the tree of chains.
    for (const [at, server] of servers.entries()) {
      await server.sh(`ip route add local 10.${at + 2}.0.0/16 dev lo`);
      await caller.sh(`ip route add 10.${at + 2}.0.0/16 via ${server.address()}`);
    }
    const endpoints = Array.from({ length: 1200 }, (_, at) => {
      const number = (at % 400) + 1;
      return `tcp/10.${Math.floor(at / 400) + 2}.${number >> 8}.${number & 255}:5432@5432`;
    });
    await enforce(route({ key: "", weight: 100, endpoints }));
    const counts = await caller.peer.spread(tcp, CONNECTIONS);
    for (const name of ["s1", "s2", "s3"]) within(counts[name], 1 / 3, 0.025);
    const tracked = await caller.sh(`conntrack -L -d ${V4} 2>&1`);
    expect(new Set(tracked.match(/src=10\.[234]\.\S+/g)).size).toBeGreaterThan(500);
  });

  it("takes the source of the endpoint's network, and keeps one that was chosen on purpose", async () => {
    await caller.sh(`ip link add public type veth peer name uplink
      ip link set uplink up; ip link set public up
      ip address add 198.51.100.7/24 dev public; ip address add 2001:db8::7/64 dev public nodad
      ip address add 10.1.0.99/32 dev lo
      ip route replace default dev public; ip -6 route replace default dev public`);
    const sources = async (address: string, source?: string) => {
      await caller.forgetFlows();
      const attempt = { ...tcp, address, ...(source && { source }) };
      expect(await caller.peer.try(attempt, 20_000)).toBe("open");
      return /dst=(\S+) sport=5432 /.exec(await caller.sh("conntrack -L -p tcp 2>&1"))?.[1];
    };
    await enforce(route({ key: "", weight: 1, endpoints: ends("tcp", 5432, 5432, 1) }));
    expect(await sources(V4)).toBe("10.1.0.9");
    expect(await sources(V6)).toBe("fd00:1::9");
    expect(await sources(V4, "10.1.0.99")).toBe("10.1.0.99");
    await caller.sh(
      "ip route replace default dev eth0; ip -6 route replace default dev eth0; ip link del public",
    );
  });

  it("writes the names of outbound services to a file, and removes it with the rules", async () => {
    await enforce(canary([1]));
    const file = join(caller.directory, NAMES_FILE);
    const text = await readFile(file, "utf8");
    expect(text).toContain(`${V4} database.shop.ringwall.internal\n`);
    expect(text).toContain(`${V6} database.shop.ringwall.internal\n`);
    await caller.backend.remove();
    await expect(readFile(file)).rejects.toThrow("ENOENT");
  });
});
