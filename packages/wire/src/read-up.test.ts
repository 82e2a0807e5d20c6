import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { WireType } from "@bufbuild/protobuf/wire";
import { describe, expect, it } from "vitest";
import { InputsSchema } from "./gen/ringwall/v1/inputs_pb.ts";
import { type GuestClaimSchema, UpSchema } from "./gen/ringwall/v1/session_pb.ts";
import { readUp } from "./read-up.ts";

type Body = NonNullable<MessageInitShape<typeof UpSchema>["body"]>;

const bytesOf = (body: Body) => toBinary(UpSchema, create(UpSchema, { body }));
const many = (count: number, item: unknown = {}) => new Array(count).fill(item);
const claiming = (claim: MessageInitShape<typeof GuestClaimSchema>): Body => ({
  case: "guestClaims",
  value: { claims: [claim] },
});
const SAFE = Number.MAX_SAFE_INTEGER;
const LAST_SECOND = Date.UTC(10_000, 0) / 1000 - 1;

describe("readUp", () => {
  it.each<[string, number, (n: number) => Body]>([
    ["a guest's digest", 32, (n) => claiming({ inForce: new Uint8Array(n) })],
    ["a closing's commit", 32, (n) => claiming({ closingInputs: { commitId: new Uint8Array(n) } })],
    [
      "claimed wide sets",
      32,
      (n) => claiming({ claim: { inputs: { wideSets: new Uint8Array(n) } } }),
    ],
    ["a claimed version", SAFE, (n) => ({ case: "hello", value: { appliedVersion: BigInt(n) } })],
    [
      "a commit id",
      32,
      (n) => ({ case: "hello", value: { inputs: { commitId: Buffer.alloc(n) } } }),
    ],
    ["a former refusal", 1024, (n) => ({ case: "hello", value: { refusedDetail: "x".repeat(n) } })],
    ["an acknowledged version", SAFE, (n) => ({ case: "ack", value: { version: BigInt(n) } })],
    ["a refusal", 1024, (n) => ({ case: "ack", value: { detail: "x".repeat(n) } })],
    ["a version in force", SAFE, (n) => ({ case: "heartbeat", value: { version: BigInt(n) } })],
    ["a page's id", SAFE, (n) => ({ case: "flows", value: { id: BigInt(n) } })],
    ["a page's end", LAST_SECOND, (n) => ({ case: "flows", value: { untilUnixS: BigInt(n) } })],
    ["flows", 4096, (n) => ({ case: "flows", value: { flows: new Array(n).fill({}) } })],
    [
      "flows of both directions",
      4095,
      (n) => ({ case: "flows", value: { flows: [{}], outboundFlows: new Array(n).fill({}) } }),
    ],
    [
      "outbound gaps",
      128,
      (n) => ({ case: "flows", value: { outboundGaps: new Array(n).fill({}) } }),
    ],
    [
      "a page's outbound start",
      LAST_SECOND,
      (n) => ({ case: "flows", value: { outboundFromUnixS: BigInt(n) } }),
    ],
    ["gaps", 128, (n) => ({ case: "flows", value: { gaps: new Array(n).fill({}) } })],
    [
      "a gap's end",
      LAST_SECOND,
      (n) => ({ case: "flows", value: { gaps: [{ toUnixS: BigInt(n) }] } }),
    ],
    [
      "a gap's words",
      256,
      (n) => ({ case: "flows", value: { gaps: [{ detail: "x".repeat(n) }] } }),
    ],
    ["claims in a Hello", 500, (n) => ({ case: "hello", value: { guests: { claims: many(n) } } })],
    ["later claims", 500, (n) => ({ case: "guestClaims", value: { claims: many(n) } })],
    ["announced claims", 10_000, (total) => ({ case: "hello", value: { guests: { total } } })],
    ["a claimed id", 253, (n) => claiming({ workload: "x".repeat(n) })],
    ["a claimed instance", 256, (n) => claiming({ instance: "x".repeat(n) })],
    ["a guest's version", SAFE, (n) => claiming({ claim: { appliedVersion: BigInt(n) } })],
    [
      "a guest's refusals",
      8,
      (n) => claiming({ claim: { refusedDigests: many(n, Buffer.alloc(32)) } }),
    ],
    ["exceptions", 500, (n) => ({ case: "guestsAck", value: { exceptions: many(n) } })],
    [
      "an exception's detail",
      1024,
      (n) => ({ case: "guestsAck", value: { exceptions: [{ ack: { detail: "x".repeat(n) } }] } }),
    ],
    [
      "the digest of the fleet's addresses",
      32,
      (n) => ({ case: "guestsAck", value: { fleetAddressesDigest: new Uint8Array(n) } }),
    ],
    ["unbound guests", 10_000, (n) => ({ case: "guestsAck", value: { unbound: many(n, "x") } })],
    [
      "a gap's detail",
      256,
      (n) => ({ case: "guestsAck", value: { gaps: [{ detail: "x".repeat(n) }] } }),
    ],
    [
      "a gap's addresses",
      16,
      (n) => ({ case: "guestsAck", value: { gaps: [{ addresses: many(n, "::1") }] } }),
    ],
    ["an unbound id", 253, (n) => ({ case: "guestsAck", value: { unbound: ["x".repeat(n)] } })],
    ["a host's problem", 1024, (n) => ({ case: "guestsAck", value: { problem: "x".repeat(n) } })],
  ])("accepts a value at its limit and refuses one above it: %s", (_, limit, body) => {
    expect(readUp(bytesOf(body(limit)))).toBeDefined();
    expect(readUp(bytesOf(body(limit + 1)))).toBeUndefined();
  });

  it("discards unknown fields", () => {
    const inputs = create(InputsSchema);
    inputs.$unknown = [{ no: 99, wireType: WireType.Varint, data: Uint8Array.of(1) }];
    const read = readUp(bytesOf({ case: "hello", value: { inputs } }));
    expect(read && toBinary(UpSchema, read)).toEqual(
      bytesOf({ case: "hello", value: { inputs: {} } }),
    );
  });
});
