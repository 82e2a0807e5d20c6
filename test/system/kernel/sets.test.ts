import { spawn } from "node:child_process";
import { inNetns, Netlab } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type Call, expectOpen, expectSilent } from "../../support/kernel/calls.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const WHOLE = "loaded whole";
const STEP = "changed peers";
const RULES = "changed rules";

/** Sends datagrams to port 9 until it is killed. */
const FLOOD = `
  const socket = require("node:dgram").createSocket("udp4");
  const send = () => socket.send("x", 9, process.argv[1], () => setImmediate(send));
  for (let at = 0; at < 16; at += 1) send();
`;
const MOVES = 200;

kernelSuite("updating peer sets", () => {
  let lab: Netlab;
  let server: Machine;
  let caller: Machine;

  beforeAll(async () => {
    lab = await Netlab.open("s");
    server = await Machine.add(lab, "server", {
      addresses: ["10.1.0.1/8", "fd00:1::1/64"],
      ports: [80, 81].map((port) => ({ protocol: "tcp", port }) as const),
    });
    caller = await Machine.add(lab, "caller", { addresses: ["10.2.3.4/8", "fd00:1::2/64"] });
  });

  afterAll(async () => {
    for (const machine of [server, caller]) await machine?.[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  const call = (family: 4 | 6 = 4, port = 80): Call => ({
    from: caller,
    protocol: "tcp",
    address: server.address(family),
    port,
  });
  const peers = (...from: string[]) => server.enforce(enforced([{ to: "tcp 80", from }]));
  const startFlood = () => {
    const [ip = "ip", ...args] = inNetns(caller.host.netns, [process.execPath, "-e", FLOOD]);
    return spawn(ip, [...args, server.address()], { stdio: "ignore" });
  };
  const noDrift = async (...from: string[]) => {
    const policy = enforced([{ to: "tcp 80", from }]);
    expect(await server.backend.repairDrift(policy)).toEqual({ repaired: 0, detail: "" });
  };

  it.each([
    [["10.0.0.0/8", "10.0.0.1/32"]],
    [["::/0", "fd00:1::2/128"]],
    [["0.0.0.0/0", "10.2.0.0/16", "10.2.3.0/24", "10.2.3.4/32", "::/0", "fd00::/8"]],
    [["10.2.3.0/25", "10.2.3.128/25", "10.2.2.0/24"]],
  ])("installs overlapping and adjacent peers %j", async (from) => {
    await peers(...from);
    const families = [4, 6] as const;
    for (const family of families) {
      const wanted = from.some((each) => each.includes(":") === (family === 6));
      await (wanted ? expectOpen : expectSilent)(call(family));
    }
    await noDrift(...from);
  });

  it("widens and narrows a prefix in place, back and forth", { tags: "core" }, async () => {
    const rest = ["172.16.0.0/12", "192.168.0.0/24"];
    await peers("10.9.9.0/24", ...rest);
    await expectSilent(call());
    for (let round = 0; round < 3; round += 1) {
      expect(await peers("10.2.0.0/16", ...rest)).toBe(STEP);
      await expectOpen(call());
      expect(await peers("10.2.3.0/24", ...rest)).toBe(STEP);
      await expectOpen(call());
      expect(await peers("10.2.4.0/24", ...rest)).toBe(STEP);
      await expectSilent(call());
      await noDrift("10.2.4.0/24", ...rest);
    }
  });

  it("moves a host between its plain set and a prefix that covers it", async () => {
    const rest = ["10.99.0.0/16", "10.98.0.1/32"];
    await peers("10.2.3.4/32", ...rest);
    await expectOpen(call());
    expect(await peers("10.2.3.4/32", "10.2.0.0/16", ...rest)).toBe(STEP);
    await expectOpen(call());
    expect(await peers("10.2.3.4/32", ...rest)).toBe(STEP);
    await expectOpen(call());
    expect(await peers(...rest)).toBe(STEP);
    await expectSilent(call());
    await noDrift(...rest);
  });

  it("loses no packet of an address that moves between rules", { timeout: 120_000 }, async () => {
    const [host, rest] = [caller.cidr(), "10.98.0.1/32"];
    // The more sets lie between the two rules, the more likely a packet is between them during an
    // update.
    const between = Array.from({ length: 200 }, (_, at) => ({ id: `b${at}/udp`, from: [rest] }));
    const policies = [true, false].map((isFirst) => {
      const ends = [
        { id: "a/udp", from: isFirst ? [host, rest] : [rest] },
        { id: "c/udp", from: isFirst ? [rest] : [host, rest] },
      ];
      return enforced([...ends, ...between].map((rule) => ({ ...rule, to: "udp 9" })));
    });
    const [first = enforced([]), second = first] = policies;
    await server.enforce(first);
    const flood = startFlood();
    try {
      for (let move = 0; move < MOVES; move += 1) {
        expect(await server.enforce(move % 2 === 0 ? second : first)).toBe(STEP);
      }
    } finally {
      flood.kill();
    }
    const { rulePackets, wouldDrops } = await server.counters();
    expect(Number(rulePackets.get("a/udp")) + Number(rulePackets.get("c/udp"))).toBeGreaterThan(0);
    expect(wouldDrops.filter(({ port }) => port === 9)).toEqual([]);
  });

  it("loses no packet of a rule that moves between sections", { timeout: 120_000 }, async () => {
    const others = (from: number) =>
      Array.from({ length: 40 }, (_, at) => ({
        id: `b${1000 + from + at}/udp`,
        from: ["10.98.0.1/32"],
      }));
    const last = { id: "c/udp", from: [caller.cidr()] };
    const policy = (from: number) =>
      enforced([...others(from), last].map((rule) => ({ ...rule, to: "udp 9" })));
    const section = async () => {
      const table = await server.nft("list", "table", "inet", "ringwall");
      return /chain (rules_in_ordinary_r\d+) \{[^}]*"c\/udp"/.exec(table)?.[1];
    };
    await server.enforce(policy(0));
    const first = await section();
    const denied = await server.packets("denied");
    const flood = startFlood();
    try {
      await eventually(
        "packets come",
        async () => ((await server.counters()).rulePackets.get(last.id) ?? 0n) > 0n,
      );
      for (let move = 1; move <= MOVES; move += 1) {
        expect(await server.enforce(policy(move))).toBe(RULES);
      }
    } finally {
      flood.kill();
    }
    expect(await server.packets("denied")).toBe(denied);
    expect(await section()).not.toBe(first);
    expect(await server.backend.repairDrift(policy(MOVES))).toEqual({ repaired: 0, detail: "" });
  });

  it("loads 65,536 peers, updates one incrementally, and removes them all", async () => {
    const many = Array.from({ length: 65_536 }, (_, i) => `11.0.${(i >> 8) & 255}.${i & 255}/32`);
    const load = await peers(...many);
    expect(load).toBe(WHOLE);
    await expectSilent(call());
    expect(await peers(...many.slice(1), "10.2.3.4/32")).toBe(STEP);
    await expectOpen(call());
    await noDrift(...many.slice(1), "10.2.3.4/32");
    expect(await peers(...many)).toBe(STEP);
    await expectSilent(call());
    expect(await peers()).toBe(WHOLE);
    expect(await server.nft("list", "table", "inet", "ringwall")).not.toContain("r0_hosts4");
  });

  it("removes a rule and adds it again without affecting the others", async () => {
    const rule = (port: number) => ({
      id: `${port}/tcp`,
      to: `tcp ${port}`,
      from: ["10.2.3.4/32"],
    });
    await server.enforce(enforced([rule(80), rule(81)]));
    await expectOpen(call(4, 80), call(4, 81));
    expect(await server.enforce(enforced([rule(81)]))).toBe(RULES);
    await expectSilent(call(4, 80));
    await expectOpen(call(4, 81));
    const both = enforced([rule(80), rule(81)]);
    expect(await server.enforce(both)).toBe(RULES);
    await expectOpen(call(4, 80), call(4, 81));
    expect(await server.backend.repairDrift(both)).toEqual({ repaired: 0, detail: "" });
  });

  it("reads its rules back when another table of the arp family exists", async () => {
    await server.nft("add table arp theirs; add chain arp theirs c; add rule arp theirs c counter");
    const rule = { id: "81/tcp", to: "tcp 81", from: ["10.2.3.4/32"] };
    await server.enforce(enforced([{ ...rule, id: "80/tcp", to: "tcp 80" }]));
    const policy = enforced([rule]);
    expect(await server.enforce(policy)).toBe(RULES);
    expect(await server.backend.repairDrift(policy)).toEqual({ repaired: 0, detail: "" });
    expect([...(await server.counters()).rulePackets.keys()]).toEqual(["81/tcp"]);
    await server.nft("delete", "table", "arp", "theirs");
  });

  it("falls back to a full load when the live set has drifted", { tags: "core" }, async () => {
    await peers("10.2.3.4/32", "10.2.3.5/32");
    const [set = ""] = /r\d+_hosts4/.exec(await server.nft("list", "sets")) ?? [];
    await server.nft("delete", "element", "inet", "ringwall", set, "{ 10.2.3.5 }");
    expect(await peers("10.2.3.4/32", "10.2.3.6/32")).toBe(WHOLE);
    await expectOpen(call());
    await server.nft("delete", "table", "inet", "ringwall");
    expect(await peers("10.2.3.4/32", "10.2.3.7/32")).toBe(WHOLE);
    await noDrift("10.2.3.4/32", "10.2.3.7/32");
  });
});
