import { EVERY_WORKLOAD } from "@ringwall/labels";
import { actionName, directionName, tierName } from "@ringwall/rendered";
import { formatProtocolPorts } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import {
  admit,
  authoredRuleId,
  CLOSED_IN,
  CLOSED_OUT,
  compileDependencies,
  compileRuleset,
  joinPolicyRules,
  type PolicyRule,
  parseTarget,
  type RuleSpec,
  type RulesetSpec,
  readDocument,
  rulesetDocument,
} from "./index.ts";

const context = {
  services: new Map([["ssh", [{ protocol: "tcp", ports: ["22"] }]]]),
  addressGroups: new Map([["corp", ["10.0.0.0/23"]]]),
};

function read(body: string): RulesetSpec {
  const { document, findings } = readDocument(`kind: Ruleset\nname: set\n${body}`, "a.yaml");
  if (document?.kind !== "Ruleset") throw new Error(JSON.stringify(findings));
  return document.spec;
}

/** Returns the findings of the reader or, if it has none, those of admission. */
function problems(body: string): string[] {
  const { document, findings } = readDocument(`kind: Ruleset\nname: set\n${body}`, "a.yaml");
  const rulesets = document?.kind === "Ruleset" ? [document.spec] : [];
  const services = [...context.services].map(([name, entries]) => ({ name, entries }));
  const addressGroups = [...context.addressGroups].map(([name, cidrs]) => ({ name, cidrs }));
  const admission = admit({ rulesets, services, addressGroups, routes: [], inventory: [] });
  return [...findings, ...admission].map(({ path, rule }) => `${path} ${rule}`);
}

function summary(rule: PolicyRule): string {
  return [
    directionName(rule.direction),
    tierName(rule.tier),
    rule.order,
    actionName(rule.action),
    ...formatProtocolPorts(rule),
    rule.isOrdered ? "ordered" : "plain",
  ].join(" ");
}

const GUARDRAIL = `
tier: admin
priority: 10
scope: env=prod role!=bastion
rules:
  - { enabled: false, peers: [{ workloads: zone=* }], services: [ssh] }
  - action: deny
    peers: [{ addressGroup: corp, except: [10.0.1.0/24] }, { workloads: "*" }]
    entries: [{ protocol: any }]
outbound:
  - action: pass
    peers: [{ cidr: 10.9.0.0/16, except: [10.9.128.0/17] }]
    entries: [{ protocol: 89 }, { protocol: sctp, ports: [3868] }]
`;

describe("compileRuleset", () => {
  it("orders a tiered ruleset by priority and position, and closes nothing", () => {
    expect(problems(GUARDRAIL)).toEqual([]);
    const rules = compileRuleset(read(GUARDRAIL), context);
    expect(rules.map(summary)).toEqual([
      "inbound admin 10001 deny any ordered",
      "outbound admin 10000 pass ip-89 ordered",
      "outbound admin 10000 pass 3868/sctp ordered",
    ]);
    expect(rules.map(({ id }) => id.slice(36))).toEqual(["/any", "/ip-89", "/sctp"]);
    expect(rules[0]?.peers).toEqual([{ cidr: "10.0.0.0/24" }, { workloads: EVERY_WORKLOAD }]);
    expect(rules[1]?.peers).toEqual([{ cidr: "10.9.0.0/17" }]);
    expect(compileDependencies(read(GUARDRAIL))).toEqual({
      services: ["ssh"],
      addressGroups: ["corp"],
    });
  });

  it("keeps only inbound TCP, UDP and untyped ICMP out of the ordered rules", () => {
    const spec = read(`
scope: app=db
rules:
  - peers: [{ workloads: app=web }]
    entries: [{ protocol: udp }, { protocol: icmp, types: [3] }, { protocol: icmp }]
  - peers: [{ workloads: app=web }]
    entries: [{ protocol: gre }, { protocol: icmp, types: [echo-request] }]
outbound:
  - { peers: [{ workloads: app=web }], services: [ssh] }
`);
    expect(compileRuleset(spec, { ...context, ports: new Map() }).map(summary)).toEqual([
      "inbound ordinary 0 allow udp plain",
      "inbound ordinary 0 allow icmp plain",
      "inbound ordinary 0 allow gre ordered",
      "inbound ordinary 0 allow icmp/echo-request ordered",
      "outbound ordinary 0 allow 22/tcp ordered",
      "inbound ordinary 1 deny any ordered",
      "outbound ordinary 1 deny any ordered",
    ]);
  });

  it("closes only the directions whose key an enabled ordinary ruleset has", () => {
    const compiled = (keys: string) => compileRuleset(read(`scope: a=b\n${keys}`), context);
    expect(compiled("rules: []")).toEqual([CLOSED_IN]);
    expect(compiled("outbound: []")).toEqual([CLOSED_OUT]);
    expect(compiled("enabled: false\noutbound: []")).toEqual([]);
  });

  it("keeps closed-in only when a baseline rule follows it", () => {
    const spec = read(
      'scope: a=b\ntier: baseline\nrules: [{ peers: [{ workloads: "*" }], services: [ssh] }]',
    );
    const baseline = compileRuleset(spec, context);
    expect(baseline.map(summary)).toEqual(["inbound baseline 500000 allow 22/tcp ordered"]);
    expect(joinPolicyRules([[CLOSED_IN, CLOSED_OUT], [CLOSED_IN]])).toEqual([CLOSED_OUT]);
    expect(joinPolicyRules([baseline, [CLOSED_IN], [CLOSED_IN]])).toEqual([CLOSED_IN, ...baseline]);
  });

  it("derives a different id for each direction, action, exception and ICMP type", () => {
    const rule: RuleSpec = { peers: [{ cidr: "10.0.0.0/8" }], entries: [{ protocol: "icmp" }] };
    const ids = [
      authoredRuleId("set", rule),
      authoredRuleId("set", rule, "outbound"),
      authoredRuleId("set", { ...rule, action: "deny" }),
      authoredRuleId("set", { ...rule, peers: [{ cidr: "10.0.0.0/8", except: ["10.0.0.0/9"] }] }),
      authoredRuleId("set", { ...rule, entries: [{ protocol: "icmp", types: ["8"] }] }),
    ];
    expect(new Set(ids).size).toBe(ids.length);
    expect(authoredRuleId("set", { ...rule, action: "allow" })).toBe(ids[0]);
  });
});

describe("ruleset documents", () => {
  it("are read back as they were written", () => {
    const spec = read(GUARDRAIL);
    const text = JSON.stringify(rulesetDocument(spec));
    expect(readDocument(text, "a.yaml").document?.spec).toEqual(spec);
  });

  const outbound = (peer: string, entry = "protocol: any", more = "") =>
    `scope: a=b\noutbound: [{ peers: [{ ${peer} }], entries: [{ ${entry} }]${more} }]`;
  const NET = "cidr: 10.0.0.0/8";
  const manyExcepts = Array.from({ length: 4097 }, (_, n) => `10.0.${n >> 8}.${n & 255}/32`);

  it.each([
    [" key-required", "scope: a=b"],
    ["outbound type", "scope: a=b\noutbound:"],
    ["tier tier", "scope: a=b\nrules: []\ntier: default"],
    ["priority priority", "scope: a=b\nrules: []\npriority: 1"],
    ["priority priority", "scope: a=b\nrules: []\ntier: admin\npriority: 1001"],
    ["scope selector-syntax", 'scope: "*"\nrules: []'],
    ["scope selector-syntax", "scope: env!=lab\nrules: []"],
    ["scope[env!] label-key", 'scope: { a: b, "env!": lab }\nrules: []'],
    ["scope[env] label-value", 'scope: { env: "*" }\nrules: []'],
    ["outbound[0].action action", outbound(NET, "protocol: any", ", action: deny")],
    ["outbound[0].action action", outbound(NET, "protocol: any", ", action: drop")],
    ["outbound[0].direction direction", outbound(NET, "protocol: any", ", direction: inbound")],
    ["outbound[0].entries[0].protocol protocol", outbound(NET, "protocol: 6")],
    ["outbound[0].entries[0].protocol protocol", outbound(NET, "protocol: gopher")],
    [
      "outbound[0].entries[0].ports ports-on-portless-protocol",
      outbound(NET, "protocol: any, ports: [1]"),
    ],
    ["outbound[0].entries[0].types icmp-type", outbound(NET, "protocol: tcp, types: [8]")],
    ["outbound[0].entries[0].types[0] icmp-type", outbound(NET, "protocol: icmp, types: [ping]")],
    ["outbound[0].peers[0].except except", outbound("workloads: a=b, except: [10.0.0.0/8]")],
    ["outbound[0].peers[0].except[0] except", outbound(`${NET}, except: [11.0.0.0/16]`)],
    ["outbound[0].peers[0].except[0] except", outbound(`${NET}, except: [10.0.0.0/8]`)],
    ["outbound[0].peers[0].except[0] cidr", outbound("addressGroup: corp, except: [typo]")],
    [" limit", outbound(`${NET}, except: [${manyExcepts.join()}]`)],
  ])("are refused with: %s (case %#)", (expected, body) => {
    expect(problems(body)).toEqual([expected]);
  });
});

describe("parseTarget", () => {
  it("never reads a bare port as an IP protocol number", () => {
    expect(parseTarget("22")).toBeUndefined();
    expect(parseTarget("ip-22")).toEqual({ protocol: 1022, start: 0, end: 65_535 });
  });
});
