import { readFile } from "node:fs/promises";
import { fromJsonString } from "@bufbuild/protobuf";
import { messageOf, OperatorError } from "@ringwall/basics";
import { type FlowFile, FlowFileSchema } from "@ringwall/wire";
import { decodeInput } from "../input/read-input.ts";

/** Reads exported flows, stored as a `FlowFile` in JSON. Throws OperatorError `usage`. */
export async function readFlowFile(file: string): Promise<FlowFile> {
  try {
    const text = decodeInput(file, await readFile(file));
    return fromJsonString(FlowFileSchema, text, { ignoreUnknownFields: true });
  } catch (error) {
    throw new OperatorError(
      "usage",
      `${file} can't be read as recorded flows: ${messageOf(error)}`,
      {
        hint: "write one with: ringwall flows --export FILE",
      },
    );
  }
}
