import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { fromHex, type Inputs, InputsSchema, toHex } from "@ringwall/wire";
import type { Closings } from "../guests/guest-record.ts";

/** Returns a line for each guest: its id and, if they are known, a space and its encoded inputs in hex. */
export function encodeClosings(closings: Closings): string {
  return [...closings]
    .map(([id, inputs]) => (inputs ? `${id} ${toHex(toBinary(InputsSchema, inputs))}` : id))
    .join("\n");
}

/** A guest whose inputs are missing or damaged is still closed. */
export function decodeClosings(text: string): Closings {
  const lines = text.split("\n").filter(Boolean);
  return new Map(
    lines.map((line) => {
      const [id = "", hex] = line.split(" ");
      return [id, decodeInputs(hex)];
    }),
  );
}

function decodeInputs(hex: string | undefined): Inputs | undefined {
  try {
    return hex ? fromBinary(InputsSchema, fromHex(hex)) : undefined;
  } catch {
    return undefined;
  }
}
