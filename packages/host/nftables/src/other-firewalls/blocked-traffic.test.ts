import {
  type BodyRule,
  canonical,
  formatExemptTraffic,
  parseExemptTraffic,
  withRules,
} from "@ringwall/rendered";
import { RuleAction, RuleDirection, RuleTier } from "@ringwall/wire";
import { expect, test } from "vitest";
import { findBlockedTraffic } from "./blocked-traffic.ts";
import { type FirewallHook, parseIptables, parseNft } from "./firewall-rules.ts";

const HOST = {
  routes: { lookUp: () => undefined, uplinks: ["eth0"] },
  addresses: ["127.0.0.1", "10.0.0.1"],
};

function rule(traffic: string, peerCidrs: string[], more: Partial<BodyRule> = {}): BodyRule {
  const parsed = parseExemptTraffic(traffic);
  if (typeof parsed === "string") throw new Error(parsed);
  const position = { direction: RuleDirection.INBOUND, tier: RuleTier.ADMIN, order: 1 };
  return {
    id: `${traffic} ${more.action}`,
    action: RuleAction.ALLOW,
    ...position,
    ...parsed,
    peerCidrs,
    ...more,
  };
}

const DB = [rule("tcp/5432", ["10.0.0.2/32", "10.0.1.0/24"])];

function blocked(hooks: FirewallHook[], rules = DB, steps?: number): string {
  const policy = withRules(canonical(undefined), rules);
  return findBlockedTraffic(policy, hooks, HOST, steps)
    .flatMap(({ traffic }) => formatExemptTraffic(traffic))
    .join();
}

const iptables = (...rules: string[]) =>
  parseIptables(
    "iptables",
    "ip",
    [":INPUT DROP [0:0]", ...rules.map((each) => `-A ${each}`)].join("\n"),
  );

test.each([
  ["-i lo -j ACCEPT", "tcp/5432"],
  ["-i docker0 -j ACCEPT", "tcp/5432"],
  ["-i eth+ -j ACCEPT", ""],
  ["-p udp -m udp --dport 5432 -j ACCEPT", "tcp/5432"],
  ["-p tcp -m tcp ! --dport 22 -j ACCEPT", ""],
  ["-p tcp -m tcp --dport 22 -m recent --set -j ACCEPT", "tcp/5432"],
  ["-d 224.0.0.251/32 -j ACCEPT", "tcp/5432"],
  ["-d 10.0.0.1/32 -j ACCEPT", ""],
  ["-s 10.0.0.2/32 -j ACCEPT", "tcp/5432@10.0.1.0/24"],
  ["-s 10.0.1.7/32 -j ACCEPT", "tcp/5432@10.0.0.2/32"],
  ["-m iprange --src-range 10.0.0.2-10.0.1.255 -j ACCEPT", ""],
  ["-m set --match-set friends src -j ACCEPT", ""],
  ["-m set --match-set foes src -j DROP", "tcp/5432"],
  ["-m limit --limit 3/min -j LOG", "tcp/5432"],
  ["-m conntrack --ctstate UNTRACKED -j ACCEPT", ""],
  ["-j NFQUEUE --queue-num 1", ""],
])("before a policy that drops, %s leaves %j", (line, expected) => {
  expect(blocked(iptables(`INPUT ${line}`))).toBe(expected);
});

test("follows returns and gotos", () => {
  expect(blocked(iptables("INPUT -j a", "INPUT -j ACCEPT", "a -j RETURN", "a -j DROP"))).toBe("");
  expect(blocked(iptables("INPUT -g a", "INPUT -j ACCEPT", "a -j RETURN"))).toBe("tcp/5432");
  expect(blocked(iptables("INPUT -j ACCEPT"), DB)).toBe("");
});

test("reports ranges, and only the family that is dropped", () => {
  const hooks = iptables("INPUT -p tcp -m multiport --dports 22,8005:8006 -j ACCEPT");
  expect(blocked(hooks, [rule("tcp/8000-8010", ["10.0.0.2/32"])])).toBe(
    "tcp/8000-8004,tcp/8007-8010",
  );
  expect(blocked(hooks, [rule("udp/53", ["10.0.0.2/32", "fd00::2/128"])])).toBe("udp/53@0.0.0.0/0");
});

test("leaves out a rule without other machines as peers, and what the policy denies itself", () => {
  expect(blocked(iptables(), [rule("tcp/80", []), rule("tcp/81", ["10.0.0.1/32"])])).toBe("");
  const deny = rule("tcp", ["10.0.0.0/16"], { action: RuleAction.DENY, order: 0 });
  expect(blocked(iptables(), [...DB, deny])).toBe("");
});

test("stays silent about a set that was not listed, and once its steps are used up", () => {
  const source = { payload: { protocol: "ip", field: "saddr" } };
  const listing = JSON.stringify({
    nftables: [
      { chain: { family: "inet", table: "t", name: "in", hook: "input", policy: "drop" } },
      { set: { name: "friends" } },
      {
        rule: {
          chain: "in",
          expr: [{ match: { op: "==", left: source, right: "@friends" } }, { accept: null }],
        },
      },
    ],
  });
  expect(blocked(parseNft(listing))).toBe("tcp/5432");
  expect(blocked(parseNft(listing, "terse"))).toBe("");
  expect(blocked(parseNft(listing), DB, 10)).toBe("");
});
