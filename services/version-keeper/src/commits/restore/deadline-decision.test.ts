import { expect, it } from "vitest";
import { decideDeadline } from "./deadline-decision.ts";

it.each([
  ["confirmed", false, { kind: "confirmed" }],
  ["confirmed", true, { kind: "confirmed" }],
  ["unconfirmed", false, { kind: "unchanged" }],
  ["unconfirmed", true, { kind: "unconfirmed", delayMs: 5_000 }],
  [undefined, false, { kind: "unchanged" }],
  [undefined, true, { kind: "unknown", delayMs: 15_000 }],
] as const)("decides for the outcome %s, restored: %s", (outcome, isFromBackup, decision) => {
  expect(decideDeadline(outcome, isFromBackup)).toEqual(decision);
});
