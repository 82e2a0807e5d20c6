import { expect, it } from "vitest";
import type { RulesetSpec } from "../model.ts";
import { readDocuments } from "./read-document.ts";
import { rulesetText } from "./ruleset-text.ts";

const RULESETS: readonly RulesetSpec[] = [
  {
    name: "seen-db",
    scope: { role: ["db"], env: ["prod"] },
    rules: [
      {
        peers: [{ workloads: { role: ["api"] } }, { cidr: "10.0.0.7/32" }],
        entries: [{ protocol: "tcp", ports: ["5432"] }, { protocol: "icmp" }],
      },
    ],
  },
  {
    name: "seen-web",
    scope: { role: ["web"] },
    rules: [
      { peers: [{ addressGroup: "office" }], entries: [{ protocol: "tcp", ports: ["443"] }] },
    ],
  },
];

it.each([
  [[{ protocol: "tcp" }]],
  [[{ protocol: "any" }]],
  [[{ protocol: "TCP", ports: ["022"] }]],
  [["80", "443"].map((port) => ({ protocol: "tcp", ports: [port] }))],
])("rulesetText keeps the entries %j, which no ports are read as", (entries) => {
  const peers = [{ workloads: { "*": ["*"] } }, { cidr: "10.0.0.0/8", except: ["10.1.0.0/16"] }];
  const ruleset = { name: "a", scope: { a: ["b"] }, rules: [{ peers, entries }] };
  expect(readDocuments(rulesetText([ruleset]), "").documents[0]?.document.spec).toEqual(ruleset);
});

it("rulesetText writes documents that parse back to the same rulesets", () => {
  const text = rulesetText(RULESETS);
  expect(text).toContain("scope: env=prod role=db\n");
  expect(text).toContain("peers: [role=api, 10.0.0.7/32]\n    ports: [5432, icmp]\n");
  const { documents, findings } = readDocuments(text, "seen.yaml");
  expect(findings).toEqual([]);
  expect(documents.map(({ document }) => document.spec)).toEqual(RULESETS);
});
