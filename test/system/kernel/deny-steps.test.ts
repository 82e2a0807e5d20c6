import { spawn } from "node:child_process";
import { once } from "node:events";
import { inNetns, Netlab } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import * as fc from "fast-check";
import { afterEach, beforeEach, expect, it } from "vitest";
import { Machine } from "../../support/kernel/machine.ts";
import { type OrderedText, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { SEED } from "../../support/seed.ts";
import { kernelSuite } from "./kernel-suite.ts";

const STEPS = process.env.RINGWALL_DENY_STEPS?.split(",").map(Number) ?? [60, 200];
const DEADLINE_MS = 120_000 + Math.max(...STEPS) * 100;
/** Every so many steps, the table is replaced whole, as after an agent restart. */
const FULL_LOAD_EVERY = 50;

/** Sends UDP datagrams as fast as it can, until it is killed or its time is over. */
const FLOOD = `
  use Socket;
  my ($address, $seconds) = @ARGV;
  alarm $seconds;
  socket(my $udp, AF_INET, SOCK_DGRAM, 0) or die "socket: $!";
  my $to = sockaddr_in(9, inet_aton($address));
  send($udp, "x", 0, $to) while 1;
`;

const WITNESS = `table ip witness {
  chain arrived { type filter hook input priority -10; udp dport 9 counter; }
  chain passed { type filter hook input priority 10; udp dport 9 counter drop; }
}`;

/** Keeps every set in existence, so that most steps change only elements. */
const BYSTANDERS = ["10.7.0.1/32", "10.8.0.0/24"];

/** Rules that lengthen the time between the lookups in the deny set and in the allow set. */
const FILLER = Array.from(
  { length: 30 },
  (_, at): OrderedText => ["in", "admin", "deny", `tcp/${at + 1}`, BYSTANDERS],
);

/** The ways in which a rule's peers include the sender, or not. The rare ones lead to new sets. */
const membership = fc.oneof(
  {
    arbitrary: fc.constantFrom<readonly string[]>([], ["10.1.0.2/32"], ["10.1.0.0/24"]),
    weight: 15,
  },
  { arbitrary: fc.constant(["10.1.0.0/16"]), weight: 1 },
);

/** Peers of an admin pass, an admin deny and an ordinary allow rule that deny the sender. */
const denyingPeers = fc
  .record({
    pass: fc.oneof(
      { arbitrary: fc.constant([]), weight: 15 },
      { arbitrary: membership, weight: 1 },
    ),
    deny: membership,
    allow: membership,
  })
  .filter(({ pass, deny, allow }) => allow.length === 0 || (deny.length > 0 && pass.length === 0));

kernelSuite("a change between policies that deny a sender", () => {
  let lab: Netlab;
  let server: Machine;

  beforeEach(async () => {
    lab = await Netlab.open("s");
    server = await Machine.add(lab, "server", {
      addresses: ["10.1.0.1/16"],
      backend: { compile: { logPerSecond: 0 } },
    });
    await server.nft(WITNESS);
  });

  afterEach(async () => {
    await server?.[Symbol.asyncDispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  const counted = async (chain: string) =>
    Number(/packets (\d+)/.exec(await server.nft("list", "chain", "ip", "witness", chain))?.[1]);

  for (const steps of STEPS) {
    it(`lets none of its packets through in ${steps} steps`, {
      tags: steps === 60 ? "core" : [],
      timeout: DEADLINE_MS,
    }, async () => {
      const drawn = await fc.sample(denyingPeers, { seed: SEED, numRuns: steps });
      const policies = drawn.map(({ pass, deny, allow }) =>
        withOrdered(enforced([{ to: "udp 9", from: [...BYSTANDERS, ...allow] }]), [
          ["in", "admin", "pass", "udp", [...BYSTANDERS, ...pass]],
          ["in", "admin", "deny", "any", [...BYSTANDERS, ...deny]],
          ...FILLER,
        ]),
      );
      let previous = enforced([]);
      await server.enforce(previous);
      const sender = await lab.addHost("sender", ["10.1.0.2/16"]);
      const command = ["perl", "-e", FLOOD, server.address(), `${DEADLINE_MS / 1000}`];
      const [ip = "ip", ...args] = inNetns(sender.netns, command);
      const flood = spawn(ip, args, { stdio: "ignore" });
      const ended = once(flood, "close");
      const kinds = new Set<string>();
      try {
        const before = await eventually("packets arrive", () => counted("arrived"), Boolean);
        for (const [step, policy] of policies.entries()) {
          const base = step % FULL_LOAD_EVERY === FULL_LOAD_EVERY - 1 ? undefined : previous;
          kinds.add((await server.backend.install(policy, base)).detail);
          previous = policy;
        }
        expect(await counted("arrived")).toBeGreaterThan(before + steps);
      } finally {
        flood.kill();
        await ended;
      }
      expect(await counted("passed"), `seed ${SEED}`).toBe(0);
      expect([...kinds].sort()).toEqual(["changed peers", "changed rules", "loaded whole"]);
    });
  }
});
