import { expect, it } from "vitest";
import { admit, assembleConfiguration, readDocuments } from "../index.ts";

function isAdmitted(document: object): boolean {
  const read = readDocuments(JSON.stringify({ name: "a", ...document }), "a.yaml");
  const { configuration } = assembleConfiguration(read.documents);
  return read.findings.length === 0 && admit(configuration).length === 0;
}

it.each(["*", "* role!=bastion"])("%j is valid only as a peer or as a tier's scope", (all) => {
  const rules = [{ peers: [{ workloads: all }], entries: ["tcp/22"] }];
  expect(isAdmitted({ kind: "Ruleset", scope: "role=db", rules })).toBe(true);
  expect(isAdmitted({ kind: "Ruleset", scope: all, tier: "admin", rules })).toBe(true);
  expect(isAdmitted({ kind: "Ruleset", scope: all, rules })).toBe(false);
  expect(isAdmitted({ kind: "Inventory", selector: all, mode: "enforced" })).toBe(false);
  expect(isAdmitted({ kind: "KubernetesPolicies", scope: all })).toBe(false);
});
