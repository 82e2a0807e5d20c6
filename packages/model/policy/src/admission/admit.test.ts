import { describe, expect, it } from "vitest";
import { assembleConfiguration, locateFindings } from "../documents/assemble.ts";
import { readDocuments } from "../documents/read-document.ts";
import { downgradeUnlessWritten, hasErrors } from "../finding.ts";
import type { Configuration, RuleSpec } from "../model.ts";
import { admit } from "./admit.ts";
import { findInUse } from "./in-use.ts";

const NONE: Configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
};
const RULE: RuleSpec = {
  peers: [{ cidr: "10.0.0.0/8" }],
  entries: [{ protocol: "tcp", ports: ["22"] }],
};
const summary = (configuration: Partial<Configuration>) =>
  admit({ ...NONE, ...configuration }).map(({ path, rule }) => `${path} ${rule}`);
const withRules = (...rules: RuleSpec[]) =>
  summary({ rulesets: [{ name: "set", scope: { app: ["db"] }, rules }] });

describe("admit", () => {
  it.each([
    ["10.1.2.3/8", "10.1.2.3/32", "10.0.0.0/8"],
    ["fd00::5/8", "fd00::5/128", "fd00::/8"],
    ["::ffff:10.1.2.3/104", "10.1.2.3/32", "10.0.0.0/8"],
  ])("refuses host bits in %s and suggests %s or %s", (cidr, host, network) => {
    const ruleset = {
      name: "set",
      scope: { app: ["db"] },
      rules: [{ ...RULE, peers: [{ cidr }] }],
    };
    const group = { name: "office", cidrs: ["192.0.2.0/24", cidr] };
    const found = admit({ ...NONE, rulesets: [ruleset], addressGroups: [group] });
    expect(found.map(({ path, rule }) => [path, rule])).toEqual([
      ["addressGroups[0].cidrs[1]", "cidr-host-bits"],
      ["rules[0].peers[0].cidr", "cidr-host-bits"],
    ]);
    expect(found[0]?.message).toContain(`use ${host} for the host or ${network}`);
  });

  it("re-checks an admitted rule when its references are removed, and reports errors every time", () => {
    const rule = { peers: [{ addressGroup: "office" }], services: ["ssh"] };
    const whole = {
      rulesets: [{ name: "set", scope: { app: ["db"] }, rules: [rule] }],
      addressGroups: [{ name: "office", cidrs: ["192.0.2.0/24"] }],
      services: [{ name: "ssh", entries: [{ protocol: "tcp", ports: ["22"] }] }],
    };
    for (const gone of [{ services: [] }, { addressGroups: [] }]) {
      expect(summary(whole)).toEqual([]);
      expect(summary({ ...whole, ...gone })).toEqual([expect.stringMatching(/-unknown$/)]);
    }
    const faulty = { ...RULE, peers: [{ cidr: "nowhere" }] };
    for (const _ of [1, 2]) expect(withRules(faulty)).toEqual(["rules[0].peers[0].cidr cidr"]);
  });

  it("tolerates host bits in stored files but refuses them in newly written ones", () => {
    const file = "core/policy/address-group/office/address-group.yaml";
    const found = admit({
      ...NONE,
      addressGroups: [{ name: "office", cidrs: ["10.1.2.3/8"] }],
    }).map((finding) => ({ ...finding, file }));
    expect(hasErrors(downgradeUnlessWritten(found))).toBe(false);
    expect(hasErrors(downgradeUnlessWritten(found, new Set([file])))).toBe(true);
  });

  it("derives missing rule ids, which clash only for the same name or the same content", () => {
    expect(withRules(RULE, { ...RULE, entries: [{ protocol: "udp" }] })).toEqual([]);
    expect(withRules({ ...RULE, name: "a" }, { ...RULE, name: "b" })).toEqual([]);
    expect(withRules(RULE, { ...RULE, enabled: false })).toEqual(["rules[1].id rule-id-duplicate"]);
    expect(withRules({ ...RULE, name: "a" }, { ...RULE, name: "a", entries: [] })).toEqual([
      "rules[1].id rule-id-duplicate",
      "rules[1].services services-required",
    ]);
  });

  it("refuses a rule id used in two rulesets, ignoring case, and ids that are not UUIDs", () => {
    const id = "0192f3a0-0000-7000-8000-00000000000a";
    const rulesets = [id, id.toUpperCase(), "x"].map((each, at) => ({
      name: `set-${at}`,
      scope: { app: ["db"] },
      rules: [{ ...RULE, id: each }],
    }));
    expect(summary({ rulesets })).toEqual([
      "rulesets[1].rules[0].id rule-id-duplicate",
      "rulesets[2].rules[0].id id",
    ]);
  });

  it("refuses duplicate document names, comparing routes within their namespace", () => {
    const route = {
      name: "r",
      sources: [{ service: "*" }],
      destinations: [{ service: "a/b" }],
      split: [{ weight: 1, tags: { service: "a/b" } }],
    };
    const service = { name: "pg", entries: [{ protocol: "tcp" }] };
    expect(
      summary({
        services: [service, service],
        routes: [route, { ...route, namespace: "x" }, { ...route, namespace: "x" }],
      }),
    ).toEqual(["routes[2].name duplicate-name", "services[1].name duplicate-name"]);
  });

  it("validates traffic routes", () => {
    const route = { name: "r", sources: [], destinations: [{ v: "1" }], split: [] };
    expect(summary({ routes: [route] })).toEqual(
      expect.arrayContaining([
        "routes[0].sources need-one",
        "routes[0].destinations[0] only-service",
        "routes[0].split need-one",
      ]),
    );
  });

  it("takes a source without a service, and refuses clusterIP where it could lock Ringwall out", () => {
    const route = (service: string, clusterIP: boolean) => ({
      name: "r",
      clusterIP,
      sources: [{ role: "batch" }],
      destinations: [{ service }],
      split: [{ weight: 1, tags: { service: "a/b" } }],
    });
    expect(summary({ routes: [route("a/b", true)] })).toEqual([]);
    for (const service of ["*", "default/kubernetes", "kube-system/kube-dns"]) {
      expect(summary({ routes: [route(service, false)] })).toEqual([]);
      expect(summary({ routes: [route(service, true)] })).toEqual([
        "routes[0].destinations[0] cluster-ip",
      ]);
    }
    expect(summary({ routes: [{ ...route("a/b", true), sources: [{}] }] })).toHaveLength(1);
  });

  it("checks inventory units: shape, ids, labels, services, one unit for one workload", () => {
    expect(
      summary({
        inventory: [
          { name: "a", workload: "db-1", labels: { "a b": "c d" } },
          { name: "b", workload: "db-1" },
          { name: "c", workload: "DB", selector: {} },
          { name: "d", selector: { app: ["db"] }, outbounds: ["db", "Shop/DB"] },
          { name: "e" },
        ],
      }),
    ).toEqual([
      "inventory[0].labels[a b] label-key",
      "inventory[0].labels[a b] label-value",
      "inventory[1].workload workload-duplicate",
      "inventory[2] inventory-shape",
      "inventory[2].selector selector-empty",
      "inventory[2].workload workload-id",
      "inventory[3].outbounds[0] service-key",
      "inventory[3].outbounds[1] service-key",
      "inventory[4] inventory-shape",
    ]);
  });

  it("refuses credentials in an alert sink's URL without echoing them", () => {
    const [finding, ...rest] = admit({
      ...NONE,
      alertSinks: [{ name: "ops", url: "https://user:hunter2@example.org/" }],
    });
    expect(rest).toEqual([]);
    expect(finding?.rule).toBe("url");
    expect(finding?.message).not.toContain("hunter2");
  });

  it("accepts a secret's name as an alert sink's URL, but not a path", () => {
    expect(summary({ alertSinks: [{ name: "ops", url: "secret:ops-chat" }] })).toEqual([]);
    expect(summary({ alertSinks: [{ name: "ops", url: "secret:../keys" }] })).toEqual([
      "alertSinks[0].url url",
    ]);
  });

  it("refuses an unknown alert event only in a file that is being written", () => {
    const sink = { name: "ops", url: "https://example.org/", events: ["held", "outage"] };
    const found = admit({ ...NONE, alertSinks: [sink] }).map((each) => ({ ...each, file: "a" }));
    expect(found).toMatchObject([{ path: "alertSinks[0].events[1]", rule: "event-unknown" }]);
    expect(hasErrors(downgradeUnlessWritten(found))).toBe(false);
    expect(hasErrors(downgradeUnlessWritten(found, new Set(["a"])))).toBe(true);
  });

  it("refuses names that can't be folders and rulesets with too many rules", () => {
    const rules = Array.from({ length: 1_001 }, (_, at) => ({ ...RULE, name: `r${at}` }));
    expect(summary({ rulesets: [{ name: "../x", scope: { a: ["b"] }, rules }] })).toEqual([
      "name name",
      "rules limit",
    ]);
  });
});

describe("locateFindings", () => {
  it("reports a duplicate name across files at the line of the second document", () => {
    const text = "kind: Service\nname: pg\nentries: [{protocol: tcp}]\n";
    const documents = [
      ...readDocuments(text, "a.yaml").documents,
      ...readDocuments(`---\n${text}`, "b.yaml").documents,
    ];
    const { configuration, sources } = assembleConfiguration(documents);
    const found = locateFindings(admit(configuration, { fullPaths: true }), sources);
    expect(found.map((each) => `${each.file}:${each.line} ${each.path} ${each.rule}`)).toEqual([
      "b.yaml:3 name duplicate-name",
    ]);
  });
});

describe("findInUse", () => {
  it("names the rules that still use a removed service or address group", () => {
    const before = {
      ...NONE,
      services: [{ name: "pg", entries: [{ protocol: "tcp" }] }],
      addressGroups: [{ name: "corp", cidrs: ["10.0.0.0/8"] }],
      rulesets: [
        {
          name: "set",
          scope: { a: ["b"] },
          rules: [{ peers: [{ addressGroup: "corp" }], services: ["pg"] }],
        },
      ],
    };
    const found = findInUse(before, { ...before, services: [], addressGroups: [] });
    expect(found.map(({ message, rule }) => `${rule}: ${message}`).sort()).toEqual([
      'in-use: address group "corp" is used by ruleset "set", rules[0]; update that rule first',
      'in-use: service "pg" is used by ruleset "set", rules[0]; update that rule first',
    ]);
    expect(findInUse(before, before)).toEqual([]);
  });
});
