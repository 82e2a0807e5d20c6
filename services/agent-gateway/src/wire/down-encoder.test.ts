import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import {
  type Down,
  DownSchema,
  EnforcementMode,
  fromHex,
  InputsSchema,
  type PolicyDelta,
  PolicyDeltaSchema,
  Protocol,
  ResolvedRuleSchema,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { type DownFrame, encodeDown, encodeVarintFields } from "./down-encoder.ts";

const number = fc.oneof(
  fc.nat(),
  fc.maxSafeNat(),
  fc.constantFrom(0, 1, 127, 128, 2 ** 32 - 1, 2 ** 32, 2 ** 52),
);
const frames = fc.record({
  workload: fc.stringMatching(/^[a-z0-9_-]{1,64}$/),
  session: number,
  seq: number,
  epoch: number.map(BigInt),
  headVersion: number,
  digest: fc.option(
    fc
      .uint8Array({ minLength: 32, maxLength: 32 })
      .map((value) => Buffer.from(value).toString("hex")),
    { nil: "" },
  ),
  inputs: fc.option(number, { nil: undefined }),
});

type Frame = typeof frames extends fc.Arbitrary<infer Value> ? Value : never;

function spliced({ inputs, ...frame }: Frame): DownFrame {
  const value = create(InputsSchema, { generation: BigInt(inputs ?? 0) });
  return {
    ...frame,
    inputs: inputs === undefined ? new Uint8Array() : toBinary(InputsSchema, value),
  };
}

function plain({ inputs, ...frame }: Frame, body: Down["body"]): Down {
  const down = create(DownSchema, {
    workloadId: frame.workload,
    session: BigInt(frame.session),
    seq: BigInt(frame.seq),
    epoch: frame.epoch,
    headVersion: BigInt(frame.headVersion),
    digest: fromHex(frame.digest),
    body,
  });
  if (inputs !== undefined && inputs !== 0) {
    down.inputs = create(InputsSchema, { generation: BigInt(inputs) });
  }
  return down;
}

const rule = create(ResolvedRuleSchema, { ruleId: "a/tcp", protocol: Protocol.TCP });

describe("encodeDown", () => {
  it("encodes a delta to the same bytes as the protobuf runtime", async () => {
    await fc.assert(
      fc.property(
        frames,
        number,
        number,
        fc.array(fc.string(), { maxLength: 4 }),
        (frame, from, to, ids) => {
          const changes = ids.map((id) => ({
            change: { case: "removeRuleId" as const, value: id },
          }));
          const shared = toBinary(PolicyDeltaSchema, create(PolicyDeltaSchema, { changes }));
          const value: PolicyDelta = create(PolicyDeltaSchema, {
            fromVersion: BigInt(from),
            toVersion: BigInt(to),
            changes,
          });
          const payload = encodeDown(spliced(frame), "delta", encodeVarintFields(from, to), shared);
          const wanted = toBinary(DownSchema, plain(frame, { case: "delta", value }));
          expect(Buffer.from(payload).equals(wanted)).toBe(true);
        },
      ),
    );
  });

  it("encodes a snapshot to the same bytes as the protobuf runtime", async () => {
    await fc.assert(
      fc.property(frames, number, (frame, version) => {
        const body = { mode: EnforcementMode.ENFORCED, inboundRules: [rule] };
        const shared = toBinary(WorkloadPolicySchema, create(WorkloadPolicySchema, body));
        const payload = encodeDown(spliced(frame), "snapshot", encodeVarintFields(version), shared);
        const value = create(WorkloadPolicySchema, { ...body, version: BigInt(version) });
        const wanted = toBinary(DownSchema, plain(frame, { case: "snapshot", value }));
        expect(Buffer.from(payload).equals(wanted)).toBe(true);
      }),
    );
  });

  it("encodes a pulse with the last sequence number", () => {
    const frame = { workload: "a", session: 1, seq: 2, epoch: 3n, headVersion: 4, digest: "" };
    const payload = encodeDown(
      { ...frame, inputs: new Uint8Array() },
      "pulse",
      encodeVarintFields(300),
    );
    expect(fromBinary(DownSchema, payload).body.value).toMatchObject({ lastSeq: 300n });
  });
});
