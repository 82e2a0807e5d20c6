import { create, equals, fromBinary, ScalarType } from "@bufbuild/protobuf";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { WorkloadRecordSchema } from "@ringwall/wire";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { sameRecord } from "./same-record.ts";

const short = { maxLength: 2 };
const text = fc.constantFrom("", "a");
const map = fc.dictionary(fc.constantFrom("a", "b", "constructor"), text, {
  maxKeys: 2,
  noNullPrototype: true,
});
const fields = {
  labels: map,
  attributes: map,
  addresses: fc.array(text, short),
  rows: fc.array(fc.record({ ports: fc.array(fc.nat(1), short), metadata: map }), short),
  enforced: fc.boolean(),
  enforcedAt: fc.option(fc.record({ generation: fc.bigInt(0n, 1n) }), { nil: undefined }),
  timeUnixMs: fc.bigInt(0n, 9n),
};

it("sameRecord agrees with protobuf equality, apart from the timestamp", async () => {
  const edit = fc.oneof(...Object.entries(fields).map(([key, each]) => fc.record({ [key]: each })));
  await fc.assert(
    fc.property(fc.record(fields), edit, fc.boolean(), (init, change, hasUnknown) => {
      const a = create(WorkloadRecordSchema, init);
      const b = create(WorkloadRecordSchema, structuredClone({ ...init, ...change }));
      if (hasUnknown) b.$unknown = [{ no: 99, wireType: 0, data: Uint8Array.of(1) }];
      const expected = equals(WorkloadRecordSchema, a, { ...b, timeUnixMs: a.timeUnixMs });
      expect([sameRecord(a, b), sameRecord(b, a)]).toEqual([expected, expected]);
    }),
    { numRuns: 2_000 },
  );
});

it("sameRecord compares every field of the schema but the timestamp", () => {
  const ignored = WorkloadRecordSchema.fields.filter(({ number, fieldKind, scalar }) => {
    const isNumber =
      fieldKind === "enum" || (fieldKind === "scalar" && scalar !== ScalarType.STRING);
    const writer = new BinaryWriter();
    if (scalar === ScalarType.DOUBLE) writer.tag(number, WireType.Bit64).double(1);
    else if (isNumber) writer.tag(number, WireType.Varint).uint32(1);
    else writer.tag(number, WireType.LengthDelimited).string(fieldKind === "scalar" ? "a" : "");
    const changed = fromBinary(WorkloadRecordSchema, writer.finish());
    return sameRecord(create(WorkloadRecordSchema), changed);
  });
  expect(ignored.map(({ name }) => name)).toEqual(["time_unix_ms"]);
});
