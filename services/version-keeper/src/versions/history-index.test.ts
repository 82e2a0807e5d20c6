import { create } from "@bufbuild/protobuf";
import { type VersionBatch, VersionBatchSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { HistoryIndex } from "./history-index.ts";

function advance(workload: string): VersionBatch {
  return create(VersionBatchSchema, { steps: [{ advances: [{ workload }] }] });
}

function removal(workload: string): VersionBatch {
  return create(VersionBatchSchema, { tombstones: [{ workload }] });
}

it("forgets a removed workload only once the log has none of its records", () => {
  const index = new HistoryIndex(() => true);
  const ids = ["twice", "gone", "back"];
  const batches = [...ids.map(removal), advance("back"), advance("twice"), removal("twice")];
  for (const [at, batch] of batches.entries()) index.addBatch(batch, at + 1);
  const listAll = () => ids.map((id) => index.newestFirst(id));
  index.forgetRemovedBefore(2);
  expect(listAll()).toEqual([[6, 5, 1], [2], [4, 3]]);
  index.forgetRemovedBefore(4);
  expect(listAll()).toEqual([[6, 5, 1], [], [4, 3]]);
  index.forgetRemovedBefore(7);
  expect(listAll()).toEqual([[], [], [4, 3]]);
});
