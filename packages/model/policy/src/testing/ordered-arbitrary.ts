/**
 * Generators of configurations with tiers, outbound rules, every protocol, `except` and selector
 * operators. They use the labels and addresses of `workloadLists`, and favour wide selectors and
 * prefixes so that several rules often match one packet.
 */
import { EVERY_WORKLOAD } from "@ringwall/labels";
import * as fc from "fast-check";
import type {
  Configuration,
  EntrySpec,
  PeerSpec,
  RuleSpec,
  RulesetSpec,
  SelectorSpec,
} from "../model.ts";
import { configurations } from "./fleet-arbitrary.ts";

const key = fc.constantFrom("app", "env", "tier");
const values = fc.uniqueArray(fc.constantFrom("a", "b", "c"), { minLength: 1, maxLength: 2 });
const anyValue = fc.constant(["*"]);
const term = (suffix: string, of: fc.Arbitrary<readonly string[]>) =>
  fc.tuple(key, of).map(([label, list]): SelectorSpec => ({ [label + suffix]: list }));

const selector: fc.Arbitrary<SelectorSpec> = fc
  .tuple(
    fc.oneof(term("", values), term("?", anyValue), term("?", anyValue)),
    fc.oneof({ weight: 4, arbitrary: fc.constant({}) }, term("!", values), term("!", anyValue)),
  )
  .map(([positive, negated]) => ({ ...positive, ...negated }));

const name = fc.constantFrom("n1", "n2", "n3", "n4");
const v4Holes = ["10.0.0.1/32", "10.0.0.2/31", "10.9.0.0/16"];
const v6Holes = ["fd00::1/128", "fd00::2/127", "fd00:9::/32"];
const holes = (list: string[]) => fc.subarray(list, { minLength: 1, maxLength: 2 });

const peer: fc.Arbitrary<PeerSpec> = fc.oneof(
  { weight: 2, arbitrary: fc.record({ workloads: selector }) },
  fc.constant({ workloads: EVERY_WORKLOAD }),
  fc.record(
    { addressGroup: name, except: holes([...v4Holes, ...v6Holes]) },
    { requiredKeys: ["addressGroup"] },
  ),
  fc.record(
    { cidr: fc.constantFrom("10.0.0.0/8", "0.0.0.0/0"), except: holes(v4Holes) },
    { requiredKeys: ["cidr"] },
  ),
  fc.record(
    { cidr: fc.constantFrom("fd00::/8", "::/0"), except: holes(v6Holes) },
    { requiredKeys: ["cidr"] },
  ),
);

const entry: fc.Arbitrary<EntrySpec> = fc.oneof(
  {
    weight: 2,
    arbitrary: fc.record({
      protocol: fc.constantFrom("tcp", "tcp", "udp", "sctp"),
      ports: fc.subarray(["22", "80-90", "85-443"], { maxLength: 2 }),
    }),
  },
  fc.record({
    protocol: fc.constant("icmp"),
    types: fc.subarray(["echo-request", "timestamp-request", "v6-128", "8"], { maxLength: 2 }),
  }),
  fc.record({ protocol: fc.constantFrom("tcp", "icmp", "gre", "47", "esp", "vrrp", "89") }),
  fc.constant({ protocol: "any" }),
);

const ruleParts = {
  enabled: fc.constantFrom(true, true, true, true, true, false),
  peers: fc.array(peer, { minLength: 1, maxLength: 3 }),
  services: fc.uniqueArray(name, { maxLength: 1 }),
  entries: fc.array(entry, { minLength: 1, maxLength: 2 }),
};

/** Generates the keys `rules`, `outbound` or both. Both lists use the same rule names. */
function listsOf(
  rule: fc.Arbitrary<RuleSpec>,
): fc.Arbitrary<Pick<RulesetSpec, "rules" | "outbound">> {
  const list = fc
    .array(rule, { maxLength: 3 })
    .map((rules) => rules.map((each, at) => ({ ...each, name: `r${at}` })));
  return fc.oneof(
    fc.record({ rules: list }),
    fc.record({ outbound: list }),
    fc.record({ rules: list, outbound: list }),
  );
}

const action = fc.constantFrom("allow" as const, "deny" as const, "pass" as const);
const tiered = fc
  .tuple(
    fc.record(
      {
        tier: fc.constantFrom("admin" as const, "baseline" as const),
        priority: fc.constantFrom(0, 500, 1_000),
      },
      { requiredKeys: ["tier"] },
    ),
    listsOf(fc.record({ ...ruleParts, action })),
  )
  .map(([tier, lists]) => ({ ...tier, ...lists }));

const rulesets: fc.Arbitrary<RulesetSpec[]> = fc
  .array(
    fc.tuple(
      selector,
      fc.oneof(listsOf(fc.record(ruleParts)), { weight: 2, arbitrary: tiered }),
      fc.oneof({ weight: 9, arbitrary: fc.constant({}) }, fc.constant({ enabled: false })),
    ),
    { maxLength: 7 },
  )
  .map((all) =>
    all.map(([scope, lists, state], at) => ({ name: `n${at + 1}`, scope, ...lists, ...state })),
  );

/** Like `configurations`, with every form of rule and selector. References may dangle. */
export const orderedConfigurations: fc.Arbitrary<Configuration> = fc
  .tuple(
    configurations,
    rulesets,
    fc.uniqueArray(fc.record({ name, entries: ruleParts.entries }), {
      maxLength: 3,
      selector: (each) => each.name,
    }),
    selector,
  )
  .map(([plain, ordered, services, unitSelector]) => ({
    ...plain,
    rulesets: ordered,
    services,
    inventory: plain.inventory.map((unit, at) =>
      at === 0 && unit.selector !== undefined ? { ...unit, selector: unitSelector } : unit,
    ),
  }));
