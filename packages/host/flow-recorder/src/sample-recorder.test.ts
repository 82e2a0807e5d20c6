import { create } from "@bufbuild/protobuf";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { type FlowPage, FlowVerdict, WorkloadPolicySchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { InstalledPolicy } from "./installed-policy.ts";
import { parseSampleFlows, type SampleFlow } from "./sample-flows.ts";
import { SampleRecorder } from "./sample-recorder.ts";
import { HandClock } from "./testing/hand-clock.ts";

const DAILY: SampleFlow = {
  address: "10.0.0.2",
  outbound: false,
  protocol: 6,
  port: 443,
  perDay: 100,
  unanswered: false,
  daysAgo: [],
};

function start() {
  const policy = canonical(create(WorkloadPolicySchema, { version: 1n }));
  const digest = bodyDigest(policy);
  const record: InstalledPolicy = { epoch: 1n, digest, policy };
  const state = { isOpen: true, pages: [] as FlowPage[], clock: new HandClock() };
  const recorder = new SampleRecorder({
    workload: "web",
    sample: [DAILY, { ...DAILY, outbound: true, daysAgo: [2] }],
    clock: state.clock,
    policy: () => record,
    isOpen: () => state.isOpen,
    send: (_watermark, part) => part && state.pages.push(part),
  });
  return { state, recorder };
}

describe("SampleRecorder", () => {
  it("sends eight gapless days, marked as sample data, with the policy's verdicts", async () => {
    const { state } = start();
    state.isOpen = false;
    await state.clock.pass(2_000);
    expect(state.pages).toEqual([]);
    state.isOpen = true;
    await state.clock.pass(2_000);
    expect(state.pages.map(({ outboundFlows }) => outboundFlows.length)).toEqual([
      0, 0, 1, 0, 0, 0, 0, 0,
    ]);
    for (const page of state.pages) {
      expect(page).toMatchObject({
        sample: true,
        gaps: [],
        outboundGaps: [],
        flows: [{ port: 443, verdict: FlowVerdict.NOT_ALLOWED }],
      });
    }
  });

  it("resends only the pages that were not stored", async () => {
    const { state, recorder } = start();
    await state.clock.pass(2_000);
    const [lost, ...stored] = state.pages.splice(0).reverse();
    for (const { day, id } of stored) recorder.onStored({ day, id, isBase: false });
    await state.clock.pass(12_000);
    expect(state.pages.map(({ day }) => day)).toEqual([lost?.day]);
  });

  it("refuses malformed sample flows", () => {
    const sampleFlows = [{ ...DAILY, address: "web" }];
    const faults: string[] = [];
    expect(parseSampleFlows(sampleFlows, "[0].sampleFlows", faults)).toEqual([]);
    expect(faults).toEqual([expect.stringContaining("[0].sampleFlows")]);
  });
});
