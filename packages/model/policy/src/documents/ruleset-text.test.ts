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

it("rulesetText writes documents that parse back to the same rulesets", () => {
  const text = rulesetText(RULESETS);
  expect(text).toContain("scope: env=prod role=db\n");
  const { documents, findings } = readDocuments(text, "seen.yaml");
  expect(findings).toEqual([]);
  expect(documents.map(({ document }) => document.spec)).toEqual(RULESETS);
});
