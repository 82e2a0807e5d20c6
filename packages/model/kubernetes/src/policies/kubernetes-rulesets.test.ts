import { formatSelector, matches } from "@ringwall/labels";
import { admit } from "@ringwall/policy";
import { describe, expect, it } from "vitest";
import { KIB, rulesetCost } from "./budget/ruleset-cost.ts";
import { kubernetesRulesets } from "./kubernetes-rulesets.ts";

const EVERYBODY = [{ cidr: "0.0.0.0/0" }, { cidr: "::/0" }];
const DENY_ALL = { action: "deny", peers: EVERYBODY, entries: [{ protocol: "any" }] };
const WEB = { matchLabels: { app: "web" } };
const SHOP = "kubernetes.io/namespace=shop kubernetes.io/pod/host-network!=*";

const policy = (spec: object, name = "web") => ({
  kind: "NetworkPolicy",
  metadata: { namespace: "shop", name },
  spec: { podSelector: WEB, ...spec },
});

const clusterPolicy = (spec: object, name = "guard") => ({
  kind: "ClusterNetworkPolicy",
  metadata: { name },
  spec: { tier: "Admin", priority: 5, subject: { namespaces: {} }, ...spec },
});

/** Translates objects and checks that admission accepts the result. */
function translate(...items: unknown[]) {
  const result = kubernetesRulesets({ kind: "List", items });
  const { rulesets } = result;
  expect(admit({ rulesets, services: [], addressGroups: [], routes: [], inventory: [] })).toEqual(
    [],
  );
  const [first] = rulesets;
  const messages = result.problems.map(({ message }) => message).join("\n");
  return { ...result, first, scope: formatSelector(first?.scope ?? {}), messages };
}

describe("kubernetesRulesets", () => {
  it("selects only pods, even with empty and negative selectors", () => {
    const podSelector = { matchExpressions: [{ key: "app", operator: "DoesNotExist" }] };
    const { rulesets } = translate(
      policy({ podSelector, ingress: [{ from: [{ namespaceSelector: {} }] }] }),
      clusterPolicy({ ingress: [{ action: "Deny", from: [{ namespaces: {} }] }] }),
    );
    const selectors = rulesets.flatMap(({ scope, rules = [] }) => [
      scope,
      ...rules.flatMap(({ peers }) => peers.flatMap(({ workloads }) => workloads ?? [])),
    ]);
    expect(selectors).toHaveLength(5);
    expect(selectors.filter((selector) => matches(selector, { role: "db" }))).toEqual([]);
  });

  it.each([
    ["a misspelled key", { form: [] }],
    ["an empty peer", { from: [{}] }],
    ["an invalid CIDR", { from: [{ ipBlock: { cidr: "10.0.0.0/8", except: ["ten"] } }] }],
    [
      "an unknown operator",
      { from: [{ podSelector: { matchExpressions: [{ operator: "Gt" }] } }] },
    ],
    ["an unknown protocol", { ports: [{ protocol: "QUIC" }] }],
    ["a descending range", { ports: [{ port: 90, endPort: 80 }] }],
    ["a quoted port number", { ports: [{ port: "80" }] }],
  ])("drops only the rule with %s", (_, rule) => {
    const { first, messages } = translate(policy({ ingress: [rule, {}] }));
    expect(first?.rules).toMatchObject([{ name: "ingress-1" }]);
    expect(messages).toMatch(/^ingress\[0\]: .*; the rule allows nothing$/);
  });

  it("isolates the namespace if the pod selector is invalid", () => {
    const { first, scope } = translate(policy({ podSelector: { app: "web" }, ingress: [{}] }));
    expect(first).toMatchObject({ rules: [], outbound: [] });
    expect(scope).toBe(SHOP);
  });

  it.each([{ nodes: {} }, { domainNames: ["a.*.example.com"] }, { domainNames: [] }, {}])(
    "fails closed for the peer %j",
    (peer) => {
      const to = [peer, { namespaces: {} }];
      const egress = ["Accept", "Deny", "Pass"].map((action) => ({ action, to }));
      const { first, problems } = translate(clusterPolicy({ egress }));
      expect(first?.outbound).toEqual([
        { name: "egress-1", ...DENY_ALL },
        { name: "egress-2", ...DENY_ALL },
      ]);
      expect(problems).toHaveLength(3);
    },
  );

  it("translates domainNames only in egress rules that allow numbered ports", () => {
    const to = [
      { domainNames: ["API.example.com.", "*.example.net"] },
      { networks: ["10.0.0.0/8"] },
    ];
    const egress = [
      ...["Accept", "Deny", "Pass"].map((action) => ({ action, to })),
      { action: "Accept", to, protocols: [{ destinationNamedPort: "https" }] },
    ];
    const ingress = [{ action: "Accept", from: to }];
    const { first, problems, messages } = translate(clusterPolicy({ ingress, egress }));
    const peers = [
      { cidr: "10.0.0.0/8" },
      { domain: "api.example.com" },
      { domain: "*.example.net" },
    ];
    expect(first?.rules).toEqual([]);
    expect(first?.outbound).toEqual([
      { name: "egress-0", peers, entries: [{ protocol: "any" }] },
      { name: "egress-1", ...DENY_ALL },
      { name: "egress-2", ...DENY_ALL },
    ]);
    expect(problems).toHaveLength(4);
    expect(messages).toContain("egress[3]: domainNames need port numbers");
  });

  it("splits a rule with more than 64 domainNames, and charges each to the budget", () => {
    const withNames = (length: number) => {
      const to = Array.from({ length }, (_, at) => ({ domainNames: [`n${at}.example.com`] }));
      return translate(clusterPolicy({ egress: [{ action: "Accept", to }] }));
    };
    expect(withNames(100).first?.outbound?.map(({ peers }) => peers.length)).toEqual([64, 36]);
    const kib = (names: number) =>
      withNames(names).rulesets.map(rulesetCost)[0]?.peers[0]?.kib ?? 0;
    expect(kib(11) - kib(1)).toBeGreaterThan(10 * 2 * KIB.set);
  });

  it("denies everything for a cluster-wide policy with an unknown tier", () => {
    const { first } = translate(clusterPolicy({ tier: "Platform" }));
    expect(first).toMatchObject({ tier: "admin", rules: [DENY_ALL], outbound: [DENY_ALL] });
  });

  it("closes the pods of a policy with too many rules", () => {
    const ingress = Array.from({ length: 1001 }, () => ({}));
    const { first, scope, messages } = translate(policy({ ingress }));
    expect([scope, first?.rules, first?.outbound]).toEqual([`app=web ${SHOP}`, [], undefined]);
    expect(messages).toContain("cannot be stored (1001 rules");
  });

  it("closes the namespace if the pod selector is too large", () => {
    const values = Array.from({ length: 5000 }, (_, index) => `v${index}`);
    const podSelector = { matchExpressions: [{ key: "app", operator: "In", values }] };
    const { first, scope } = translate(policy({ podSelector, ingress: [{}] }));
    expect([scope, first?.rules]).toEqual([SHOP, []]);
  });

  it("frees the last baseline priority for the default and keeps the others in order", () => {
    const ingress = [{ action: "Pass", from: [{ namespaces: {} }] }];
    const { rulesets } = translate(
      ...[3, 999, 1000].map((priority, index) =>
        clusterPolicy({ tier: "Baseline", priority, ingress }, `p${index}`),
      ),
    );
    expect(rulesets.map(({ priority }) => priority)).toEqual([3, 998, 999, 1000]);
    expect(rulesets[0]?.rules?.[0]).not.toHaveProperty("action");
  });

  it("gives long policy names distinct ruleset names", () => {
    const long = "a".repeat(200);
    expect(translate(policy({}, `${long}1`), policy({}, `${long}2`)).rulesets).toHaveLength(3);
  });

  it("skips a network plugin's kind of the same name", () => {
    const { policies, messages } = translate({ ...policy({}), apiVersion: "projectcalico.org/v3" });
    expect(policies).toBe(0);
    expect(messages).toContain("projectcalico.org/v3 is not supported");
  });

  it("needs namespaces only to select them by a label other than their name", () => {
    const from = (matchLabels: object) =>
      translate(policy({ ingress: [{ from: [{ namespaceSelector: { matchLabels } }] }] }));
    expect(from({ "kubernetes.io/metadata.name": "ops" }).dependencies).toEqual({});
    expect(from({ team: "ops" })).toMatchObject({
      dependencies: { namespaces: ["NetworkPolicy shop/web"] },
      missingNamespaces: ["shop"],
    });
  });

  it("reports a port name if the input has no pods", () => {
    const { messages } = translate(policy({ ingress: [{ ports: [{ port: "http" }] }] }));
    expect(messages).toContain("the input has no pods");
  });
});
