// A new writer's first batch is a full one, reduced to a delta. Both must give the same versions.
import { create, fromBinary } from "@bufbuild/protobuf";
import { encodeBatch } from "@ringwall/streams";
import { InputsSchema, RenderBatchSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { BatchDraft } from "../../../services/renderer/src/log/batch-draft.ts";
import { advancesOf } from "../../../services/version-keeper/src/versions/advance.ts";

const [A, B] = ["aa".repeat(32), "bb".repeat(32)];
const refusal = (id, wanted) => ({ id, reason: "too large", wanted, last: {} });

const RENDERS = {
  gone: () => {},
  body: (draft, id) => draft.addBody(id, { digest: A }, false),
  renewed: (draft, id) => draft.addBody(id, { digest: A, namesWideSets: true }, true),
  waiting: (draft, id) => draft.addWaiting(id, undefined),
  refused: (draft, id) => draft.addRefused(refusal(id, undefined)),
  amended: (draft, id) => draft.addRefused(refusal(id, {})),
};
const HEADS = { none: undefined, removed: "", same: A, other: B };

/** Has a workload for each combination of a head, its state in the log, and its render. */
const versions = { heads: new Map(), refused: new Map(), waiting: new Map(), floor: 7 };
const renders = [];
for (const [head, digest] of Object.entries(HEADS)) {
  for (const state of ["plain", "refused", "waiting"]) {
    for (const [name, render] of Object.entries(RENDERS)) {
      const id = `${head}-${state}-${name}`;
      if (digest !== undefined) versions.heads.set(id, { digest, version: 3 });
      versions[state]?.set(id, "too large");
      renders.push((draft) => render(draft, id));
    }
  }
}

function finish(task) {
  for (let step = task.next(); ; step = task.next()) if (step.done) return step.value;
}

function firstBatch(isReduced) {
  const draft = new BatchDraft(create(InputsSchema), undefined);
  for (const render of renders) render(draft);
  if (isReduced) draft.reduceTo(versions);
  const amend = () => ({
    [Symbol.iterator]: () => ({
      next: () => ({ done: true, value: { digest: A, objects: new Map() } }),
    }),
  });
  finish(draft.amend({ amend }, new Map()));
  const parts = encodeBatch(draft).map((bytes) => fromBinary(RenderBatchSchema, bytes));
  const { strangers, urgent, ...effects } = finish(
    advancesOf({ full: draft.full, parts }, versions),
  );
  const unordered = Object.entries(effects).map(([kind, list]) => [kind, new Set(list)]);
  return { draft, effects: Object.fromEntries(unordered) };
}

it("a reduced batch leaves out what stays, and has the effect of the full one", () => {
  const [full, reduced] = [firstBatch(false), firstBatch(true)];
  expect(reduced.effects).toEqual(full.effects);
  expect(Object.values(full.effects).map(({ size }) => size)).not.toContain(0);
  expect(reduced.draft.full).toBe(false);
  expect(new Set(full.draft.set.get(A)).difference(new Set(reduced.draft.set.get(A)))).toEqual(
    new Set(["same-plain-body", "same-plain-renewed"]),
  );
});
