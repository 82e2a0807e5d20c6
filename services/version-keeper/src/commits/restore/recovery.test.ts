import { expect, it } from "vitest";
import { isRestored } from "./recovery.ts";

const waiting = { pendingAt: { sequence: 7, timeUnixMs: 5000 } };

it.each([
  ["a store that was never restored", {}, false],
  ["a restore on a clock that is behind", { restoredSequence: 7, restoredUnixMs: 1000 }, true],
  [
    "an earlier restore on a clock that was ahead",
    { restoredSequence: 6, restoredUnixMs: 9000 },
    false,
  ],
  ["a later restore by an older release", { restoredUnixMs: 9000 }, true],
  ["an earlier restore by an older release", { restoredUnixMs: 1000 }, false],
])("knows whether a waiting commit came from %s", (_, config, expected) => {
  expect(isRestored(waiting, config)).toBe(expected);
});
