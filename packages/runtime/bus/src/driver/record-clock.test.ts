import { expect, it } from "vitest";
import { RecordClock } from "./record-clock.ts";

const LEADER_MS = 1_800_000_000_000;
const HOUR_MS = 3600_000;

it.each([
  ["an old record by the leader's clock", 10, -HOUR_MS, 500 - HOUR_MS],
  ["an old record from a clock that was ahead", 10, HOUR_MS, 500],
  ["a new record by the leader's clock", 11, 9000, 9500],
  ["a new record after a step back", 11, -HOUR_MS, 9000],
  ["a new record after a step forward", 11, HOUR_MS, 10_000],
])("dates %s", (_, sequence, afterMs, expected) => {
  const clock = new RecordClock({ unixMs: LEADER_MS, lastSequence: 10 }, 500);
  clock.noteDrained(9000);
  expect(clock.storedAtMs(sequence, LEADER_MS + afterMs, 10_000)).toBe(expected);
});
