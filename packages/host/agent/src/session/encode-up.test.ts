import { create, toBinary } from "@bufbuild/protobuf";
import { AckStatus, DownSchema, UpSchema } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { encodeAck } from "./encode-up.ts";

const numbers = fc.oneof(
  fc.bigInt({ min: 0n, max: 300n }),
  fc.bigInt({ min: 0n, max: 2n ** 53n - 1n }),
  fc.constantFrom(2n ** 53n - 1n, 2n ** 53n + 1n, 2n ** 64n - 1n),
);

const acks = fc.record({
  session: numbers,
  epoch: numbers,
  version: numbers,
  seq: numbers,
  digest: fc.oneof(fc.uint8Array({ minLength: 32, maxLength: 32 }), fc.uint8Array()),
  status: fc.constantFrom(AckStatus.APPLIED, AckStatus.REFUSED, AckStatus.OUT_OF_STEP),
  detail: fc.constantFrom("", "", "why not"),
});

describe("encodeAck", () => {
  it("produces the same bytes as the protobuf runtime", async () => {
    await fc.assert(
      fc.property(acks, ({ session, ...value }) => {
        const { epoch, version: headVersion, digest, seq, status, detail } = value;
        const down = create(DownSchema, { epoch, headVersion, digest, seq });
        const up = create(UpSchema, { session, body: { case: "ack", value } });
        expect([...encodeAck(session, down, status, detail)]).toEqual([...toBinary(UpSchema, up)]);
      }),
      { numRuns: 1000 },
    );
  });
});
