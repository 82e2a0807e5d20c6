import { create, type MessageInitShape } from "@bufbuild/protobuf";
import {
  type InventorySpec,
  pathOf,
  type Quarantine,
  quarantineRulesets,
  type RulesetSpec,
  type WorkloadSpec,
} from "@ringwall/policy";
import { CommitRequestSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { EMPTY_CONFIGURATION } from "../tree-validation.ts";
import { isOnlyQuarantine } from "./recognize.ts";

type Spec = RulesetSpec | InventorySpec;
type Case = [string, Spec[], Spec[], MessageInitShape<typeof CommitRequestSchema>?];

const WORKLOADS = ["web", "db"].map(
  (id, at) => ({ id, labels: {}, addresses: [`10.0.0.${at + 1}`] }) as unknown as WorkloadSpec,
);
const UNTIL_RELEASE = { "ringwall/mode-before-quarantine": "inherited" };
const MARK = { "ringwall/quarantine": "web" };
const LAB = { "ringwall/forensics": "db" };
const unit = (id: string, fields: Partial<InventorySpec>) => ({
  name: id,
  workload: id,
  ...fields,
});

function quarantine(fields: Partial<Quarantine> = {}, labels = {}): Spec[] {
  const plain = { addresses: ["10.0.0.1/32"], allowedPrefixes: [], allowedWorkloads: [] };
  return [
    ...quarantineRulesets({ workload: "web", ...plain, ...fields }),
    unit("web", { labels: { ...MARK, ...UNTIL_RELEASE, ...labels }, mode: "enforced" }),
  ];
}

function recognizes(...[, before, after, request]: Case): boolean {
  const isRuleset = (spec: Spec) => "scope" in spec;
  const configuration = (specs: Spec[]) => ({
    ...EMPTY_CONFIGURATION,
    rulesets: specs.filter(isRuleset),
    inventory: specs.filter((spec) => !isRuleset(spec)),
  });
  const keys = [...before, ...after].map(
    (spec) =>
      `1/${pathOf(isRuleset(spec) ? { kind: "Ruleset", spec } : { kind: "Inventory", spec })}`,
  );
  return isOnlyQuarantine({
    request: create(CommitRequestSchema, request),
    // Only the paths of the change count.
    change: { puts: [], deletes: [...new Set(keys)] },
    before: configuration(before),
    after: configuration(after),
    workloads: WORKLOADS,
  });
}

const WITH_LAB = quarantine({ allowedPrefixes: ["10.0.0.2/32"], allowedWorkloads: ["db"] });
const NAMESAKE: RulesetSpec = { name: "quarantine.web.allow", scope: { role: ["db"] }, rules: [] };

it.each<Case>([
  ["a quarantine", [], quarantine()],
  ["a release", quarantine(), [], { weakens: ["web"] }],
  ["a new forensics host", quarantine(), [...WITH_LAB, unit("db", { labels: LAB })]],
  ["a release with a forensics host", [...WITH_LAB, unit("db", { labels: LAB })], []],
  [
    "a quarantine of a host that has just dropped an address",
    [],
    quarantine({ addresses: ["10.0.0.7/32"] }),
  ],
])("the guards exempt %s", (...given) => expect(recognizes(...given)).toBe(true));

it.each<Case>([
  ["rulesets without the label", [], quarantine().slice(0, -1)],
  ["a part of the rulesets", [], quarantine().slice(1)],
  ["an ordinary ruleset of such a name", [], [...quarantine(), NAMESAKE]],
  ["the deletion of such a ruleset", [NAMESAKE], []],
  ["a denied network", [], quarantine({ addresses: ["10.0.0.0/8"] })],
  ["another host's address", [], quarantine({ addresses: ["10.0.0.2/32"] })],
  ["another label", [], quarantine({}, { rack: "r7" })],
  [
    "another host's mode",
    [],
    [...quarantine(), unit("db", { labels: UNTIL_RELEASE, mode: "enforced" })],
  ],
  [
    "a forensics host's mode",
    [],
    [...WITH_LAB, unit("db", { labels: { ...LAB, ...UNTIL_RELEASE }, mode: "enforced" })],
  ],
  ["the label on another host", [], [unit("db", { labels: MARK }), ...quarantine()]],
  ["another weakened host", quarantine(), [], { weakens: ["web", "db"] }],
  ["a repo's apply", [], quarantine(), { ledgerSha256: new Uint8Array(32) }],
])("the guards do not take %s for a quarantine", (...given) =>
  expect(recognizes(...given)).toBe(false),
);
