import { create } from "@bufbuild/protobuf";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { DownSchema, EnforcementMode, WorkloadPolicySchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { ApplyOutcome } from "../apply.ts";
import type { PolicyRecord } from "../record.ts";
import { HostInstaller } from "./host-installer.ts";

function record(version: bigint, mode: EnforcementMode): PolicyRecord {
  const policy = canonical(create(WorkloadPolicySchema, { version, mode }));
  return { workload: "web-1", epoch: 1n, digest: bodyDigest(policy), inputs: undefined, policy };
}

const STORED = record(1n, EnforcementMode.ENFORCED);
const LATER = record(2n, EnforcementMode.SIMULATION);

/** Returns the installer of a host that has a stored policy and failed to install the next one. */
function behind(outcome: ApplyOutcome, mayBeInForce = false): HostInstaller {
  const installer = new HostInstaller({ record: STORED, outcome, faults: [] });
  const digest = Buffer.from(LATER.digest, "hex");
  const body = { case: "snapshot", value: LATER.policy } as const;
  const push = { workloadId: "web-1", epoch: 1n, headVersion: 2n, digest, body };
  installer.push(create(DownSchema, push));
  installer.onApplied({ kind: "failed", detail: "not supported", mayBeInForce });
  return installer;
}

it("claims no policy after a failed repair, until an install succeeds", () => {
  const installer = new HostInstaller({ record: STORED, outcome: { kind: "applied" }, faults: [] });
  installer.markUnknown("the table is gone");
  installer.retry();
  installer.onApplied({ kind: "failed", detail: "no memory", mayBeInForce: false });
  expect(installer.claimed.installed).toBe(false);
  expect(installer.retry()).toMatchObject({ installed: false, previous: undefined });
  installer.onApplied({ kind: "applied" });
  expect(installer.claimed.installed).toBe(true);
});

it("claims no policy while a failed install may be in force, however its retries fail", () => {
  const installer = behind({ kind: "applied" }, true);
  installer.retry();
  // The retry fails before it reaches the kernel, so it says nothing about the first attempt.
  installer.onApplied({ kind: "failed", detail: "nft cannot start", mayBeInForce: false });
  expect(installer.claimed.installed).toBe(false);
  expect(installer.retry()).toMatchObject({ record: LATER, previous: undefined });
  installer.onApplied({ kind: "failed", detail: "nft cannot start", mayBeInForce: false });
  expect(installer.rollBack(STORED)).toMatchObject({ installed: false });
});

describe("a host without rules that failed to install a newer policy", () => {
  it("first reinstalls the stored policy after its table was deleted", () => {
    const installer = behind({ kind: "applied" });
    installer.markUnknown("the table is gone");
    expect(installer.retry()).toMatchObject({ record: STORED });
  });

  it("first retries the stored policy that failed at boot", () => {
    const installer = behind({ kind: "failed", detail: "no memory", mayBeInForce: false });
    expect(installer.retry()).toMatchObject({ record: STORED });
  });

  it("retries the newer policy if that may be in force", () => {
    const installer = behind({ kind: "applied" }, true);
    expect(installer.retry()).toMatchObject({ record: LATER });
  });
});
