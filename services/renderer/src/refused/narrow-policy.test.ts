import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { renderPolicies } from "@ringwall/engine/testing";
import {
  containsCidr,
  LIMITS,
  type RuleSpec,
  type RulesetSpec,
  type WorkloadSpec,
} from "@ringwall/policy";
import { orderedConfigurations } from "@ringwall/policy/testing";
import { decideOne, distinctPortRanges, distinctProtocols, rulesInOrder } from "@ringwall/rendered";
import {
  EnforcementMode,
  Protocol,
  type ResolvedRuleSchema,
  RuleAction,
  RuleDirection,
  type WorkloadPolicy,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { narrowPolicy } from "./narrow-policy.ts";

type Rule = MessageInitShape<typeof ResolvedRuleSchema>;

const [A, B, C] = ["10.0.0.1/32", "10.0.0.2/32", "10.0.0.3/32"] as const;
const rule = (ruleId: string, peerCidrs: string[], ...ports: [number, number][]): Rule => ({
  ruleId,
  protocol: Protocol.TCP,
  peerCidrs,
  ports: ports.map(([start, end]) => ({ start, end })),
});
const policy = (inboundRules: Rule[], mode = EnforcementMode.ENFORCED) =>
  create(WorkloadPolicySchema, { mode, inboundRules });

describe("narrowPolicy", () => {
  it.each([
    ["gives an allow rule its new deadline", RuleAction.ALLOW, 0, 100, 100],
    ["does not extend an allow rule", RuleAction.ALLOW, 100, 200, 100],
    ["does not shorten a deny rule", RuleAction.DENY, 200, 100, 200],
    ["lets a deny rule lose its deadline", RuleAction.DENY, 100, 0, 0],
  ])("%s", (_title, action, last, wanted, expected) => {
    const until = (expiresUnixS: number) =>
      create(WorkloadPolicySchema, {
        orderedRules: [{ match: rule("a", [A]), direction: 1, tier: 1, action, expiresUnixS }],
      });
    expect(narrowPolicy(until(last), until(wanted))).toEqual(until(expected));
  });

  it.each<[string, Rule[], Rule[], Rule[]]>([
    ["removes peers and adds none", [rule("a", [A, B])], [rule("a", [B, C])], [rule("a", [B])]],
    [
      "keeps the markers of container projects current",
      [rule("containers:admitted:shop/tcp", [])],
      [rule("containers:enforced:shop/tcp", [])],
      [rule("containers:enforced:shop/tcp", [])],
    ],
    ["adds no rule", [], [rule("a", [A])], []],
    ["drops a deleted rule", [rule("a", [A], [22, 22])], [rule("b", [A], [80, 80])], []],
    [
      "keeps what a renamed rule still allows",
      [rule("a", [A, B], [22, 22])],
      [rule("b", [A], [20, 30])],
      [rule("a", [A], [22, 22])],
    ],
    [
      "keeps only the ports that both versions allow",
      [rule("a", [A], [10, 30])],
      [rule("a", [A], [20, 40])],
      [rule("a", [A], [20, 30])],
    ],
    ["never turns no port into all", [rule("a", [A], [22, 22])], [rule("a", [A], [80, 80])], []],
    [
      "limits all ports to some",
      [rule("a", [A])],
      [rule("a", [A], [1, 2])],
      [rule("a", [A], [1, 2])],
    ],
    ["does not let some ports cover all", [rule("a", [A])], [rule("b", [A], [1, 2])], []],
  ])("%s", (_title, last, wanted, expected) => {
    const narrowed = narrowPolicy(policy(last), policy(wanted, EnforcementMode.VISIBILITY));
    expect(narrowed).toEqual(policy(expected));
  });

  it("leaves a route's ClusterIPs to kube-proxy, and keeps its virtual address", () => {
    const splits = [{ weight: 1, endpoints: ["tcp/10.0.0.1:80@80"] }];
    const route = { outbound: "shop/pay", virtualAddressV4: "240.0.0.1", splits };
    const clusterService = { addresses: ["10.96.0.7"], ports: ["tcp/80"] };
    const last = create(WorkloadPolicySchema, { outboundRoutes: [{ ...route, clusterService }] });
    expect(narrowPolicy(last, last)).toEqual(
      create(WorkloadPolicySchema, { outboundRoutes: [route] }),
    );
  });

  it("removes endpoints from routes and adds none", () => {
    const routed = (...endpoints: string[]) =>
      create(WorkloadPolicySchema, {
        outboundRoutes: [{ outbound: "api", splits: [{ weight: 1, endpoints }] }],
      });
    expect(
      narrowPolicy(routed("10.0.0.1:80", "10.0.0.2:80"), routed("10.0.0.2:80", "10.0.0.3:80")),
    ).toEqual(routed("10.0.0.2:80"));
  });
});

describe("narrowPolicy with ordered rules", () => {
  const { INBOUND, OUTBOUND } = RuleDirection;
  const host: WorkloadSpec = {
    ...{ id: "host", labels: { app: "a", env: "a", tier: "a" }, addresses: ["10.0.0.1"] },
    ...{ rows: [], outbounds: [], presence: "live", enforced: true },
  };
  const NOTHING = { services: [], addressGroups: [], routes: [], inventory: [] };
  const render = (rulesets: readonly RulesetSpec[]) =>
    renderPolicies({ ...NOTHING, rulesets }, [host]).get(host.id) ?? policy([]);
  const spec = (
    name: string,
    action: NonNullable<RuleSpec["action"]>,
    ...cidrs: string[]
  ): RuleSpec => ({
    ...{ name, action, peers: cidrs.map((cidr) => ({ cidr })) },
    entries: [{ protocol: "any" }],
  });
  const scope = { app: ["a"] };
  const open: RulesetSpec = { name: "open", scope, rules: [spec("all", "allow", A, B, C)] };
  const admin = (name: string, ...rules: RuleSpec[]): RulesetSpec => ({
    ...{ name, scope, tier: "admin" },
    ...{ rules, outbound: rules },
  });
  const allows = (
    of: WorkloadPolicy,
    direction: RuleDirection,
    peer: string,
    protocol = Protocol.TCP,
    port = 22,
  ) =>
    decideOne(rulesInOrder(of, direction), { direction, protocol, port }, ({ peerCidrs }) =>
      peerCidrs.some((cidr) => containsCidr(cidr, peer.split("/")[0] ?? "")),
    ).allowed;
  const everybody = spec("rest", "deny", "0.0.0.0/0");

  it.each<[string, RulesetSpec[], RulesetSpec[], string[]]>([
    [
      "adds a quarantine with its exception",
      [],
      [admin("q", spec("forensics", "allow", A), everybody)],
      [A],
    ],
    [
      "adds peers to a deny rule and removes none",
      [admin("g", spec("d", "deny", A))],
      [admin("g", spec("d", "deny", B))],
      [C],
    ],
    [
      "removes peers from an admin allow rule",
      [admin("g", spec("a", "allow", A, B), everybody)],
      [admin("g", spec("a", "allow", B, C), everybody)],
      [B],
    ],
    [
      "removes peers from a pass rule",
      [admin("g", spec("p", "pass", A, B), everybody)],
      [admin("g", spec("p", "pass", B, C), everybody)],
      [B],
    ],
    [
      "keeps the exceptions of a deleted guardrail",
      [admin("g", spec("p", "pass", A), spec("a", "allow", B), everybody)],
      [],
      [A, B],
    ],
    [
      "turns an allow rule into a deny rule",
      [admin("g", spec("r", "allow", A))],
      [admin("g", spec("r", "deny", A))],
      [B, C],
    ],
  ])("%s", (_title, last, wanted, expected) => {
    const narrowed = narrowPolicy(render([open, ...last]), render([open, ...wanted]));
    for (const direction of [INBOUND, OUTBOUND]) {
      expect([A, B, C].filter((peer) => allows(narrowed, direction, peer))).toEqual(expected);
    }
  });

  it.each<[string[] | undefined, string[] | undefined, string, string[][]]>([
    [["wg*", "eth0"], ["wg0", "tun0"], "r", [["wg0"]]],
    [undefined, ["wg0"], "r", [["wg0"]]],
    [["wg0"], undefined, "r", [["wg0"]]],
    [["wg0"], ["eth0"], "r", []],
    [["wg0"], ["wg*"], "renamed", [["wg0"]]],
    [undefined, ["wg0"], "renamed", []],
  ])("narrows the interfaces %j to %j of the rule %s", (last, wanted, name, expected) => {
    const through = (id: string, interfaces?: string[]) =>
      render([
        { ...open, rules: [{ ...spec(id, "allow", A), ...(interfaces && { interfaces }) }] },
      ]);
    const narrowed = narrowPolicy(through("r", last), through(name, wanted));
    expect(rulesInOrder(narrowed, INBOUND).map(({ interfaces }) => interfaces)).toEqual(expected);
  });

  it("removes domains and adds none", () => {
    const to = (...domains: string[]) => {
      const peers = domains.map((domain) => ({ domain }));
      return render([{ ...open, outbound: [{ ...spec("r", "allow"), peers }] }]);
    };
    const narrowed = narrowPolicy(to("a.test", "x.b.test", "*.c.test"), to("*.b.test", "c.test"));
    expect(narrowed).toEqual(to("x.b.test"));
  });

  it("adds a denial without its exceptions by interface or domain", () => {
    const rules = [{ ...spec("vpn", "allow", A), interfaces: ["wg0"] }, everybody];
    const peers = [{ cidr: B }, { domain: "a.test" }];
    const outbound = [{ ...spec("api", "allow"), peers }, everybody];
    const narrowed = narrowPolicy(
      render([open]),
      render([open, { ...admin("g"), rules, outbound }]),
    );
    expect(allows(narrowed, INBOUND, A)).toBe(false);
    expect([A, B].filter((peer) => allows(narrowed, OUTBOUND, peer))).toEqual([B]);
  });

  it("adds no denial that would exceed a limit", () => {
    const quarantine = render([admin("q", everybody)]).orderedRules;
    const rules = Array.from({ length: LIMITS.rulesPerPolicy - 1 }, (_, at) => rule(`r${at}`, [A]));
    const narrowed = narrowPolicy(policy(rules), { ...policy(rules), orderedRules: quarantine });
    expect(narrowed.inboundRules.length + narrowed.orderedRules.length).toBe(LIMITS.rulesPerPolicy);
  });

  it("never allows a connection that the last policy denies", async () => {
    const peers = ["10.0.0.1", "10.0.0.2", "10.9.0.1", "192.0.2.1", "fd00::1", "fd00:9::1"];
    // The same rule ids with other actions, orders and peers, or the last rulesets plus new ones.
    await fc.assert(
      fc.property(
        orderedConfigurations,
        orderedConfigurations,
        fc.boolean(),
        (one, other, isAdded) => {
          const renamed = other.rulesets.map((each) => ({ ...each, name: `new-${each.name}` }));
          const last = render(one.rulesets);
          const narrowed = narrowPolicy(
            last,
            render(isAdded ? [...one.rulesets.slice(1), ...renamed] : other.rulesets),
          );
          for (const direction of [INBOUND, OUTBOUND]) {
            const rules = [last, narrowed].flatMap((each) => rulesInOrder(each, direction));
            const opened = distinctProtocols(rules).flatMap((protocol) =>
              distinctPortRanges(rules, protocol).flatMap(({ start }) =>
                peers.filter(
                  (peer) =>
                    allows(narrowed, direction, peer, protocol, start) &&
                    !allows(last, direction, peer, protocol, start),
                ),
              ),
            );
            expect(opened).toEqual([]);
          }
        },
      ),
      { numRuns: 100 },
    );
  });
});

it("leaves followed routes to kube-proxy in a policy that is only narrowed", () => {
  const clusterService = { addresses: ["10.96.0.1"], ports: ["tcp/80"] };
  const [named, followed] = [
    { key: "service=a/named", weight: 100 },
    { key: "tcp/80 a/b:80", weight: 1, port: "tcp/80" },
  ];
  const last = create(WorkloadPolicySchema, {
    outboundRoutes: [
      { outbound: "a/named", route: "a/service:named", splits: [named, followed], clusterService },
      { outbound: "a/other", route: "a/service:other", splits: [followed], clusterService },
    ],
  });
  const routes = narrowPolicy(last, last).outboundRoutes;
  expect(routes).toMatchObject([{ outbound: "a/named", route: "", splits: [named] }]);
  expect(routes[0]?.clusterService).toBeUndefined();
});
