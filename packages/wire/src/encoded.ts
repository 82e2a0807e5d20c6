import type { DescField, UnknownField } from "@bufbuild/protobuf";
import { WireType } from "@bufbuild/protobuf/wire";
import type { Branded } from "./ids.ts";
import { varint } from "./varint.ts";

/** The bytes of a message, one in each character: an array of its own would take twice the room. */
export type Encoded = Branded<string, "Encoded">;

/** Bytes in the form in which many are kept. */
export function encoded({ buffer, byteOffset, length }: Uint8Array): Encoded {
  // Latin-1 is what the type says.
  return Buffer.from(buffer, byteOffset, length).toString("latin1") as Encoded;
}

/**
 * A value of a message field that is encoded already, for `$unknown`: the runtime writes that as it is,
 * and whoever reads the bytes finds it in the field.
 */
export function encodedField({ number }: DescField, value: Encoded): UnknownField {
  const data = Buffer.allocUnsafe(value.length + 5);
  const start = varint(data, 0, value.length);
  const end = start + data.write(value, start, "latin1");
  return { no: number, wireType: WireType.LengthDelimited, data: data.subarray(0, end) };
}
