/** A full load under a stream of new connections, to and from the host `node` and its guest `routed1`. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { NftablesBackend } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import { canonical } from "@ringwall/rendered";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { ADDRESSES, GuestLab, type Name, tableOf } from "../../support/kernel/guest-lab.ts";
import { EVERYBODY, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { kernelSuite } from "./kernel-suite.ts";

const [ALLOWED, DENIED] = [80, 81];
const LOADS = 10;
const TABLES = ["inet ringwall", "inet ringwall_guests"];
const TARGETS = [...ADDRESSES.node, ...ADDRESSES.routed1];
const NEAR = ["10.1.0.0/24", "fd01::/64"];
const ELSEWHERE = ["10.2.0.0/24", "fd02::/64"];
const VIRTUAL = ["240.0.0.7", "fd5e:956f:5b7e::7"];

/** Sends datagrams to both ports of each address, for at most a minute. */
const SEND = `
  use Socket qw(:DEFAULT inet_pton pack_sockaddr_in6); alarm 60;
  socket(my $v4, AF_INET, SOCK_DGRAM, 0); socket(my $v6, AF_INET6, SOCK_DGRAM, 0);
  my @to = map { my $ip = $_; map {
    $ip =~ /:/ ? [$v6, pack_sockaddr_in6($_, inet_pton(AF_INET6, $ip))] : [$v4, pack_sockaddr_in($_, inet_aton($ip))]
  } ${ALLOWED}, ${DENIED} } @ARGV;
  while (1) { send($_->[0], "x", 0, $_->[1]) for @to }
`;

/** Drops each datagram after the rules, so that conntrack takes the next one for a new connection. */
const PASSED = `udp dport ${ALLOWED} counter name passed drop; udp dport ${DENIED} counter name leaked drop;`;
const SENT = `udp dport ${ALLOWED} counter name sent;`;
const COUNTERS = `
  table inet counted
  delete table inet counted
  table inet counted {
    counter sent { }
    counter passed { }
    counter leaked { }
    chain before { type filter hook prerouting priority -1000; ${SENT} }
    chain own { type filter hook output priority -1000; ${SENT} }
    chain host { type filter hook input priority 1000; ${PASSED} }
    chain leaving {
      type filter hook postrouting priority 1000;
      ip daddr ${VIRTUAL[0]} drop; ip6 daddr ${VIRTUAL[1]} drop; ${PASSED}
    }
  }`;

function withPorts(policy, ports) {
  const orderedRules = policy.orderedRules.map((rule) => ({
    ...rule,
    match: { ...rule.match, ports },
  }));
  return canonical({ ...policy, orderedRules });
}

const DENIES = [
  ["in", "admin", "deny", `udp/${DENIED}`, NEAR],
  ["in", "admin", "deny", `udp/${ALLOWED}`, ELSEWHERE],
];
const ALLOWS = ["in", "ordinary", "allow", `udp/${ALLOWED}-${DENIED}`, EVERYBODY];
const PREFIX = ["in", "ordinary", "allow", `udp/${ALLOWED}`, NEAR];

/** The loads alternate between the policies of a case. All of them decide `far`'s datagrams alike. */
const CASES = {
  "deny rules": [withOrdered(enforced([]), [...DENIES, ALLOWS])],
  "deny rules whose sets swap their names": [
    withOrdered(enforced([]), [...DENIES, ALLOWS]),
    withOrdered(enforced([]), [...DENIES.toReversed(), ALLOWS]),
  ],
  "an allowed prefix": [withOrdered(enforced([]), [PREFIX])],
  "a list of ports with a range": [
    withPorts(withOrdered(enforced([]), [PREFIX]), [
      { start: 70, end: ALLOWED },
      { start: 90, end: 90 },
    ]),
  ],
};

kernelSuite("a full load", () => {
  let lab: GuestLab;

  beforeAll(async () => {
    lab = await GuestLab.open("fl");
    await lab.nft("node", "flush ruleset");
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  /** Loads both tables with new backends, as an agent does at its start. */
  async function restart(policy): Promise<void> {
    const nft = inNetns(lab.netns("node"), ["nft"]);
    const host = new NftablesBackend({
      directory: lab.directory,
      nft,
      compile: { hasGuests: true },
    });
    const guests = lab.backend();
    try {
      expect(await host.install(policy)).toEqual({ ok: true, detail: "loaded whole" });
      expect((await guests.install(tableOf({ routed1: policy }, false))).size).toBe(0);
      expect(await host.repairDrift(policy)).toMatchObject({ repaired: 0 });
      expect(await guests.repairDrift()).toMatchObject({ repaired: 0 });
    } finally {
      host.close();
      guests.close();
    }
  }

  async function count(name: string): Promise<number> {
    const listed = await lab.nft("node", `list counter inet counted ${name}`);
    return Number(/packets (\d+)/.exec(listed)?.[1]);
  }

  /** Returns how many allowed datagrams were lost during `work`, and how many denied ones passed. */
  async function underTraffic(work: () => Promise<void>, from: Name = "far", targets = TARGETS) {
    await lab.nft("node", COUNTERS);
    const [ip, ...args] = inNetns(lab.netns(from), ["perl", "-e", SEND, ...targets]);
    const sender = spawn(ip, args, { stdio: "ignore" });
    onTestFinished(() => void sender.kill());
    await eventually("datagrams pass", async () => (await count("passed")) > 0);
    await work();
    expect(sender.kill()).toBe(true);
    await once(sender, "exit");
    return { lost: (await count("sent")) - (await count("passed")), leaked: await count("leaked") };
  }

  it.each(Object.entries(CASES))("decides every datagram rightly with %s", async (_, policies) => {
    await restart(policies[0]);
    const outcome = await underTraffic(async () => {
      for (let load = 1; load <= LOADS; load += 1) await restart(policies[load % policies.length]);
    });
    expect(outcome).toEqual({ lost: 0, leaked: 0 });
    expect(await lab.nft("node", "list ruleset")).not.toContain("stand_in");
  });

  it.each(["node", "routed1"] as const)("routes every datagram of %s", async (caller) => {
    const [v4, v6] = VIRTUAL;
    const hosts = [ADDRESSES.far[0], `[${ADDRESSES.far[1]}]`];
    const endpoints = hosts.map((host) => `udp/${host}:${ALLOWED}@${ALLOWED}`);
    const splits = ["a", "b"].map((key) => ({ key, weight: 1, endpoints }));
    const route = { outbound: "shop/api", v4, v6, splits };
    const policy = withOrdered(enforced([], [route]), [...DENIES, ALLOWS]);
    await lab.sh(
      "node",
      ...VIRTUAL.map((to, at) => `ip route replace ${to} via ${ADDRESSES.far[at]}`),
    );
    await restart(policy);
    const reload = async () => {
      for (let load = 0; load < LOADS; load += 1) await restart(policy);
    };
    expect(await underTraffic(reload, caller, VIRTUAL)).toEqual({ lost: 0, leaked: 0 });
  });

  it("opens nothing if an interrupted load has left stand-ins, and removes them", async () => {
    const [policy] = CASES["deny rules"];
    await restart(policy);
    const { leaked } = await underTraffic(async () => {
      for (let load = 0; load < LOADS; load += 1) {
        for (const table of TABLES)
          await lab.nft(
            "node",
            `table ${table} { set r0_nets4_stand_in { typeof ip saddr; flags interval; }; }`,
          );
        await restart(policy);
      }
    });
    expect(leaked).toBe(0);
    expect(await lab.nft("node", "list ruleset")).not.toContain("stand_in");
  });
});
