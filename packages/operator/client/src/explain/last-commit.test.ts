import { create } from "@bufbuild/protobuf";
import { documentPath } from "@ringwall/policy";
import { CommitSummarySchema, GetTreeResponseSchema } from "@ringwall/wire";
import { expect, it, vi } from "vitest";
import type { Operator } from "../operator.ts";
import type { LiveTree } from "../tree/tree.ts";
import { readLastCommit } from "./last-commit.ts";

const path = documentPath("Ruleset", "db");
const commit = (configSequence: bigint) =>
  create(CommitSummarySchema, { inputs: { configSequence } });
// The casts are safe because only these members are used.
const TREE = { head: commit(300n), files: [{ layer: "core", path }] } as unknown as LiveTree;
const read = (call: () => Promise<unknown>) =>
  readLastCommit({ call } as unknown as Operator, TREE, "db");

it("finds a ruleset's last commit in one call", async () => {
  const call = vi.fn(async () => create(GetTreeResponseSchema, { lastChange: commit(7n) }));
  expect(await read(call)).toMatchObject({ kind: "commit", sequence: 7 });
  expect(call.mock.calls).toMatchObject([["config.tree", { lastChangeOf: path }]]);
});
