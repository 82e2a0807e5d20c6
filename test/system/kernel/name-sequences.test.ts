/** Answers, rule changes, restarts and repairs in a seeded order. Repeat a run with RINGWALL_TEST_SEED. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { inNetns } from "@ringwall/devenv";
import { nameSetName } from "@ringwall/domain-names";
import { eventually, SeededRandom } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { DnsPeer } from "../../support/dns/dns-peer.ts";
import { ADDRESSES, GuestLab, peersOf } from "../../support/kernel/guest-lab.ts";
import { EVERYBODY, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { SEED } from "../../support/seed.ts";
import { kernelSuite } from "./kernel-suite.ts";

const ROUNDS = 10;
const PORT = 443;
const [RESOLVER] = ADDRESSES.far;
const TABLES = ["inet ringwall", "inet ringwall_guests"];
/** Always in the rules. */
const FIXED = "*.fixed.test";
const OPTIONAL = ["*.a.test", "*.b.test"];

kernelSuite("name sets in any order of events", () => {
  const random = new SeededRandom(SEED);
  let lab: GuestLab;
  let backends: ChildProcess;
  let far: DnsPeer;
  let clients = [];
  let patterns = [FIXED, ...OPTIONAL];
  /** The model. An answer is `valid` or `expired`, or `forgotten` with the process that saw it. */
  const answers = [];
  const saved = [];
  let count = 0;

  async function perform(step) {
    const policy = withOrdered(enforced([]), [
      ["out", "ordinary", "allow", "udp/53", peersOf("far")],
      ["out", "ordinary", "allow", "any", [], { domains: patterns.toSorted() }],
      ["out", "baseline", "deny", "any", EVERYBODY],
    ]);
    backends.send([step, policy]);
    const [result] = await once(backends, "message");
    expect(String(result)).toMatch(/^(loaded|changed|\d)/);
  }

  async function restart() {
    if (backends?.kill("SIGKILL")) await once(backends, "exit");
    const command = [
      process.execPath,
      join(import.meta.dirname, "name-loads/backends-main.ts"),
      lab.directory,
      "0",
    ];
    backends = spawn("nice", ["-n", "-5", ...inNetns(lab.netns("node"), command)], {
      stdio: ["ignore", "ignore", "inherit", "ipc"],
      serialization: "advanced",
    });
    await perform("restart");
  }

  const listing = () => lab.sh("node", ...TABLES.map((table) => `nft list table ${table}`));

  /** Gives out a new address once, so that no renewal finds it again. */
  async function answer(pattern, ttl) {
    count += 1;
    const [name, address] = [
      pattern.replace("*", `n${count}`),
      `198.18.${count >> 8}.${count & 255}`,
    ];
    await far.call("serveEcho", [address], PORT);
    await far.call("setNames", { [name]: { addresses: [address], ttl } });
    await random.pick(clients).call("lookUp", { resolver: RESOLVER, name });
    await far.call("setNames", { [name]: {} });
    return address;
  }

  async function untilLearning() {
    const isLearned = async () => {
      const address = await answer(FIXED, 3600);
      const reached = await Promise.all(
        clients.map((client) => client.call("reach", [address], PORT, 300)),
      );
      return reached.flat().length === clients.length;
    };
    await eventually("the learner sees answers", isLearned, Boolean);
  }

  async function tamper(script) {
    await lab.nft("node", script);
    await perform("repair");
  }

  const STEPS = {
    async "a lasting answer"() {
      const pattern = random.pick([FIXED, ...OPTIONAL]);
      answers.push({ pattern, address: await answer(pattern, 3600), state: "valid" });
    },
    async "an answer that is saved and expires"() {
      const pattern = random.pick(patterns);
      const address = await answer(pattern, 1);
      saved.push(await listing());
      await eventually("it expires", listing, (text) => !text.includes(`${address} `));
      answers.push({ pattern, address, state: "expired" });
    },
    async "a change of rules"() {
      patterns = [FIXED, ...OPTIONAL.filter(() => random.pick([true, false]))];
      for (const each of answers)
        if (each.isAdopted && !patterns.includes(each.pattern)) each.state = "forgotten";
      await perform("update");
    },
    async "a restart"() {
      for (const each of answers.filter(({ state }) => state === "valid")) {
        each.isAdopted = true;
        if (!patterns.includes(each.pattern)) each.state = "forgotten";
      }
      await restart();
    },
    "a saved ruleset": () =>
      tamper(`${TABLES.map((table) => `delete table ${table}\n`).join("")}${random.pick(saved)}`),
    "a flush": () => tamper("flush ruleset"),
    async "a foreign address"() {
      const address = await answer("*.unknown.test", 3600);
      answers.push({ pattern: FIXED, address, state: "expired" });
      await tamper(
        TABLES.map(
          (table) => `add element ${table} ${nameSetName(FIXED, "ip")} { ${address} }`,
        ).join("\n"),
      );
    },
  };

  beforeAll(async () => {
    lab = await GuestLab.open(`nq${process.pid}`);
    for (const name of ["node", "far", "routed1"])
      await lab.nft(name, "delete table inet observer");
    await lab.sh("far", "ip route add local 198.18.0.0/16 dev lo");
    await lab.sh("node", `ip route replace default via ${RESOLVER}`);
    far = new DnsPeer(lab.netns("far"));
    clients = [new DnsPeer(lab.netns("node")), new DnsPeer(lab.netns("routed1"))];
    await far.call("serveDns", [RESOLVER]);
    await restart();
    await untilLearning();
    await STEPS["an answer that is saved and expires"]();
  });

  afterAll(async () => {
    backends?.kill("SIGKILL");
    for (const peer of [far, ...clients]) peer?.[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  it("keeps open what is still allowed, and nothing else", { timeout: 600_000 }, async () => {
    const history = [`seed ${SEED}`];
    for (let round = 0; round < ROUNDS; round += 1) {
      const steps = [...Object.keys(STEPS), "a lasting answer"];
      while (steps.length > 0) {
        const [step] = steps.splice(random.pick([...steps.keys()]), 1);
        history.push(step);
        await STEPS[step]();
        await untilLearning();
        const isOpen = ({ state, pattern }) => state === "valid" && patterns.includes(pattern);
        const [open, closed] = [true, false].map((wanted) =>
          answers.filter((each) => isOpen(each) === wanted).map(({ address }) => address),
        );
        // A new socket could get the port of a flow that is still tracked.
        await lab.sh("node", "conntrack -F");
        const check = async (client) => {
          expect(await client.call("reach", open, PORT), history.join(", ")).toEqual(open);
          expect(await client.call("reach", closed, PORT, 100), history.join(", ")).toEqual([]);
        };
        await Promise.all(clients.map(check));
      }
    }
  });
});
