import assert from "node:assert/strict";
import { Engine, type Head, type SourceChange } from "@ringwall/engine";
import { flush } from "@ringwall/engine/testing";
import type { Estate } from "@ringwall/testkit";

/** Returns the changes that load a whole fleet into an engine. */
export function snapshotOf({ configuration, workloads }: Estate): SourceChange[] {
  const changes: SourceChange[] = [{ kind: "configuration", configuration }];
  for (const workload of workloads) changes.push({ kind: "workload", workload });
  return changes;
}

/** Asserts that incrementally computed heads equal those of a fresh engine on the same fleet. */
export function assertSameHeads(heads: ReadonlyMap<string, Head>, estate: Estate): void {
  const { heads: wanted } = flush(new Engine(), snapshotOf(estate));
  assert.equal(heads.size, wanted.size);
  for (const [id, head] of wanted) assert.deepEqual(heads.get(id), head, `head of ${id}`);
}
