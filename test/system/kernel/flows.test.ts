import { spawn } from "node:child_process";
import { once } from "node:events";
import { inNetns, Netlab, runTool } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { EnforcementMode, FlowGapKind } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Machine } from "../../support/kernel/machine.ts";
import { enforced, policyOf } from "../../support/kernel/policies.ts";
import { type SeenText, Witness } from "../../support/kernel/witness.ts";
import { kernelSuite } from "./kernel-suite.ts";
import { sendRaw } from "./raw-packets.ts";

/** Sends a datagram to each of 18,000 ports. */
const FLOOD = `
  const socket = require("node:dgram").createSocket("udp4");
  const send = (port) =>
    port < 28_000
      ? socket.send("x", port, process.argv[1], () => setImmediate(send, port + 1))
      : socket.close();
  send(10_000);
`;
/** A server that sends data continuously, unprompted. */
const TALKER = `
  const { createServer } = require("node:net");
  const talk = (socket) => setInterval(() => socket.write("x"), 20);
  createServer(talk).listen(7000, process.argv[1], () => console.log("listens"));
`;
/** The source port from which a host connects to TALKER. */
const OWN_PORT = 40_001;
/** Connects to TALKER and then only receives. */
const LISTENER = `
  const options = { host: process.argv[1], port: 7000, localPort: ${OWN_PORT} };
  require("node:net").connect(options, () => console.log("connected")).resume();
`;
/** Receives UDP on port 514 and on a high port, and accepts TCP on another. Never replies. */
const RECEIVER = `
  const bind = (port) => new Promise((done) => require("node:dgram").createSocket("udp4").bind(port, done));
  const server = require("node:net").createServer((socket) => socket.on("error", () => {}));
  const listen = new Promise((done) => server.listen(45000, done));
  Promise.all([bind(514), bind(45001), listen]).then(() => console.log("listens"));
`;
/** Sends one datagram to each of a list of address:port. */
const SENDER = `
  const socket = require("node:dgram").createSocket("udp4");
  socket.bind(async () => {
    socket.setBroadcast(true);
    for (const [address, port] of process.argv[1].split(",").map((each) => each.split(":"))) {
      await new Promise((done) => socket.send("x", Number(port), address, done));
    }
    console.log("sent");
  });
`;
const RESCUE = [{ protocol: "tcp", port: 22 }] as const;

kernelSuite("recorded flows", () => {
  let lab: Netlab;
  let server: Machine;
  let friend: Machine;
  let stranger: Machine;
  let policy: ReturnType<typeof enforced>;
  let witness: Witness;

  beforeAll(async () => {
    lab = await Netlab.open("f");
    server = await Machine.add(lab, "server", {
      addresses: ["10.1.0.1/16", "fd00:1::1/64"],
      ports: [
        ...[22, 80, 443].map((port) => ({ protocol: "tcp", port }) as const),
        { protocol: "udp", port: 53 },
      ],
      backend: { compile: { alwaysAccept: RESCUE } },
    });
    friend = await Machine.add(lab, "friend", {
      addresses: ["10.1.0.2/16", "fd00:1::2/64", "203.0.113.7/24"],
    });
    stranger = await Machine.add(lab, "stranger", { addresses: ["10.1.0.3/16", "fd00:1::3/64"] });
    const from = [friend.cidr(4), friend.cidr(6)];
    const rules = [`tcp 80,81,443,45000,${OWN_PORT}`, "udp 53", "icmp"].map((text) => ({
      to: text,
      from,
    }));
    policy = enforced(rules);
    await server.enforce(policy);
    for (const family of [4, 6] as const) {
      await friend.peer.hold(`old${family}`, to("tcp", 443, family));
    }
    witness = await Witness.start(server, policy, RESCUE);
  });

  afterAll(async () => {
    await witness?.[Symbol.asyncDispose]();
    for (const machine of [server, friend, stranger]) await machine?.[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  const to = (protocol: "tcp" | "udp" | "icmp", port = 0, family: 4 | 6 = 4) => ({
    protocol,
    port,
    address: server.address(family),
  });

  for (const family of [4, 6] as const) {
    it(`are listed with their counts on IPv${family}`, {
      tags: family === 4 ? "core" : [],
    }, async () => {
      const [known, foreign] = [friend.cidr(family), stranger.cidr(family)];
      for (const port of [80, 80, 80, 81]) await friend.peer.try(to("tcp", port, family));
      for (const protocol of ["udp", "icmp"] as const) {
        await friend.peer.try(to(protocol, protocol === "udp" ? 53 : 0, family));
      }
      await stranger.peer.try(to("tcp", 80, family), 500);
      await stranger.peer.try(to("tcp", 22, family));
      const allowed = { open: 0, verdict: "ALLOWED", answer: "UNSPECIFIED" };
      const icmp = family === 4 ? 1 : 58;
      const isThird = ({ count, answer }: SeenText) => count >= 3 && answer === "ANSWERED";
      expect(await witness.told(`${known} 6 80`, isThird)).toEqual({
        ...allowed,
        count: 3,
        answer: "ANSWERED",
      });
      expect(await witness.told(`${known} 17 53`)).toEqual({
        ...allowed,
        count: 1,
        answer: "ANSWERED",
      });
      expect(await witness.told(`${known} ${icmp} 0`)).toEqual({ ...allowed, count: 1 });
      const isUnanswered = ({ answer }: SeenText) => answer === "UNANSWERED";
      expect(await witness.told(`${known} 6 81`, isUnanswered)).toMatchObject({ count: 1 });
      expect(await witness.told(`${foreign} 6 80`, isUnanswered)).toMatchObject({
        count: 1,
        verdict: "NOT_ALLOWED",
      });
      expect(await witness.told(`${foreign} 6 22`)).toMatchObject({ verdict: "ALWAYS_ACCEPTED" });
      expect(await witness.told(`${known} 6 443`)).toEqual({
        ...allowed,
        count: 0,
        open: 1,
        answer: "ANSWERED",
      });
      expect(witness.gaps).toEqual([]);
    });
  }

  it("report distant sources by prefix", async () => {
    const attempt = { ...to("tcp", 80), source: "203.0.113.7" };
    await friend.peer.try(attempt, 500);
    expect(await witness.told("203.0.113.0/24 6 80")).toMatchObject({
      count: 1,
      verdict: "NOT_ALLOWED",
    });
  });

  it("exclude replies to an outbound connection that conntrack picked up midstream", async () => {
    using talker = run(friend, TALKER, friend.address());
    await talker.line;
    using listener = run(server, LISTENER, friend.address());
    await listener.line;
    const before = await witness.told(`${friend.cidr()} 6 443`);
    await server.forgetFlows();
    await eventually("the kernel tracks it again", () => trackedFrom(server, 7000));
    await friend.peer.try(to("tcp", 443));
    await witness.told(`${friend.cidr()} 6 443`, ({ count }) => count > before.count);
    expect([...witness.flows.keys()]).not.toContain(`${friend.cidr()} 6 ${OWN_PORT}`);
  });

  it("distinguish closed UDP ports, listening ports and former ephemeral ports", async () => {
    const expectAnswer = async (target: string, expected: string) => {
      const key = `${friend.cidr()} ${target}`;
      const { answer } = await witness.told(key, (seen) => seen.answer === expected);
      expect(answer, target).toBe(expected);
    };
    {
      using receiver = run(server, RECEIVER, "");
      await receiver.line;
      const unicast = [514, 2601, 45_001].map((port) => `${server.address()}:${port}`);
      using sender = run(friend, SENDER, [...unicast, "10.1.255.255:2602"].join());
      await sender.line;
      await friend.peer.try(to("tcp", 45_000), 500);
      for (const open of ["17 514", "17 45001", "6 45000"]) await expectAnswer(open, "ANSWERED");
      for (const closed of ["17 2601", "17 2602"]) await expectAnswer(closed, "UNANSWERED");
    }
    for (const past of ["17 45001", "6 45000"]) await expectAnswer(past, "EPHEMERAL");
    await expectAnswer("17 514", "ANSWERED");
  });

  it("count UDP to a published port as real traffic, although the host has no socket", async () => {
    const sysctl = inNetns(server.host.netns, [
      "sh",
      "-c",
      "echo 1 >/proc/sys/net/ipv4/ip_forward",
    ]);
    await runTool(sysctl[0] ?? "ip", sysctl.slice(1));
    await server.nft(
      `add table ip publisher; add chain ip publisher pre { type nat hook prerouting priority -100; }; add rule ip publisher pre udp dport 45002 dnat to ${stranger.address()}:514`,
    );
    using sender = run(friend, SENDER, `${server.address()}:45002`);
    await sender.line;
    const seen = await witness.told(`${friend.cidr()} 17 45002`);
    await server.nft("delete", "table", "ip", "publisher");
    expect(seen.answer).toBe("ANSWERED");
  });

  it("include other IP protocols, also once their connection is established", async () => {
    await server.enforce(policyOf(EnforcementMode.SIMULATION, []));
    await sendRaw(friend, server, 112);
    await sendRaw(server, friend, 112);
    await sendRaw(friend, server, 112, 4);
    await server.enforce(policy);
    expect(await witness.told(`${friend.cidr()} 112 0`, ({ count }) => count > 1)).toMatchObject({
      verdict: "NOT_ALLOWED",
      answer: "UNSPECIFIED",
    });
  });

  it("report a gap when another process flushes their set", { tags: "core" }, async () => {
    await server.nft("flush", "set", "inet", "ringwall_seen", "near4_ports");
    await eventually(
      "the gap is told of",
      () => witness.gaps.map(({ kind }) => kind),
      (kinds) => kinds.includes(FlowGapKind.TABLE_REMOVED),
      30_000,
    );
  });

  it("report a gap with the exact number of flows that did not fit in a full set", async () => {
    const count = "udp dport 10000-60000 counter";
    await server.nft(
      `add table inet foreign; add chain inet foreign input { type filter hook input priority -200; }; add rule inet foreign input ${count}`,
    );
    const [ip = "ip", ...args] = inNetns(friend.host.netns, [process.execPath, "-e", FLOOD]);
    await runTool(ip, [...args, server.address()]);
    const counted = await server.nft("list", "table", "inet", "foreign");
    const came = Number(/packets (\d+)/.exec(counted)?.[1]);
    await server.nft("delete", "table", "inet", "foreign");
    expect(came).toBeGreaterThan(17_000);
    await witness[Symbol.asyncDispose]();
    witness = await Witness.start(server, policy, RESCUE);
    await eventually("the page is here", () => witness.isWhole && witness.flows.size > 16_000);
    const noted = [...witness.flows].filter(([key]) => /^10.1.0.2.32 17 [12]\d{4}$/.test(key));
    const lost = witness.gaps.filter(({ kind }) => kind === FlowGapKind.SET_FULL);
    expect(lost).toHaveLength(1);
    expect(noted.length + Number(lost[0]?.lost)).toBe(came);
  });
});

/** Runs a Node script in a machine's namespace. `line` resolves to its first output. */
function run(machine: Machine, script: string, argument: string) {
  const command = [process.execPath, "-e", script, argument];
  const [ip = "ip", ...args] = inNetns(machine.host.netns, command);
  const child = spawn(ip, args, { stdio: ["ignore", "pipe", "inherit"] });
  const line = once(child.stdout, "data").then(([data]) => `${data}`.trim());
  return { line, [Symbol.dispose]: () => child.kill() };
}

/** True if the machine's conntrack table has a TCP connection with this port. */
async function trackedFrom({ host }: Machine, port: number): Promise<boolean> {
  const [ip = "ip", ...args] = inNetns(host.netns, ["conntrack", "-L", "-p", "tcp"]);
  return (await runTool(ip, args)).includes(`port=${port} `);
}
