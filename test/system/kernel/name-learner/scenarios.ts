/** What a learner does about faults of its own parts and of the host. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { Session } from "node:inspector";
import { DNS_TABLE, learningChains, nameSetName, nameSets } from "@ringwall/domain-names";
import { TableDriver } from "@ringwall/nftables";
import { CommandSender } from "../../../../packages/host/domain-names/src/worker/command-sender.ts";
import { PacketQueue } from "../../../../packages/host/domain-names/src/worker/packet-queue.ts";
import { serveDns, takeClients } from "../../../support/dns/resolver.ts";
import { type LearnerHost, PATTERN, RESOLVER, sh, TABLE, until } from "./learner-host.ts";

type Scenarios = Readonly<Record<string, (host: LearnerHost) => Promise<void>>>;

/** Runs `fault`, and expects the old address to stay and new ones to be learned. */
async function expectRecovery(host: LearnerHost, fault: () => Promise<void>): Promise<void> {
  await host.load();
  const known = await host.ask();
  await fault();
  await until(() => host.learns());
  await host.load();
  assert((await host.listed()).has(known));
}

export const SCENARIOS: Scenarios = {
  "starts no thread without patterns, and removes a stale table": async (host) => {
    await sh(`nft add table ${DNS_TABLE}`);
    await host.load([]);
    await until(async () => !(await host.hasDnsTable()));
    assert.deepEqual([host.workers, host.learner.isActive], [[], false]);
  },

  "fills every table, and ends its thread after the last pattern": async (host) => {
    const tables = [TABLE, "inet second"];
    for (const table of tables) await host.load([PATTERN], table);
    const address = await host.ask();
    for (const table of tables) {
      assert((await host.listed(PATTERN, table)).has(address));
      assert(await host.hasDnsTable());
      await host.load([], table);
    }
    assert.equal(await host.hasDnsTable(), false);
    assert.deepEqual(
      host.workers.map(({ threadId }) => threadId),
      [-1],
    );
    assert.equal((await host.learner.counts()).answers, 1);
  },

  "follows the guests, and takes no command with another secret": async (host) => {
    const demand = (...clients: string[]) => ({
      patterns: [PATTERN],
      clients,
      otherGuests: ["10.0.0.9"],
    });
    const clients = async () => [
      ...(await host.dnsSet("clients4")),
      ...(await host.dnsSet("clients6")),
    ];
    await host.learner.commit(TABLE, demand("10.0.0.1"), []);
    await host.learner.prepare(TABLE, demand("fd00::2"));
    assert.deepEqual(await clients(), ["10.0.0.1", "fd00::2"]);
    await host.learner.commit(TABLE, demand("fd00::2"), []);
    const other = new CommandSender();
    await other.connect();
    other.send("addClient", "10.0.0.3");
    assert.deepEqual(await clients(), ["fd00::2"]);
    await host.restart({ observe: true });
    await host.learner.commit(TABLE, demand(), []);
    assert.deepEqual(await clients(), ["10.0.0.9"]);
  },

  "holds answers before the first rule is in force": (host) =>
    host.load([PATTERN], TABLE, () => until(async () => (await host.dnsSet("alive")).length > 0)),

  "catches up with the answers and expiries during a load": async (host) => {
    await host.load();
    await host.ask({ ttl: 1 });
    let added = "";
    await host.load([PATTERN], TABLE, async () => {
      await until(async () => (await host.listed()).size === 0);
      added = await host.ask();
    });
    assert.deepEqual([...(await host.listed()).keys()], [added]);
  },

  "adopts addresses for two hours, and never extends their life": async (host) => {
    await host.load();
    const recent = await host.ask();
    await sh(`nft add element ${TABLE} ${nameSetName(PATTERN, "ip")} { 192.0.2.1 timeout 600s }`);
    await host.restart();
    await host.load();
    const listed = await host.listed();
    for (const [address, most] of [
      [recent, 7200],
      ["192.0.2.1", 600],
    ] as const) {
      const seconds = listed.get(address) ?? 0;
      assert(seconds <= most && seconds > most - 120, `${address} has ${seconds} s`);
    }
  },

  "gives each of 1,024 patterns its own addresses": async (host) => {
    const patterns = Array.from({ length: 1024 }, (_, n) => `*.zone${n}.test`);
    await host.load(patterns);
    const given: string[] = [];
    for (const pattern of patterns) given.push(await host.ask({ pattern }));
    await host.restart();
    await host.learner.prepare(TABLE, { patterns, clients: [], otherGuests: [] });
    const adopted = (await host.learner.list()).map(({ name, address }) => [name, address]);
    assert.deepEqual(
      adopted,
      patterns.map((pattern, at) => [pattern, given[at]]),
    );
  },

  "works without IPv6, and beside a program that has its queue number": async (host) => {
    await sh("echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6");
    await PacketQueue.open(undefined, {
      packet: () => assert.fail("the other program got a packet"),
      heartbeat: () => undefined,
    });
    await host.load();
    assert(await host.learns());
    assert.deepEqual(host.problems, []);
  },

  "trusts a link-local resolver only in its zone": async (host) => {
    await sh("ip address add fe80::53/64 dev lo nodad");
    await until(async () => (await sh("ip -6 route show table local")).includes("fe80::53"));
    await serveDns(["fe80::53%lo"]);
    await host.load();
    for (const [zone, isTrusted] of [
      ["%lo", true],
      ["%eth9", false],
      ["%1", true],
      ["", true],
    ] as const) {
      await host.learner.setResolvers([`fe80::53${zone}`]);
      assert.equal(await host.learns("fe80::53%lo"), isTrusted, zone);
    }
  },

  "reports missing and invalid resolvers": async (host) => {
    await host.load();
    for (const resolvers of [[], ["dns.test"], [RESOLVER]])
      await host.learner.setResolvers(resolvers);
    assert.deepEqual(host.problems, [
      "no resolver is trusted: set --dns-resolvers",
      'the resolver "dns.test" is not an IP address',
      undefined,
    ]);
    assert(await host.learns());
  },

  "leaves DNS alone while its self-test fails, and tries again": async (host) => {
    await sh(
      "nft -f -",
      "table inet other { chain out { type filter hook output priority -390; udp sport > 53 udp dport > 53 drop; }; }\n",
    );
    await host.load();
    assert.match(host.learner.problem ?? "", /test packet on loopback did not reach/);
    assert.equal(await host.learns(), false);
    await sh("nft delete table inet other");
    await until(() => host.learner.problem === undefined);
    assert(await host.learns());
  },

  "repairs its table": async (host) => {
    await host.load();
    const { lister } = new TableDriver({ table: DNS_TABLE });
    const countRules = async () => (await lister.listTerse())?.rules.length;
    const rules = await countRules();
    for (const damage of [`flush chain ${DNS_TABLE} query`, `delete table ${DNS_TABLE}`]) {
      await sh(`nft ${damage}`);
      await until(
        async () => (await countRules()) === rules && (await host.dnsSet("alive")).length > 0,
      );
      assert(await host.learns());
    }
  },

  "loses no held answer when a table is checked": async (host) => {
    await host.load();
    const { relayPid } = host;
    process.kill(relayPid, "SIGSTOP");
    const asking = host.ask();
    await until(async () => (await takeClients()).length > 0);
    const chains = learningChains([PATTERN]);
    const table = { name: TABLE, addressSets: [], dynamicSets: nameSets([PATTERN]), chains };
    assert((await new TableDriver({ table: TABLE }).check(table)).ok);
    process.kill(relayPid, "SIGCONT");
    await asking;
  },

  "releases the held answers when its process is killed": async (host) => {
    const code = `const { LearnerHost } = await import("${import.meta.resolve("./learner-host.ts")}");
      await new LearnerHost().load();
      console.log("ready");
      setInterval(() => {}, 1000);`;
    const agent = spawn(process.execPath, ["--input-type=module", "-e", code], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    await once(agent.stdout, "data");
    const readQueue = () =>
      readFileSync("/proc/net/netfilter/nfnetlink_queue", "utf8").trim().split(/\s+/).map(Number);
    const [, relayPid = Number.NaN] = readQueue();
    process.kill(relayPid, "SIGSTOP");
    const asking = host.ask();
    await until(() => Number(readQueue()[2]) > 0);
    agent.kill("SIGKILL");
    await once(agent, "exit");
    process.kill(relayPid, "SIGCONT");
    await asking;
    await until(() => readQueue().length === 1);
    await sh(`nft delete table ${DNS_TABLE}`);
  },

  "keeps its relay after SIGTERM, and replaces it after SIGKILL": (host) =>
    expectRecovery(host, async () => {
      const { relayPid } = host;
      process.kill(relayPid, "SIGTERM");
      assert(await host.learns());
      assert.equal(host.relayPid, relayPid);
      await untilRebuilt(() => process.kill(relayPid, "SIGKILL"));
    }),

  "releases the answers of a blocked worker, and replaces one that ends": (host) =>
    expectRecovery(host, async () => {
      await hangWorker();
      // Only the relay can release this answer.
      await host.ask();
      await host.workers[0]?.terminate();
      await until(() => host.problems.length > 1 && host.learner.problem === undefined);
      assert.match(host.problems[0] ?? "", /^the DNS worker /);
    }),

  "replaces a worker that hangs": (host) =>
    expectRecovery(host, async () => {
      await hangWorker();
      await until(() => host.problems.length > 1);
      assert.deepEqual(host.problems, ["the DNS worker stopped responding", undefined]);
    }),

  "replaces a relay that hangs": (host) =>
    expectRecovery(host, () => untilRebuilt(() => process.kill(host.relayPid, "SIGSTOP"))),
};

/** Runs `fault`, and waits for a DNS table with another handle. */
async function untilRebuilt(fault: () => void): Promise<void> {
  const readHandle = () => sh(`nft -a list table ${DNS_TABLE} | head -1`);
  const before = await readHandle();
  fault();
  await until(async () => ![before, ""].includes(await readHandle()));
}

/** Blocks the worker thread for good, through the debugger's protocol. */
async function hangWorker(): Promise<void> {
  const session = new Session();
  session.connect();
  const expression = `
    new BroadcastChannel("hanging").postMessage(0);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);`;
  const message = JSON.stringify({
    id: 1,
    method: "Runtime.evaluate",
    params: { expression: `setImmediate(() => {${expression}})` },
  });
  const hanging = once(new BroadcastChannel("hanging"), "message");
  session.once("NodeWorker.attachedToWorker", ({ params: { sessionId } }) =>
    setImmediate(() => session.post("NodeWorker.sendMessageToWorker", { sessionId, message })),
  );
  session.post("NodeWorker.enable", { waitForDebuggerOnStart: false });
  await hanging;
  session.disconnect();
}
