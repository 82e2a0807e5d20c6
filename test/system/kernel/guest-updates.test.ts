/** Floods a guest's rules with probes while the rules and their members change. Only verdicts are observed. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { inNetns } from "@ringwall/devenv";
import { decideOne, rulesInOrder } from "@ringwall/rendered";
import { eventually } from "@ringwall/testkit";
import { Protocol, RuleDirection } from "@ringwall/wire";
import * as fc from "fast-check";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ADDRESSES, GuestLab, guestBody, tableOf } from "../../support/kernel/guest-lab.ts";
import { type OrderedText, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { SEED } from "../../support/seed.ts";
import { kernelSuite } from "./kernel-suite.ts";

const ROUNDS = Number(process.env.RINGWALL_UPDATE_ROUNDS ?? 12);
/** The updates in each round, which go back and forth between its two policies. */
const UPDATES = 6;
const FLOOD_SECONDS = 60;
const GUEST = "routed1";
const PORTS = [80, 90];

/** The probes' remote ends, each with the peers of a rule that include it. */
const REMOTES = [1, 2, 3].flatMap((n) => [
  { family: 0, address: `10.2.${n}.1`, host: `10.2.${n}.1/32`, prefix: `10.2.${n}.0/24` },
  { family: 1, address: `fd02:${n}::1`, host: `fd02:${n}::1/128`, prefix: `fd02:${n}::/64` },
]);

const PROBES = (["in", "out"] as const).flatMap((direction) =>
  REMOTES.flatMap((remote) =>
    PORTS.map((port) => {
      const ends = [remote.address, ADDRESSES[GUEST][remote.family]];
      const [from, to] = direction === "in" ? ends : ends.toReversed();
      return { direction, remote, port, key: `${from} . ${to} . ${port}` };
    }),
  ),
);
type Probe = (typeof PROBES)[number];

/** Sends one datagram for each argument in turn, until it is killed or its time is over. */
const FLOOD = `
  use Socket qw(:DEFAULT inet_pton pack_sockaddr_in6);
  alarm ${FLOOD_SECONDS};
  my @probes = map {
    my ($from, $to, $port) = split / \\. /;
    my $v6 = $to =~ /:/;
    my $at = sub {
      $v6 ? pack_sockaddr_in6($_[1], inet_pton(AF_INET6, $_[0])) : pack_sockaddr_in($_[1], inet_aton($_[0]))
    };
    socket(my $udp, $v6 ? AF_INET6 : AF_INET, SOCK_DGRAM, 0) or die "socket: $!";
    bind($udp, $at->($from, 0)) or die "bind $from: $!";
    [$udp, $at->($to, $port)]
  } @ARGV;
  while (1) { send($_->[0], "x", 0, $_->[1]) for @probes }
`;

/** Counts each probe before and after the guests' rules. It drops them, so that each is a new connection. */
const WITNESS = `table inet witness
delete table inet witness
table inet witness {
${Object.entries({ arrived: 0, passed: 98 })
  .map(
    ([name, priority]) => `
  set ${name}4 { typeof ip saddr . ip daddr . udp dport; flags dynamic; counter; }
  set ${name}6 { typeof ip6 saddr . ip6 daddr . udp dport; flags dynamic; counter; }
  chain ${name} {
    type filter hook postrouting priority ${priority}
    update @${name}4 { ip saddr . ip daddr . udp dport }
    update @${name}6 { ip6 saddr . ip6 daddr . udp dport }
    ${name === "passed" ? "meta l4proto 17 drop" : ""}
  }`,
  )
  .join("")}
}`;

type Rules = readonly OrderedText[];

/** The guest's rules before and after a change. */
interface Round {
  readonly versions: readonly [Rules, Rules];
  /** Other bodies that are loaded with each version. */
  readonly others: readonly [readonly Rules[], readonly Rules[]];
}

const hosts = fc.subarray(REMOTES.map(({ host }) => host));
const prefixes = fc.subarray(REMOTES.map(({ prefix }) => prefix));
const traffic = fc.constantFrom("any", "udp", "udp/80", "udp/90", "udp/85-95");
const anyAction = fc.constantFrom("allow", "allow", "deny", "pass");

/** Draws a rule in two versions. Its peers are hosts three times out of four. */
function rulePair(action: typeof anyAction, directions: readonly ("in" | "out")[]) {
  const twice = <Value>(each: fc.Arbitrary<Value>) => fc.tuple(each, each);
  return fc.record({
    direction: fc.constantFrom(...directions),
    tier: fc.constantFrom("admin", "ordinary", "baseline"),
    actions: twice(action),
    traffics: twice(traffic),
    peers: fc.oneof({ arbitrary: twice(hosts), weight: 3 }, twice(prefixes)),
    changes: fc.record({ action: fc.nat(3), traffic: fc.boolean(), peers: fc.boolean() }),
  });
}

/** Draws two versions of a guest's rules, which differ in what `changing` names. */
function versionsOf(
  changing: { readonly rules: boolean; readonly members: boolean },
  action = anyAction,
  directions: readonly ("in" | "out")[] = ["in", "out"],
): fc.Arbitrary<Round["versions"]> {
  return fc.array(rulePair(action, directions), { minLength: 4, maxLength: 8 }).map((pairs) => {
    const version = (isNew: boolean): Rules => [
      ...pairs.map(({ direction, tier, actions, traffics, peers, changes }): OrderedText => {
        const pick = <Value>([before, after]: readonly [Value, Value], differs: boolean) =>
          isNew && differs ? after : before;
        return [
          direction,
          tier,
          pick(actions, changing.rules && changes.action === 0),
          pick(traffics, changing.rules && changes.traffic),
          pick(peers, changing.members && changes.peers),
        ];
      }),
      ["out", "baseline", "deny", "udp/80", ["0.0.0.0/0", "::/0"]],
    ];
    return [version(false), version(true)];
  });
}

const alone = (versions: Round["versions"]): Round => ({ versions, others: [[], []] });

/** Gives each version three more bodies with the same rules and one of their own. */
function amongSimilar(versions: Round["versions"]): Round {
  const similar = (rules: Rules) =>
    [1, 2, 3].map((port): Rules => [...rules, ["in", "baseline", "allow", `tcp/${port}`, []]]);
  return { versions, others: [similar(versions[0]), similar(versions[1])] };
}

/** Two bodies stay loaded, the members of both change, and the guest goes from one to the other. */
function betweenBodies([first, second]: readonly Round["versions"][]): Round {
  return { versions: [first[0], second[1]], others: [[second[0]], [first[1]]] };
}

/** Removes the prefixes and gives each rule a peer of its own, so that no set has to be replaced or shared. */
function withOwnHostSets([before, after]: Round["versions"]): Round {
  const separate = (rules: Rules) =>
    rules.map(([direction, tier, action, traffic, peers], at): OrderedText => {
      const own = [...peers.filter((peer) => /\/(32|128)$/.test(peer)), `10.7.0.${at}/32`];
      return [direction, tier, action, traffic, own];
    });
  return alone([separate(before), separate(after)]);
}

const MEMBERS = { rules: false, members: true };
const BOTH = { rules: true, members: true };
const INBOUND_ALLOWS = versionsOf(MEMBERS, fc.constant("allow"), ["in"]);
/** One remote end joins or leaves each inbound rule, and no two rules have the same one. */
const ONE_PEER_EACH = versionsOf({ rules: false, members: false }, anyAction, ["in"]).map(
  ([rules]): Round["versions"] => {
    const toggled = rules.map(([direction, tier, action, traffic, peers], at): OrderedText => {
      const host =
        direction === "in" && peers.every((peer) => /\/(32|128)$/.test(peer))
          ? REMOTES[at]?.host
          : undefined;
      const next = new Set(peers).symmetricDifference(new Set(host ? [host] : []));
      return [direction, tier, action, traffic, [...next]];
    });
    return [rules, toggled];
  },
);
const two = (each: fc.Arbitrary<Round["versions"]>) => fc.tuple(each, each);

const CASES = [
  { name: "each peer joins or leaves one rule", rounds: ONE_PEER_EACH.map(withOwnHostSets) },
  { name: "only rules change", rounds: versionsOf({ rules: true, members: false }).map(alone) },
  { name: "the members of allow rules change", rounds: INBOUND_ALLOWS.map(withOwnHostSets) },
  {
    name: "the members of all rules change",
    rounds: versionsOf(MEMBERS).map(alone),
  },
  { name: "rules and members change", rounds: versionsOf(BOTH).map(alone) },
  { name: "shared rules change", rounds: versionsOf(BOTH).map(amongSimilar) },
  {
    name: "a guest changes its body",
    rounds: two(versionsOf(MEMBERS)).map(betweenBodies),
  },
  {
    name: "a guest changes its allow rules' body",
    rounds: two(INBOUND_ALLOWS).map(betweenBodies),
  },
];

const policyOf = (rules: Rules) => withOrdered(enforced([]), rules);
const includes = (peers: readonly string[], { remote }: Probe) =>
  [remote.host, remote.prefix, "0.0.0.0/0"].some((each) => peers.includes(each));

function allows(rules: Rules, probe: Probe): boolean {
  const direction = probe.direction === "in" ? RuleDirection.INBOUND : RuleDirection.OUTBOUND;
  return decideOne(
    rulesInOrder(policyOf(rules), direction),
    { direction, protocol: Protocol.UDP, port: probe.port },
    ({ peerCidrs }) => includes(peerCidrs, probe),
  ).allowed;
}

kernelSuite("a guest under a flood of probes", () => {
  let lab: GuestLab;
  let backend: ReturnType<GuestLab["backend"]>;

  beforeAll(async () => {
    lab = await GuestLab.open("gu");
    await lab.sh("far", ...REMOTES.map(({ host }) => `ip addr add ${host} dev lo`));
    await lab.sh(
      "node",
      ...REMOTES.map(({ host, family }) => `ip route add ${host} via ${ADDRESSES.far[family]}`),
    );
    const both = [
      { from: "far", to: GUEST },
      { from: GUEST, to: "far" },
    ] as const;
    expect(await lab.unexpected(both)).toEqual([]);
    backend = lab.backend();
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  async function install({ versions, others }: Round, version: number): Promise<void> {
    const bodies = others[version].map((rules) => guestBody(policyOf(rules)));
    const table = { ...tableOf({ [GUEST]: policyOf(versions[version]) }), bodies };
    expect(await backend.install(table)).toEqual(new Map());
  }

  /** Returns the packets of each probe that has reached a chain of the witness. */
  async function count(chain: "arrived" | "passed"): Promise<ReadonlyMap<string, number>> {
    const list = (family: number) => `nft list set inet witness ${chain}${family}`;
    const listed = await lab.sh("node", list(4), list(6));
    const elements = listed.matchAll(/(\S+ \. \S+ \. \d+) counter packets (\d+)/g);
    return new Map(Array.from(elements, ([, key, packets]) => [key, Number(packets)]));
  }

  function flood(direction: Probe["direction"]): AsyncDisposable {
    const keys = PROBES.filter((probe) => probe.direction === direction).map(({ key }) => key);
    const netns = lab.netns(direction === "in" ? "far" : GUEST);
    const [ip = "ip", ...args] = inNetns(netns, ["perl", "-e", FLOOD, ...keys]);
    const sender = spawn(ip, args, { stdio: ["ignore", "ignore", "inherit"] });
    const ended = once(sender, "close");
    return {
      async [Symbol.asyncDispose]() {
        sender.kill();
        await ended;
      },
    };
  }

  async function updateUnderFlood(round: Round): Promise<void> {
    await install(round, 0);
    await lab.nft("node", WITNESS);
    await using _inbound = flood("in");
    await using _outbound = flood("out");
    const hasAll = (arrived: ReadonlyMap<string, number>) =>
      PROBES.every(({ key }) => arrived.has(key));
    await eventually("every probe arrives", () => count("arrived"), hasAll, 30_000);
    for (let update = 1; update <= UPDATES; update += 1) await install(round, update % 2);
  }

  /** A last packet may still be queued, so the counts hold only if none has arrived while they were read. */
  async function finalCounts() {
    for (;;) {
      const [arrived, passed] = [await count("arrived"), await count("passed")];
      if (`${[...arrived].sort()}` === `${[...(await count("arrived"))].sort()}`)
        return { arrived, passed };
    }
  }

  it.each(CASES)(
    "gets the old or the new verdict while $name",
    { timeout: 60_000 + ROUNDS * 10_000 },
    async ({ rounds }) => {
      for (const round of await fc.sample(rounds, { seed: SEED, numRuns: ROUNDS })) {
        await updateUnderFlood(round);
        const { arrived, passed } = await finalCounts();
        const wrong = PROBES.flatMap((probe) => {
          const [sent = 0, admitted = 0] = [arrived.get(probe.key), passed.get(probe.key)];
          const [before, after] = round.versions.map((rules) => allows(rules, probe));
          const isLeaked = !before && !after && admitted > 0;
          const isLost = before && after && admitted < sent;
          return isLeaked || isLost
            ? `${probe.key} ${isLost ? "lost" : "leaked"}: ${admitted} of ${sent} passed`
            : [];
        });
        expect(wrong, `seed ${SEED}, ${JSON.stringify(round)}`).toEqual([]);
      }
    },
  );
});
