import { create } from "@bufbuild/protobuf";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { DownSchema, EnforcementMode, WorkloadPolicySchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { ApplyOutcome } from "../apply.ts";
import type { PolicyRecord } from "../record.ts";
import { PushProcessor } from "./push-processor.ts";

function record(version: bigint, mode: EnforcementMode): PolicyRecord {
  const policy = canonical(create(WorkloadPolicySchema, { version, mode }));
  return { workload: "web-1", epoch: 1n, digest: bodyDigest(policy), inputs: undefined, policy };
}

const STORED = record(1n, EnforcementMode.ENFORCED);
const LATER = record(2n, EnforcementMode.SIMULATION);

/** Returns the intake of a host that has a stored policy and failed to install the next one. */
function behind(outcome: ApplyOutcome, mayBeInForce = false): PushProcessor {
  const intake = new PushProcessor({ record: STORED, outcome, faults: [] });
  const digest = Buffer.from(LATER.digest, "hex");
  const body = { case: "snapshot", value: LATER.policy } as const;
  const push = { workloadId: "web-1", epoch: 1n, headVersion: 2n, digest, body };
  intake.push(create(DownSchema, push));
  intake.onApplied({ kind: "failed", detail: "not supported", mayBeInForce });
  return intake;
}

describe("a host without rules that failed to install a newer policy", () => {
  it("first reinstalls the stored policy after its table was deleted", () => {
    const intake = behind({ kind: "applied" });
    intake.markUnknown("the table is gone");
    expect(intake.retry()).toMatchObject({ record: STORED });
  });

  it("first retries the stored policy that failed at boot", () => {
    const intake = behind({ kind: "failed", detail: "no memory", mayBeInForce: false });
    expect(intake.retry()).toMatchObject({ record: STORED });
  });

  it("retries the newer policy if that may be in force", () => {
    const intake = behind({ kind: "applied" }, true);
    expect(intake.retry()).toMatchObject({ record: LATER });
  });
});
