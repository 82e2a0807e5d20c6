import { create } from "@bufbuild/protobuf";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { DownSchema, EnforcementMode, InputsSchema, WorkloadPolicySchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { digestBytes } from "../digest.ts";
import { validatePush } from "./validate-push.ts";

const inputs = (generation: number, config: number, registry: number) =>
  create(InputsSchema, {
    generation: BigInt(generation),
    configSequence: BigInt(config),
    registryRevision: BigInt(registry),
  });

/** Evaluates a push of version 1 of a later epoch against an agent with inputs 5/18/64. */
function verdictOf(pushed: ReturnType<typeof inputs> | undefined) {
  const policy = canonical(
    create(WorkloadPolicySchema, { version: 1n, mode: EnforcementMode.ENFORCED }),
  );
  const digest = bodyDigest(policy);
  const have = { workload: "web-1", epoch: 1n, digest, inputs: inputs(5, 18, 64), policy };
  const down = create(DownSchema, {
    workloadId: "web-1",
    epoch: 2n,
    headVersion: 1n,
    digest: digestBytes(digest),
    ...(pushed === undefined ? {} : { inputs: pushed }),
  });
  return validatePush(have, down, { kind: "snapshot", policy }).kind;
}

describe("a push of a later epoch", () => {
  it("is accepted with the same or newer inputs, or with any inputs of a later generation", () => {
    expect(verdictOf(inputs(5, 18, 64))).toBe("take");
    expect(verdictOf(inputs(5, 19, 65))).toBe("take");
    expect(verdictOf(inputs(6, 1, 1))).toBe("take");
  });

  it("is rejected with older or missing inputs, which a stale gateway may send", () => {
    expect(verdictOf(inputs(5, 13, 64))).toBe("out-of-step");
    expect(verdictOf(inputs(5, 19, 63))).toBe("out-of-step");
    expect(verdictOf(inputs(4, 99, 99))).toBe("out-of-step");
    expect(verdictOf(undefined)).toBe("out-of-step");
  });
});
