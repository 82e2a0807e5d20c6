import { admit, assembleConfiguration, readDocuments } from "@ringwall/policy";
import { expect, it } from "vitest";
import { readPage } from "../../support/docs/pages.ts";

function isAdmitted(document: object): boolean {
  const read = readDocuments(JSON.stringify({ name: "a", ...document }), "a.yaml");
  const { configuration } = assembleConfiguration(read.documents);
  return read.findings.length === 0 && admit(configuration).length === 0;
}

function referenceRow(firstCell: string): string | undefined {
  const lines = readPage("docs/reference/documents.md").split("\n");
  return lines.find((line) => line.startsWith(`| ${firstCell} |`));
}

const testTo = (to: string) => ({
  kind: "ConnectionTests",
  tests: [{ from: "role=web", to, allowed: [] }],
});

it.each(["*", "* role!=bastion"])("the reference says where %j is a valid selector", (all) => {
  const rules = [{ peers: [{ workloads: all }], entries: ["tcp/22"] }];
  expect(isAdmitted({ kind: "Ruleset", scope: "role=db", rules })).toBe(true);
  expect(isAdmitted({ kind: "Ruleset", scope: all, tier: "admin", rules })).toBe(true);
  expect(isAdmitted({ kind: "Ruleset", scope: all, rules })).toBe(false);
  expect(isAdmitted({ kind: "Inventory", selector: all, mode: "enforced" })).toBe(false);
  expect(isAdmitted({ kind: "KubernetesPolicies", scope: all })).toBe(false);
  expect(referenceRow('`"*"`')).toMatch(/peer.*scope.*tier/);
});

it("the reference does not limit a test's destinations to workloads", () => {
  const forms = ["outside", "db-1", "198.51.100.7", "198.51.100.0/24", "role=db"];
  expect(forms.filter((to) => !isAdmitted(testTo(to)))).toEqual([]);
  expect(referenceRow("**`to`**")).toMatch(/outside.*address, network/);
  expect(referenceRow("**`to`**")).not.toContain("must be workloads");
});

it("the comparison names the product that the benchmarks compare Ringwall with", () => {
  const [, product] = /compared with (\w+)/.exec(readPage("docs/performance.md")) ?? [];
  expect(readPage("docs/comparison.md")).toContain(`with ${product}`);
});
