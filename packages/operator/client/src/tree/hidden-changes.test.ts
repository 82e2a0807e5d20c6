import { expect, it } from "vitest";
import type { Put } from "../change/change.ts";
import { findHiddenChanges, findUncoveredFiles } from "./hidden-changes.ts";

const CORE: Put = { layer: "core", path: "a", bytes: new Uint8Array() };
const OVERLAY: Put = { ...CORE, layer: "environment" };

it.each<[string, Put[], Put[], Put[], string[], string[]]>([
  ["a write without an overlay", [CORE], [CORE], [], [], []],
  ["a write under an overlay", [OVERLAY], [CORE], [], ["a"], []],
  ["a write under a new overlay", [], [CORE, OVERLAY], [], ["a"], []],
  ["a deletion under an overlay", [CORE, OVERLAY], [], [CORE], ["a"], []],
  ["a write of an overlay", [CORE], [OVERLAY], [], [], []],
  ["a deletion of an overlay", [CORE, OVERLAY], [], [OVERLAY], [], ["a"]],
  ["a move to the core layer", [OVERLAY], [CORE], [OVERLAY], [], ["a"]],
  ["a deletion of both layers", [CORE, OVERLAY], [], [CORE, OVERLAY], [], []],
])("finds what %s hides and uncovers", (_title, before, puts, removals, hidden, uncovered) => {
  expect(findHiddenChanges(before, { puts, removals })).toEqual(hidden);
  expect(findUncoveredFiles(before, { puts, removals })).toEqual(uncovered);
});
