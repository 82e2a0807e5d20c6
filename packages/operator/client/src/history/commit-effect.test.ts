import { create } from "@bufbuild/protobuf";
import { readTree } from "@ringwall/policy";
import { CommitSummarySchema, WorkloadRecordSchema } from "@ringwall/wire";
import { expect, it, vi } from "vitest";
import { pastEffect } from "./commit-effect.ts";

const file = (type: string, text: string) => {
  return { layer: "core", path: `policy/${type}/db/${type}.yaml`, text };
};
const RULES = file(
  "ruleset",
  "{ kind: Ruleset, name: db, scope: role=db, rules: [{ peers: [role=web], ports: [80] }] }",
);
const MODE = file("inventory", "{ kind: Inventory, name: db, selector: role=db, mode: enforced }");
const TREES = [[], [RULES], [RULES, MODE]];

vi.mock("../tree/config-tree.ts", () => ({
  readConfigTree: async (_, [sequence]) => ({ files: TREES[sequence - 1] }),
}));
vi.mock("../tree/tree-reader.ts", () => ({ readParsedFiles: async (_, files) => readTree(files) }));

it("a mark from a later commit does not count as enforced after a gap in the history", async () => {
  const [parent, commit] = [1, 2].map((at) =>
    create(CommitSummarySchema, {
      inputs: { configSequence: BigInt(at), commitId: Uint8Array.of(at) },
    }),
  );
  const opened = async (sequence: number, mark: object) => {
    const workloads = [
      { id: "db-1", labels: { role: "db" }, addresses: ["10.0.0.1"], ...mark },
      { id: "web-1", labels: { role: "web" }, addresses: ["10.0.0.2"] },
    ].map((each) => create(WorkloadRecordSchema, each));
    const fleet = { sequence, commitId: Uint8Array.of(sequence), workloads, unixMs: 0 };
    const then = { fleet, nowMs: () => 0 };
    return (await pastEffect(then, { commit, parent }, then)).opens.length;
  };
  const markedAt = (configSequence: bigint) => ({ enforced: true, enforcedAt: { configSequence } });
  expect(await opened(2, markedAt(1n))).toBe(1);
  expect(await opened(2, {})).toBe(0);
  expect(await opened(3, markedAt(3n))).toBe(0);
});
