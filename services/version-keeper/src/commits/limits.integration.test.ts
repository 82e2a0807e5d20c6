import { LIMITS, pathOf, quarantineRulesets, rulesetText } from "@ringwall/policy";
import { type NatsServer, startNats } from "@ringwall/testkit";
import type { CommitResponse } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Rig, type TestFile } from "../testing/rig.ts";
import { quarantineCountFindings } from "./render-check.ts";

const addresses = (net: number, count: number) =>
  Array.from({ length: count }, (_, index) => `${net}.${index >> 8}.${index & 255}.1`);
const group = (name: string, net: number, count: number): TestFile => ({
  path: `policy/address-group/${name}/address-group.yaml`,
  text: `kind: AddressGroup\nname: ${name}\ncidrs: [${addresses(net, count).join("/32,")}/32]\n`,
});
const ruleset = (name: string, scope: string, ...peers: string[]): TestFile => ({
  path: `policy/ruleset/${name}/ruleset.yaml`,
  text:
    `kind: Ruleset\nname: ${name}\nscope: ${scope}\n` +
    `rules: [{peers: [{${peers.join("}, {")}}], entries: [{protocol: tcp}]}]\n`,
});
const rulesetsOf = (workload: string) =>
  quarantineRulesets({ workload, addresses: [], allowedPrefixes: [], allowedWorkloads: [] });
const quarantine = (workload: string): TestFile[] =>
  rulesetsOf(workload).map((spec) => ({
    path: pathOf({ kind: "Ruleset", spec }),
    text: rulesetText([spec]),
  }));
const outcome = ({ result, warnings }: CommitResponse) => {
  const findings = result.case === "rejected" ? result.value.findings : warnings;
  return [result.case, ...findings.map(({ message }) => message)].join(": ");
};

describe("limits at commit time", { timeout: 180_000 }, () => {
  let nats: NatsServer;
  let rig: Rig;
  const web = (id: string, net: number, count: number) =>
    rig.register({ id, labels: { role: "web" }, addresses: addresses(net, count) });

  beforeAll(async () => {
    nats = await startNats();
    rig = await Rig.connect(nats);
    await rig.says(await rig.keeper(), "");
    await rig.register({ id: "db-1", labels: { role: "db" }, addresses: ["10.0.0.1"] });
    await web("web-1", 20, 32_768);
    await web("web-2", 21, 32_766);
  }, 120_000);
  afterAll(async () => {
    await rig.close();
    await nats.stop();
  });

  it("refuses a commit that causes or increases an excess, and accepts all others", async () => {
    const rule = ruleset("db", "role=db", "workloads: role=web", "addressGroup: office");
    const commit = async (...given: Parameters<Rig["commit"]>) =>
      outcome(await rig.commit(...given));
    for (const options of [{ dryRun: true }, {}, { override: "please" }]) {
      expect(await commit([rule, group("office", 11, 3)], options)).toBe(
        "rejected: the policy of db-1 would exceed a limit (peersPerRule: 65537, allowed are 65536); narrow or split its rules",
      );
    }
    expect(await commit([rule, group("office", 11, 2)])).toBe("accepted");

    await web("web-3", 22, 10);
    expect(await commit([group("other", 12, 1)])).toMatch(
      /^accepted: .* already exceeds .*65546.*nothing new is allowed/,
    );
    expect(await commit([group("office", 11, 3)])).toMatch(/^rejected: .*65547/);
    expect(await commit([group("office", 11, 1)])).toMatch(/^accepted: .*65545/);
    expect(await commit([ruleset("db", "role=db", "addressGroup: office")])).toBe("accepted");
  });

  it("refuses a selector with too many values", async () => {
    const values = Array.from({ length: 4_097 }, (_, index) => `v${index}`).join("|");
    const wide = ruleset("wide", `role=${values}`, "cidr: 10.0.0.0/8");
    expect(outcome(await rig.commit([wide]))).toMatch(/^rejected: the selector has 4097 values/);
  });

  it("refuses a document with too many tokens", async () => {
    const long = { ...group("long", 13, 1), text: `[${"a,".repeat(130_000)}]` };
    expect(outcome(await rig.commit([long]))).toMatch(/^rejected: .* more than 250000 YAML tokens/);
  });

  it("counts an admin deny rule towards an excess of rules", async () => {
    const peers = "peers: [{cidr: 10.9.0.1/32}]";
    const rule = `${peers}, entries: [{protocol: tcp}, {protocol: udp}, {protocol: icmp}]`;
    const file = (name: string, body: string): TestFile => ({
      path: `policy/ruleset/${name}/ruleset.yaml`,
      text: `kind: Ruleset\nname: ${name}\nscope: role=big\n${body}\n`,
    });
    const rules = Array.from({ length: 1000 }, (_, index) => `{name: r${index}, ${rule}}`);
    const large = ["a", "b", "c"].map((name) => file(name, `rules: [${rules.join()}]`));
    expect(outcome(await rig.commit(large))).toMatch(/^accepted/);
    await rig.register({ id: "big-1", labels: { role: "big" }, addresses: ["10.0.0.2"] });
    const deny = `tier: admin\nrules: [{action: deny, ${peers}, entries: [{protocol: any}]}]`;
    expect(outcome(await rig.commit([file("deny", deny)], { override: "incident" }))).toMatch(
      /^rejected: .*rulesPerPolicy/,
    );
  });

  it("refuses no quarantine for an excess, for rules that its label selects, or for a full unit", async () => {
    const entries = Array.from({ length: 9 }, (_, at) => ({ protocol: `${100 + at}` }));
    const rules = Array.from({ length: 1000 }, (_, at) => ({
      name: `r${at}`,
      peers: [{ cidr: "10.9.0.1/32" }],
      entries,
    }));
    const trap = { kind: "Ruleset", name: "trap", scope: "ringwall/quarantine=*", rules };
    const file = { path: "policy/ruleset/trap/ruleset.yaml", text: JSON.stringify(trap) };
    expect(outcome(await rig.commit([file]))).toMatch(/^accepted/);
    const labels = Object.fromEntries([
      ...Array.from({ length: LIMITS.labelsPerWorkload }, (_, at) => [`k${at}`, "v"]),
      ["ringwall/quarantine", "db-1"],
    ]);
    const unit = { kind: "Inventory", name: "db-1", workload: "db-1", labels, mode: "enforced" };
    const marked = { path: "policy/inventory/db-1/inventory.yaml", text: JSON.stringify(unit) };
    expect(outcome(await rig.commit([...quarantine("db-1"), marked]))).toMatch(
      /^accepted: .*the policy of db-1 would exceed/,
    );
  });
});

it("refuses only a commit that takes the number of quarantines over the limit", () => {
  const having = (length: number) => ({
    ...{ services: [], addressGroups: [], routes: [], inventory: [] },
    rulesets: Array.from({ length }, (_, at) => rulesetsOf(`host-${at}`)).flat(),
  });
  expect(quarantineCountFindings(having(500), having(0))).toEqual([]);
  expect(quarantineCountFindings(having(501), having(502))).toEqual([]);
  expect(quarantineCountFindings(having(501), having(500))).toMatchObject([{ rule: "limit" }]);
});
