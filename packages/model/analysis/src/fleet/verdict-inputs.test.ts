import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { AgentState, StatusReason, WorkloadStatusSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { verdictInputsOf } from "./verdict-inputs.ts";

const SYNCED = { state: AgentState.SYNCED, session: 1n, headVersion: 1n, ackedVersion: 1n };
const inputsWith = (change: MessageInitShape<typeof WorkloadStatusSchema>): string =>
  verdictInputsOf(create(WorkloadStatusSchema, Object.assign({}, SYNCED, change)));

it("ignores heartbeats and rollouts", () => {
  const change = { state: AgentState.PENDING, headVersion: 3n, ackedVersion: 2n, seenUnixMs: 9n };
  expect(inputsWith(change)).toBe(inputsWith({}));
});

it.each([
  { state: AgentState.OFFLINE },
  { ackedVersion: 0n },
  { reason: StatusReason.AGENT_TOO_OLD },
  { facts: { always_accept: "tcp/22" } },
  { sourceDrops: [{ packets: 1n }] },
  { guestGaps: [{}] },
])("changes with what can cause a gap (%#)", (change) => {
  expect(inputsWith(change)).not.toBe(inputsWith({}));
});
