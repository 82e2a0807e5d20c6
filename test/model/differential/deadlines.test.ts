import { renderPolicies } from "@ringwall/engine/testing";
import { EVERY_WORKLOAD } from "@ringwall/labels";
import { configurationAt, containsCidr } from "@ringwall/policy";
import {
  bodyRules,
  deadlineText,
  decide,
  distinctPortRanges,
  distinctProtocols,
  openFallback,
  policyAt,
} from "@ringwall/rendered";
import { HistoryGenerator, SeededRandom } from "@ringwall/testkit";
import { Protocol, RuleDirection } from "@ringwall/wire";
import { expect, it } from "vitest";
import { renderByDefinition } from "../../support/oracle/render.ts";
import { EngineRun } from "./engine-run.ts";
import { after, EMPTY_STATE } from "./source-state.ts";

const SEEDS = Number(process.env.DEADLINE_SEEDS ?? 30);
const START_S = 1_800_000_000;
const DEADLINES = [1, 2, 3].map((seconds) => START_S + seconds);
const FALLBACK = [{ protocol: Protocol.TCP, ports: [{ start: 1, end: 65_535 }] }];

/** A random estate in which half of the rules expire, with a grant between two workloads. */
function estateOf(seed: number) {
  const history = new HistoryGenerator(seed, { ordered: true, local: true, containers: true });
  const chance = new SeededRandom(seed);
  const changes = [...history.begin(), ...Array.from({ length: 8 }, () => history.next())];
  const state = changes.reduce(after, EMPTY_STATE);
  const workloads = Array.from(state.workloads.values(), (each) => ({ ...each, enforced: true }));
  const someTime = () => ({ expires: deadlineText(chance.pick(DEADLINES)) });
  const timed = (rule) => (chance.happens(0.5) ? { ...rule, ...someTime() } : rule);
  // Denials that name a masqueraded guest, with exceptions, are applied by the guest's host.
  const labels = Object.entries(workloads.find(({ local }) => local)?.labels ?? { no: "guest" });
  const guest = Object.fromEntries(labels.map(([key, value]) => [key, [value]]));
  const guard = {
    name: "guard",
    tier: chance.pick(["admin", "admin", "baseline"]),
    scope: EVERY_WORKLOAD,
    rules: ["allow", "deny", "pass", "deny"].map((action, at) => ({
      name: `r${at}`,
      action,
      peers: [{ workloads: guest }],
      entries: [chance.pick([{ protocol: "any" }, { protocol: "tcp", ports: [`${at + 20}-23`] }])],
    })),
  };
  const rulesets = [...state.configuration.rulesets, guard].map(({ rules, outbound, ...rest }) => ({
    ...rest,
    ...(rules && { rules: rules.map(timed) }),
    ...(outbound && { outbound: outbound.map(timed) }),
  }));
  const someone = () => ({ "ringwall/workload": [chance.pick(workloads)?.id ?? "nobody"] });
  const rule = () => ({
    name: "grant",
    peers: [{ workloads: someone() }],
    entries: [{ protocol: "tcp", ports: ["22"] }],
    ...someTime(),
  });
  const grants = [
    { name: "grant.0000000a", scope: someone(), rules: [rule()] },
    { name: "grant.0000000a.out", scope: someone(), outbound: [rule()] },
  ];
  const configuration = { ...state.configuration, rulesets: [...rulesets, ...grants] };
  return { configuration, workloads };
}

it("the engine matches the reference definitions as each deadline passes", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { configuration, workloads } = estateOf(seed);
    const run = new EngineRun();
    run.apply(workloads.map((workload) => ({ kind: "workload", workload })));
    for (const nowMs of [START_S, ...DEADLINES].map((seconds) => seconds * 1000)) {
      run.apply([{ kind: "configuration", configuration: configurationAt(configuration, nowMs) }]);
      const check = () =>
        run.check(renderByDefinition(configuration, workloads, nowMs), run.flush());
      expect(check, `seed ${seed} at ${nowMs}`).not.toThrow();
    }
  }
});

it("a host that is cut off decides as it would with each later policy", () => {
  const kinds = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { configuration, workloads } = estateOf(seed);
    const at = (unixS: number) =>
      renderPolicies(configurationAt(configuration, unixS * 1000), workloads);
    const first = at(START_S);
    for (const unixS of DEADLINES) {
      const now = { earliestMs: unixS * 1000, latestMs: unixS * 1000 };
      for (const [id, later] of at(unixS)) {
        const sides = [policyAt(first.get(id), now), later].map(bodyRules);
        for (const rule of sides[0]) kinds.add(rule.id.split(":")[0]);
        const [alone, told] = verdictsOf(sides);
        expect(alone, `seed ${seed}, ${id} at ${unixS}`).toEqual(told);
      }
    }
  }
  expect([...kinds]).toEqual(expect.arrayContaining(["grant", "receiver-until"]));
});

/** Returns, for each list of rules, the open fallback ports and the allowed peers of all traffic. */
function verdictsOf(sides) {
  const all = sides.flat();
  const peers = [...new Set(all.flatMap(({ peerCidrs }) => peerCidrs))];
  const bitsOf = ({ peerCidrs }) =>
    peers.reduce(
      (bits, peer) => (bits << 1n) | BigInt(peerCidrs.some((cidr) => containsCidr(cidr, peer))),
      0n,
    );
  const bits = new Map(all.map((rule) => [rule, bitsOf(rule)]));
  const traffic = [RuleDirection.INBOUND, RuleDirection.OUTBOUND].flatMap((direction) =>
    distinctProtocols(all).flatMap((protocol) =>
      distinctPortRanges(all, protocol).map(({ start }) => ({ direction, protocol, port: start })),
    ),
  );
  const everybody = (1n << BigInt(peers.length)) - 1n;
  return sides.map((rules) => [
    openFallback(rules, FALLBACK),
    ...traffic.map((each) => decide(rules, each, everybody, (rule) => bits.get(rule)).allowed),
  ]);
}
