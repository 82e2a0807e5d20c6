import { OperatorError } from "@ringwall/client";
import { decodeText } from "@ringwall/text-formats";
import { readInput } from "../input/read-input.ts";
import { readStandardInput } from "../input/standard-input.ts";

/** Maximum size in bytes. `ansible-inventory --list` repeats every variable for every host. */
const INVENTORY_LIMIT_BYTES = 256 * 1024 * 1024;

/** Reads and decodes an inventory file. Throws OperatorError if it cannot be read as text. */
export async function readInventoryText(file: string): Promise<string> {
  return decode(file, await readInput(file, INVENTORY_LIMIT_BYTES));
}

/** Reads and decodes an inventory from stdin. */
export async function readInventoryInput(interrupted: AbortSignal): Promise<string> {
  return decode("stdin", await readStandardInput(interrupted, INVENTORY_LIMIT_BYTES));
}

function decode(file: string, bytes: Uint8Array): string {
  const text = decodeText(bytes);
  if (typeof text === "string") return text;
  throw new OperatorError("invalid", `${file}:${text.line}: ${text.message}`);
}
