import { matches, parseSelector } from "@ringwall/labels";
import { describe, expect, it } from "vitest";
import { admitTree } from "../admission/admit.ts";
import { readTree } from "../documents/policy-tree.ts";
import type { Configuration, RulesetSpec } from "../model.ts";
import { authoredRuleId } from "../rule-id.ts";
import { ignoredDomainNames } from "./domain-rules.ts";
import { clusterHoldReason, withClusterPolicies } from "./merge.ts";
import { CLUSTER_FORMAT, storedRuleset } from "./stored-rulesets.ts";

const NS = "kubernetes.io/namespace";
const EMPTY = { rulesets: [], services: [], addressGroups: [], routes: [], inventory: [] };
const DENY = {
  name: "ingress-0",
  action: "deny",
  peers: [{ cidr: "::/0" }],
  entries: [{ protocol: "any" }],
} as const;

function following(scope: string, rulesets: readonly RulesetSpec[] = []): Configuration {
  return { ...EMPTY, rulesets, kubernetesPolicies: [{ name: "c", scope: parseSelector(scope) }] };
}

function stored(...specs: readonly RulesetSpec[]) {
  const rulesets = new Map(specs.map(storedRuleset).map((each) => [each.digest, each]));
  const index = {
    format: CLUSTER_FORMAT,
    rulesets: [...rulesets.keys()],
    unavailable: "",
    updating: false,
    policies: specs.length,
    problems: [],
    problemCount: 0,
  };
  return { index, rulesets };
}

const policy = (scope: string): RulesetSpec => ({
  name: "p",
  scope: parseSelector(scope),
  rules: [],
});

describe("withClusterPolicies", () => {
  it("returns a configuration without the document unchanged", () => {
    expect(withClusterPolicies(EMPTY, stored(policy("app=a")))).toBe(EMPTY);
  });

  it("applies rules with a domain only where domainNames is on", () => {
    const byName = { peers: [{ cidr: "10.0.0.0/8" }, { domain: "a.test" }], entries: DENY.entries };
    const outbound = [{ name: "a", ...byName }, DENY, { name: "b", ...byName }];
    const spec: RulesetSpec = { ...policy("app=a"), tier: "admin", description: "P", outbound };
    const document = { name: "c", scope: parseSelector(`${NS}=*`), domainNames: true };
    const on = withClusterPolicies({ ...EMPTY, kubernetesPolicies: [document] }, stored(spec));
    const off = withClusterPolicies(following(`${NS}=*`), stored(spec));
    expect([on, off].map(({ rulesets }) => rulesets[0]?.outbound)).toEqual([outbound, [DENY]]);
    expect([on, off].map(ignoredDomainNames)).toMatchObject([[], [{ object: "P" }]]);
  });

  it("puts the rules with a domain, which 0.8.0 stored apart, back in their places", () => {
    const byName = (name: string) => ({
      name,
      peers: [{ domain: "a.test" }],
      entries: DENY.entries,
    });
    const domainRules = [
      [0, byName("a")],
      [2, byName("b")],
    ];
    const old = { ...policy("app=a"), tier: "admin", outbound: [DENY], domainRules } as const;
    const document = { name: "c", scope: parseSelector(`${NS}=*`), domainNames: true };
    const on = withClusterPolicies({ ...EMPTY, kubernetesPolicies: [document] }, stored(old));
    expect(on.rulesets[0]?.outbound).toEqual([byName("a"), DENY, byName("b")]);
  });

  it("selects exactly the pods that both the document and the ruleset select", () => {
    const terms = ["", "env=a", "env=a|b", "env=b|c", "env=*", "env!=a", "env!=b", "env!=*"];
    const workloads = [{}, { env: "a" }, { env: "b" }, { env: "c" }].flatMap((labels) => [
      { app: "x", ...labels },
      { app: "x", [NS]: "shop", ...labels },
    ]);
    for (const own of terms.map((term) => `app=x ${term}`)) {
      for (const scope of terms.map((term) => `app=* ${term}`)) {
        const { rulesets } = withClusterPolicies(following(scope), stored(policy(own)));
        const selected = (name: string) =>
          workloads.filter((labels) =>
            rulesets.some((each) => each.name === name && matches(each.scope, labels)),
          );
        const pods = workloads.filter(
          (labels) => NS in labels && matches(parseSelector(scope), labels),
        );
        expect(selected("c:default-allow")).toEqual(pods);
        expect(selected("c:p")).toEqual(
          pods.filter((labels) => matches(parseSelector(own), labels)),
        );
      }
    }
  });

  it("keeps the identity of unchanged rulesets, and replaces those of an earlier merge", () => {
    const cluster = stored(policy("app=a"));
    const first = withClusterPolicies(following("app=*"), cluster);
    const again = withClusterPolicies(first, cluster);
    expect(again.rulesets).toHaveLength(2);
    expect(again.rulesets[0]).toBe(first.rulesets[0]);
  });

  it("puts a cluster's tiered ruleset after every authored one of its tier", () => {
    const first: RulesetSpec = { ...policy("app=a"), tier: "admin", priority: 0 };
    expect(withClusterPolicies(following("app=*"), stored(first)).rulesets[0]?.priority).toBe(1001);
  });

  it("does not let an authored rule take the id of a cluster's rule", () => {
    const id = authoredRuleId("c:p", DENY);
    const authored = { ...policy("app=a"), rules: [{ ...DENY, id, action: "allow" as const }] };
    const cluster = stored({ ...policy("app=a"), tier: "admin", rules: [DENY] });
    const [, merged] = withClusterPolicies(following("app=*", [authored]), cluster).rulesets;
    expect(merged?.rules).toEqual([DENY]);
    expect(authoredRuleId(merged?.name ?? "c:p", DENY)).not.toBe(id);
  });

  const whole = stored(policy("app=a"));
  const [digest = ""] = whole.index.rulesets;
  it.each([
    ["there is no index", { ...whole, index: undefined }, /has not stored them/],
    ["the index says so", { ...whole, index: { ...whole.index, unavailable: "why" } }, /why/],
    ["the format is newer", { ...whole, index: { ...whole.index, format: 2 } }, /cannot read/],
    ["a ruleset is missing", { ...whole, rulesets: new Map() }, /missing/],
    [
      "a ruleset is damaged",
      { ...whole, rulesets: new Map([[digest, { digest, text: "{}" }]]) },
      /damaged/,
    ],
  ])("holds the pods in scope if %s", (_, cluster, reason) => {
    expect(clusterHoldReason(withClusterPolicies(following("app=*"), whole))).toBeUndefined();
    expect(clusterHoldReason(withClusterPolicies(following("app=*"), cluster))).toMatch(reason);
  });
});

describe("a KubernetesPolicies document", () => {
  it.each([
    [`scope: ${NS}=*`, []],
    ["", ["key-required"]],
    ["scope: {}", ["selector-empty"]],
    ['scope: "*"', ["selector-syntax"]],
  ])("with %j has the findings %j", (scope, rules) => {
    const path = "policy/kubernetes-policies/c/kubernetes-policies.yaml";
    const text = `kind: KubernetesPolicies\nname: c\n${scope}`;
    const findings = admitTree(readTree([{ layer: "core", path, text }]));
    expect(findings.map(({ rule }) => rule)).toEqual(rules);
  });
});
