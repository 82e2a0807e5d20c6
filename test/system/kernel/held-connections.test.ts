/** Holds connections open across random changes of policy, and compares each with a new one. */
import { NftablesBackend } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import { SeededRandom } from "@ringwall/testkit";
import { EnforcementMode } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { ADDRESSES, BRIDGE, GuestLab, peersOf, tableOf } from "../../support/kernel/guest-lab.ts";
import { HeldCalls } from "../../support/kernel/held-calls.ts";
import { EVERYBODY, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { policyOf } from "../../support/kernel/policies.ts";
import { socketsOf } from "../../support/kernel/sockets.ts";
import { SEED } from "../../support/seed.ts";
import { kernelSuite } from "./kernel-suite.ts";

const FILTERED = ["node", "routed1", "bridged1", "bridged2"];
const MACHINES = [...FILTERED, "far"];
const PORTS = [5001, 5002];
/** The node publishes the first for a guest, and redirects the second to one of its own ports. */
const [PUBLISHED, REDIRECTED] = [8001, 8002];
const QUIET_MS = 700;

const TRANSLATIONS = `table inet publishing {
  chain ports {
    type nat hook prerouting priority -100
    meta nfproto ipv4 meta l4proto { 6, 17 } th dport ${PUBLISHED} dnat ip to ${ADDRESSES.routed1[0]}:${PORTS[0]}
    meta nfproto ipv6 meta l4proto { 6, 17 } th dport ${PUBLISHED} dnat ip6 to [${ADDRESSES.routed1[1]}]:${PORTS[0]}
    meta l4proto { 6, 17 } th dport ${REDIRECTED} redirect to :${PORTS[1]}
  }
}`;

const ROUTES = MACHINES.flatMap((from) =>
  MACHINES.filter((to) => to !== from).flatMap((to) =>
    [...PORTS, ...(from === "far" && to === "node" ? [PUBLISHED, REDIRECTED] : [])].flatMap(
      (port) =>
        ADDRESSES[to].flatMap((address) =>
          ["tcp", "udp"].map((protocol) => ({ from, to, address, port, protocol })),
        ),
    ),
  ),
);

/** Only a label exempts such a call from the node's outbound rules, and without any table it gets no room for one. */
const isOwnGuest = (from, to) => from === "node" && to !== "far";

function drawPolicy(chance) {
  const peers = () => (chance.happens(0.25) ? EVERYBODY : peersOf(...chance.some(MACHINES, 4)));
  const target = () => [
    chance.pick(["tcp", "udp"]),
    chance.pick([...PORTS, ...PORTS, PUBLISHED, REDIRECTED]),
  ];
  const traffic = () => (chance.happens(0.3) ? "any" : target().join("/"));
  const some = (most, draw) => Array.from({ length: chance.between(0, most) }, draw);
  const mode = chance.happens(0.8) ? EnforcementMode.ENFORCED : EnforcementMode.SIMULATION;
  const allowing = some(8, () => ({ to: target().join(" "), from: peers() }));
  const tiered = (direction, tier) =>
    some(2, () => [
      direction,
      tier,
      chance.pick(["allow", "allow", "deny", "pass"]),
      traffic(),
      peers(),
    ]);
  const outbound = [
    ...some(3, () => ["out", "ordinary", "allow", traffic(), peers()]),
    ["out", "ordinary", "deny", "any", EVERYBODY],
  ];
  return withOrdered(policyOf(mode, allowing), [
    ...tiered("in", "admin"),
    ...tiered("in", "baseline"),
    ...(chance.happens(0.5) ? [...tiered("out", "admin"), ...outbound] : []),
  ]);
}

kernelSuite("held connections", () => {
  const calls = new HeldCalls();
  let lab: GuestLab;
  let host: NftablesBackend;
  let guests: ReturnType<GuestLab["backend"]>;
  let installed: ReturnType<typeof policyOf> | undefined;
  let held = [];
  let rounds = 0;

  function startAgent() {
    host?.close();
    guests?.close();
    const localAddresses = () => [...ADDRESSES.node, ...BRIDGE, "10.244.0.1"];
    const nft = inNetns(lab.netns("node"), ["nft"]);
    const compile = { hasGuests: true, logPerSecond: 0 };
    const guestAddresses = () => FILTERED.slice(1).flatMap((name) => ADDRESSES[name]);
    const sockets = () => socketsOf(lab.netns("node"));
    const options = { directory: lab.directory, compile, nft, localAddresses };
    host = new NftablesBackend({ ...options, guestAddresses, sockets });
    guests = lab.backend({ localAddresses });
    installed = undefined;
  }

  async function install({ node, ...others }) {
    expect(await guests.install(tableOf(others, false))).toEqual(new Map());
    expect(await host.install(node, installed)).toMatchObject({ ok: true });
    installed = node;
  }

  /** Opens a call on every route, and holds those that pass. Returns the routes on which one did. */
  async function openAll(routes = ROUTES) {
    rounds += 1;
    const fresh = routes.map((route) => {
      const id = `${Object.values(route).join(" ")} of round ${rounds}`;
      return { ...route, route, id, netns: lab.netns(route.from) };
    });
    await calls.try(fresh, QUIET_MS);
    // The first packet may have waited for neighbour discovery.
    const outcomes = await calls.try(fresh, QUIET_MS);
    const { open = [], closed = [] } = Object.groupBy(fresh, ({ id }) =>
      outcomes.get(id) === "open" ? "open" : "closed",
    );
    await calls.drop(closed);
    held.push(...open);
    return new Set(open.map(({ route }) => route));
  }

  /** Returns the numbers of connections that went on and that ended. */
  async function compare(step) {
    const before = [...held];
    // An acknowledgement means that the denied connections carry no more data.
    const outcomes = await calls.try(before, QUIET_MS);
    await Promise.all([host.settle(), guests.settle()]);
    const passing = await openAll();
    const { kept = [], ended = [] } = Object.groupBy(before, ({ route }) =>
      passing.has(route) ? "kept" : "ended",
    );
    const late = await calls.try(ended, QUIET_MS);
    const leaking = ended.filter(({ id }) =>
      [outcomes, late].some((each) => each.get(id) === "open"),
    );
    const isOpen = (results) => (call) => results.get(call.id) === "open";
    // On a busy machine, a new call or an echo can be late.
    const again = leaking.map((call) => ({ ...call, id: `${call.id}, again` }));
    const retried = await calls.try(again, 5 * QUIET_MS);
    await calls.drop(again);
    const broken = await calls.try(kept, ANSWER_MS);
    const ids = (list) => list.map(({ id }) => id);
    expect(ids(again.filter((call) => !isOpen(retried)(call))), `leaks after ${step}`).toEqual([]);
    expect(ids(kept.filter((call) => !isOpen(broken)(call))), `broken by ${step}`).toEqual([]);
    expect([...host.problems.values(), await guests.findBypass()].filter(Boolean)).toEqual([]);
    // A UDP socket stays, because it must work again once it is allowed.
    const gone = new Set([
      ...ended.filter((call) => call.protocol === "tcp"),
      ...before.slice(0, -400),
    ]);
    await calls.drop([...gone]);
    held = held.filter((call) => !gone.has(call));
    return [kept.length, ended.length];
  }

  beforeAll(async () => {
    lab = await GuestLab.open("hc");
    for (const name of MACHINES) {
      await lab.nft(name, "flush ruleset");
      await calls.start(lab.netns(name), PORTS);
    }
    await lab.nft("node", TRANSLATIONS);
    startAgent();
  });

  afterAll(async () => {
    calls[Symbol.dispose]();
    host?.close();
    await lab?.[Symbol.asyncDispose]();
  });

  it("do not stall if they were redirected before the table came, and only their dialled port is allowed", async () => {
    const open = policyOf(EnforcementMode.VISIBILITY, []);
    const others = Object.fromEntries(FILTERED.map((name) => [name, open]));
    await install(others);
    startAgent();
    await lab.nft("node", "delete table inet ringwall; delete table inet ringwall_guests");
    await openAll(ROUTES.filter(({ port }) => port === REDIRECTED));
    const allowing = ["tcp", "udp"].map((each) => ({
      to: `${each} ${REDIRECTED}`,
      from: EVERYBODY,
    }));
    await install({ ...others, node: policyOf(EnforcementMode.ENFORCED, allowing) });
    await host.settle();
    const outcomes = await calls.try(held, ANSWER_MS);
    expect(held.map(({ id, protocol }) => `${protocol} ${outcomes.get(id)}`).sort()).toEqual([
      "tcp open",
      "tcp open",
      "udp open",
      "udp open",
    ]);
    await calls.drop(held.splice(0));
  });

  for (const [changes, tags] of [
    [2, "core"],
    [12, []],
  ]) {
    it(`carry data exactly if new ones pass, after ${changes} changes`, {
      tags,
      timeout: 600_000,
    }, async () => {
      const chance = new SeededRandom(SEED + changes);
      const draw = () => Object.fromEntries(FILTERED.map((name) => [name, drawPolicy(chance)]));
      const open = policyOf(EnforcementMode.VISIBILITY, []);
      await install(Object.fromEntries(FILTERED.map((name) => [name, open])));
      await openAll();
      let [kept, ended] = [0, 0];
      // Every second change meets a new agent, and every fourth one follows a time without rules.
      for (let change = 1; change <= changes; change++) {
        if (change % 2 === 0) startAgent();
        if (change % 4 === 0) {
          await lab.nft("node", "delete table inet ringwall; delete table inet ringwall_guests");
          await openAll(
            ROUTES.filter(({ from, to }) => !isOwnGuest(from, to) && !isOwnGuest(to, from)),
          );
        }
        await install(draw());
        const counts = await compare(`change ${change}`);
        [kept, ended] = [kept + counts[0], ended + counts[1]];
      }
      expect(Math.min(kept, ended)).toBeGreaterThan(20);
    });
  }
});
