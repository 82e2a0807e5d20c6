import { spawn } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { applyPolicy, FileStore, type PolicyRecord } from "@ringwall/agent";
import { inNetns, Netlab } from "@ringwall/devenv";
import { bodyDigest, type Canonical } from "@ringwall/rendered";
import { eventually } from "@ringwall/testkit";
import { EnforcementMode, type WorkloadPolicy } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { Machine } from "../../support/kernel/machine.ts";
import { enforced, policyOf } from "../../support/kernel/policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

/** A server that sends data continuously, unprompted. */
const TALKER = `
  require("node:net").createServer((socket) => {
    socket.on("error", () => {}).on("data", () => {});
    setInterval(() => socket.write("old "), 20);
  }).listen(7000, "0.0.0.0", () => console.log("ready"));
`;
/** Refuses the table of resets, as a kernel without `reject` does. A cut connection then stays open. */
const WITHOUT_RESETS = ["sh", "-c", '[ "$*" != "nft -f -" ] && exec "$@"', "sh"];
const FLIP_SECONDS = process.env.RINGWALL_FLIP_SECONDS?.split(",").map(Number) ?? [8, 60];

/**
 * Lists a host's table without counters and denied sets, which packets of cut flows keep changing.
 */
async function rulesOf(machine: Machine): Promise<string> {
  const table = await machine.nft("-s", "list", "table", "inet", "ringwall");
  return table.replaceAll(/^\tset denied\w+ \{$[\s\S]*?^\t\}$/gm, "");
}

kernelSuite("a policy change", () => {
  let lab: Netlab;
  let server: Machine;
  let cutter: Machine;
  let friend: Machine;
  let other: Machine;

  beforeAll(async () => {
    lab = await Netlab.open("c");
    const ports = [80, 81, 82, 22].map((port) => ({ protocol: "tcp", port }) as const);
    server = await Machine.add(lab, "server", {
      addresses: ["10.1.0.1/16", "fd00:1::1/64"],
      ports,
      backend: { cutEstablished: false },
    });
    cutter = await Machine.add(lab, "cutter", {
      addresses: ["10.1.0.9/16", "fd00:1::9/64"],
      ports,
      launcher: WITHOUT_RESETS,
      backend: { compile: { alwaysAccept: [{ protocol: "tcp", port: 22 }] } },
    });
    // On most hosts, other software also enables conntrack and uses its labels.
    await server.nft(`table inet others {
      chain input { type filter hook input priority 0; ct state new ct label 1 counter; }
    }`);
    friend = await Machine.add(lab, "friend", { addresses: ["10.1.0.2/16", "fd00:1::2/64"] });
    other = await Machine.add(lab, "other", { addresses: ["10.1.0.3/16", "fd00:1::3/64"] });
  });

  afterAll(async () => {
    for (const machine of [server, cutter, friend, other]) await machine?.[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  const to = (machine: Machine, port: number, family: 4 | 6 = 4) =>
    ({ protocol: "tcp", address: machine.address(family), port }) as const;

  it("leaves established connections open if the host is to be drained by hand", async () => {
    await server.enforce(enforced([{ to: "tcp 80", from: [friend.cidr()] }]));
    await friend.peer.hold("old", to(server, 80));
    await server.enforce(enforced([]));
    expect(await friend.peer.echo("old", ANSWER_MS)).toBe("open");
    expect(await friend.peer.try(to(server, 80))).toBe("silent");
  });

  for (const family of [4, 6] as const) {
    it(`cuts only the forbidden established IPv${family} flows, also without resets`, {
      tags: family === 4 ? "core" : [],
    }, async () => {
      const from = [friend.cidr(family), other.cidr(family)];
      await cutter.enforce(enforced([{ to: "tcp 80", from }]));
      await friend.peer.hold(`kept${family}`, to(cutter, 80, family));
      await other.peer.hold(`cut${family}`, to(cutter, 80, family));
      await other.peer.hold(`rescue${family}`, to(cutter, 22, family));
      await cutter.enforce(enforced([{ to: "tcp 80", from: [friend.cidr(family)] }]));
      expect(await friend.peer.echo(`kept${family}`, ANSWER_MS)).toBe("open");
      expect(await other.peer.echo(`rescue${family}`, ANSWER_MS)).toBe("open");
      expect(await other.peer.echo(`cut${family}`)).toBe("silent");
      await cutter.enforce(enforced([{ to: "tcp 80", from }]));
      expect(await other.peer.try(to(cutter, 80, family), ANSWER_MS)).toBe("open");
    });
  }

  it("is repaired so that forbidden connections made while the table was missing are dropped", {
    tags: "core",
  }, async () => {
    const closed = enforced([{ to: "tcp 80", from: [friend.cidr()] }]);
    await server.enforce(policyOf(EnforcementMode.VISIBILITY, []));
    await other.peer.hold("before", to(server, 80));
    await server.enforce(closed);
    await server.nft("delete", "table", "inet", "ringwall");
    await other.peer.hold("meanwhile", to(server, 80));
    await friend.peer.hold("friend", to(server, 80));
    await server.backend.repairDrift(closed);
    expect(await other.peer.echo("meanwhile")).toBe("silent");
    expect(await other.peer.echo("before", ANSWER_MS)).toBe("open");
    expect(await friend.peer.echo("friend", ANSWER_MS)).toBe("open");
  });

  it("is not bypassed by an ICMP error on a connection made while the table was missing", async () => {
    const closed = enforced([{ to: "tcp 80", from: [friend.cidr()] }]);
    await server.enforce(closed);
    await server.nft("delete", "table", "inet", "ringwall");
    await other.peer.hold("refuser", to(server, 80));
    // The client rejects the echo, so the server retransmits it with exponential backoff.
    await other.nft(`table ip refusing {
      chain input { type filter hook input priority 0; tcp sport 80 counter reject; }
    }`);
    await other.peer.echo("refuser", 100);
    await server.backend.repairDrift(closed);
    const refused = async () =>
      Number(/packets (\d+)/.exec(await other.nft("list", "table", "ip", "refusing"))?.[1]);
    const before = await refused();
    await eventually("it refuses one more", refused, (count) => count > before, 60_000);
    // The echo arrives only once, so the client must listen by then. It takes requests in order.
    const repeated = other.peer.echo("refuser", 60_000);
    await other.peer.tryAll([]);
    await other.nft("delete", "table", "ip", "refusing");
    expect(await repeated).toBe("open");
    expect(await other.peer.echo("refuser")).toBe("silent");
  });

  it.each([
    ["somebody had emptied a chain", "flush chain inet ringwall input"],
    ["somebody had flushed all rules", "flush ruleset"],
  ])("keeps a flow cut off after %s", async (_, script) => {
    const closed = enforced([{ to: "tcp 80", from: [friend.cidr()] }]);
    await cutter.enforce(enforced([{ to: "tcp 80", from: [friend.cidr(), other.cidr()] }]));
    await other.peer.hold(script, to(cutter, 80));
    await cutter.enforce(closed);
    expect(await other.peer.echo(script)).toBe("silent");
    await cutter.nft(script);
    await cutter.backend.repairDrift(closed);
    expect(await other.peer.echo(script)).toBe("silent");
  });

  it("cuts off a flow that is older than the host's first rules", async () => {
    const old = await Machine.add(lab, "old", {
      addresses: ["10.1.0.20/16"],
    });
    const [ip = "ip", ...args] = inNetns(old.host.netns, [process.execPath, "-e", TALKER]);
    const talker = spawn(ip, args, { stdio: ["ignore", "pipe", "inherit"] });
    try {
      const heard = createInterface({ input: talker.stdout })[Symbol.asyncIterator]();
      await heard.next();
      await other.peer.hold("older", { protocol: "tcp", address: old.address(), port: 7000 });
      await old.enforce(enforced([]));
      await old.backend.settle();
      expect(await old.run("ss", "-Htn", "state", "established", "sport = 7000")).toBe("");
      expect(old.backend.problems.values().some(Boolean)).toBe(false);
    } finally {
      talker.kill("SIGKILL");
      await old[Symbol.asyncDispose]();
    }
  });

  it("keeps the old ruleset and the old file when it is refused", { tags: "core" }, async () => {
    const directory = await mkdtemp(join(tmpdir(), "ringwall-refused-"));
    const store = new FileStore("server", directory);
    const good = record(enforced([{ to: "tcp 80", from: [friend.cidr()] }]));
    const bad = record(enforced([{ to: "tcp 80", from: ["::ffff:10.0.0.0/104"] }]));
    const order = { previous: undefined, installed: false };
    await store.probe();
    expect(await applyPolicy(server.backend, store, { record: good, ...order })).toEqual({
      kind: "applied",
    });
    const before = await rulesOf(server);
    const file = await readFile(join(directory, "policy"));
    const outcome = await applyPolicy(server.backend, store, { record: bad, ...order });
    expect(outcome).toEqual({
      kind: "refused",
      detail: expect.stringContaining("is an IPv4-mapped prefix; write 10.0.0.0/8"),
    });
    expect(await rulesOf(server)).toBe(before);
    expect(await readFile(join(directory, "policy"))).toEqual(file);
    expect((await store.load()).record?.digest).toBe(good.digest);
    expect(await friend.peer.try(to(server, 80), ANSWER_MS)).toBe("open");
    await rm(directory, { recursive: true });
  });

  it("keeps the ruleset when the kernel itself refuses a load", async () => {
    const policy = enforced([{ to: "tcp 80", from: [friend.cidr()] }]);
    await server.enforce(policy);
    // The second command names a missing chain, so the whole transaction fails and the table must
    // stay as it was.
    const before = await rulesOf(server);
    await expect(
      server.nft("delete table inet ringwall; add rule inet ringwall nochain accept"),
    ).rejects.toThrow();
    expect(await rulesOf(server)).toBe(before);
    expect(await server.backend.repairDrift(policy)).toEqual({ repaired: 0, detail: "" });
  });

  it.each(FLIP_SECONDS)(
    "drops no allowed flow and passes no denied one while policies flip for %i s",
    {
      timeout: (Math.max(...FLIP_SECONDS) + 60) * 1000,
    },
    async (seconds) => {
      // Every policy allows port 80 from `friend` and none allows port 82. Everything else changes.
      const stay = { id: "stay/tcp", to: "tcp 80", from: [friend.cidr(), friend.cidr(6)] };
      const crowd = Array.from({ length: 500 }, (_, i) => `10.7.${i >> 8}.${i & 255}/32`);
      const first = enforced([stay, { id: "a/tcp", to: "tcp 81", from: crowd }]);
      const widened = { ...stay, from: ["10.1.0.0/24", friend.cidr(), friend.cidr(6)] };
      const flips = [
        first,
        enforced([stay, { id: "a/tcp", to: "tcp 81", from: [...crowd, other.cidr()] }]),
        enforced([stay]),
        enforced([widened, { id: "b/udp", to: "udp 80-90", from: ["0.0.0.0/0", "::/0"] }]),
        first,
      ];
      await server.enforce(first);
      const options = { durationMs: seconds * 1000, timeoutMs: 5000, width: 8 };
      const quick = { durationMs: seconds * 1000, timeoutMs: 250, width: 8 };
      let running = true;
      let flipped = 0;
      const kinds: Record<string, number> = {};
      const flipping = (async () => {
        while (running) {
          const how = await server.enforce(flips[flipped++ % flips.length] ?? first);
          kinds[how] = (kinds[how] ?? 0) + 1;
        }
      })();
      const [allowed4, allowed6, denied4, denied6] = await Promise.all([
        friend.peer.hammer(to(server, 80), options),
        friend.peer.hammer(to(server, 80, 6), options),
        other.peer.hammer(to(server, 82), quick),
        other.peer.hammer(to(server, 82, 6), quick),
      ]);
      running = false;
      await flipping;
      process.stdout.write(
        `I5: ${flipped} flips ${JSON.stringify(kinds)}, allowed ${JSON.stringify([allowed4, allowed6])}, denied ${JSON.stringify([denied4, denied6])}\n`,
      );
      for (const allowed of [allowed4, allowed6]) expect(Object.keys(allowed)).toEqual(["open"]);
      for (const denied of [denied4, denied6]) expect(Object.keys(denied)).toEqual(["silent"]);
      expect(flipped).toBeGreaterThan(seconds);
    },
  );

  it("switches modes without interrupting an allowed flow", async () => {
    const rules = [{ to: "tcp 80", from: [friend.cidr()] }];
    await server.enforce(enforced(rules));
    let running = true;
    const flipping = (async () => {
      for (let round = 0; running; round += 1) {
        const mode = round % 2 === 0 ? EnforcementMode.SIMULATION : EnforcementMode.ENFORCED;
        await server.enforce(policyOf(mode, rules));
      }
    })();
    const options = { durationMs: 2000, timeoutMs: 5000, width: 8 };
    const counts = await friend.peer.hammer(to(server, 80), options);
    running = false;
    await flipping;
    expect(Object.keys(counts)).toEqual(["open"]);
  });
});

function record(policy: Canonical<WorkloadPolicy>): PolicyRecord {
  return { workload: "server", epoch: 1n, digest: bodyDigest(policy), inputs: undefined, policy };
}
