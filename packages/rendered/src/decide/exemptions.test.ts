import { Protocol, RuleAction, RuleDirection, RuleTier } from "@ringwall/wire";
import { expect, it } from "vitest";
import { decideOne } from "./decide.ts";
import {
  fallbackRules,
  formatExemptTraffic,
  openFallback,
  parseExemptTraffic,
} from "./exemptions.ts";

const { INBOUND, OUTBOUND } = RuleDirection;
const tcp = (start, end = start) => ({ protocol: Protocol.TCP, ports: [{ start, end }] });
const rule = (fields) => ({
  id: "r",
  direction: INBOUND,
  action: RuleAction.ALLOW,
  tier: RuleTier.ORDINARY,
  order: 0,
  protocol: Protocol.TCP,
  ports: [],
  ...fields,
});

it("reads and writes an entry with a prefix", () => {
  const entry = parseExemptTraffic("22/tcp @ 10.0.0.7/24");
  expect(entry).toEqual({ ...tcp(22), peer: "10.0.0.0/24" });
  expect(formatExemptTraffic(entry)).toEqual(["tcp/22@10.0.0.0/24"]);
  expect(formatExemptTraffic(parseExemptTraffic("vrrp@fd00::1"))).toEqual(["vrrp@fd00::1/128"]);
  expect(parseExemptTraffic("tcp/22")).toEqual(tcp(22));
  for (const text of ["tcp/22@", "tcp/22@bastion", "tcp/22@10.0.0.0/33", "tcp/22@::1@::2"])
    expect(parseExemptTraffic(text), text).toContain("one address or prefix");
});

it("closes only the fallback ports that an inbound allow rule lists", () => {
  const fallback = [tcp(22), tcp(2379, 2380)];
  expect(openFallback([rule(tcp(1, 2379))], fallback)).toEqual([tcp(2380)]);
  const others = [
    rule({}),
    rule({ protocol: Protocol.ANY }),
    rule({ ...tcp(22), protocol: Protocol.UDP }),
    rule({ ...tcp(22), direction: OUTBOUND }),
    rule({ ...tcp(22), action: RuleAction.DENY }),
    rule({ ...tcp(22), action: RuleAction.PASS }),
  ];
  expect(openFallback(others, fallback)).toEqual(fallback);
});

it.each([
  [INBOUND, RuleTier.ADMIN, false],
  [INBOUND, RuleTier.BASELINE, false],
  [OUTBOUND, RuleTier.ADMIN, false],
  [OUTBOUND, RuleTier.ORDINARY, true],
])("decides the fallback of direction %i beside a deny of tier %i", (direction, tier, allowed) => {
  const deny = rule({ direction, tier, action: RuleAction.DENY });
  const rules = [deny, ...fallbackRules([deny], direction, [tcp(22)])];
  const traffic = { direction, protocol: Protocol.TCP, port: 22 };
  expect(decideOne(rules, traffic, () => true).allowed).toBe(allowed);
  expect(decideOne(rules, traffic, (each) => each !== deny).allowed).toBe(true);
});

it("passes closed-in, but not a deny rule behind it", () => {
  const closedIn = rule({ action: RuleAction.DENY, order: 1, protocol: Protocol.ANY });
  const deny = rule({
    ...tcp(1, 22),
    id: "deny",
    tier: RuleTier.BASELINE,
    action: RuleAction.DENY,
  });
  const all = rule({ id: "all" });
  const rules = [all, closedIn, deny];
  const decided = (port, ...missed) =>
    decideOne(
      [...rules, ...fallbackRules(rules, INBOUND, [tcp(22, 23)])],
      { direction: INBOUND, protocol: Protocol.TCP, port },
      ({ id }) => !missed.includes(id),
    ).rule.id;
  expect(decided(22)).toBe("all");
  expect(decided(22, "all")).toBe("deny");
  expect(decided(22, "all", "deny")).toBe("fallback");
  expect(decided(23, "all")).toBe("fallback");
  expect(decided(21, "all")).toBe("r");
});
