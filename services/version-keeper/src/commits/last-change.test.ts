import { keyOf } from "@ringwall/streams";
import { Layer } from "@ringwall/wire";
import { expect, it } from "vitest";
import { findLastChanges } from "./last-change.ts";

const { CORE, ENVIRONMENT } = Layer;
const put = (layer: Layer, sha256: string, path = "a") => ({
  change: { puts: [{ key: keyOf(layer, path), layer, path, sha256, size: 1 }], deletes: [] },
});
const remove = (layer: Layer) => ({ change: { puts: [], deletes: [keyOf(layer, "a")] } });

it("finds the last change of the effective file, as of each commit", () => {
  const history = [
    [put(CORE, "1", "b"), undefined],
    [put(CORE, "1"), 1],
    [put(CORE, "2", "b"), 1],
    [put(CORE, "2"), 3],
    // A rollback is a change.
    [put(CORE, "1"), 4],
    [put(ENVIRONMENT, "1"), 4],
    [put(CORE, "3"), 4],
    [remove(ENVIRONMENT), 7],
  ] as const;
  const commits = history.map(([commit], at) => ({ ...commit, at }));
  expect(
    commits.map((until) => findLastChanges(commits, until, ["a", "b"]).next().value.get("a")),
  ).toEqual(history.map(([, at]) => at && commits[at]));
});
