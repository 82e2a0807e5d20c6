import { addAbortSignal } from "node:stream";
import { interruptedError } from "../connection/interruption.ts";
import type { CommandContext } from "../session.ts";
import { INPUT_FILE_LIMIT_BYTES, tooLargeError } from "./read-input.ts";

/**
 * Reads all of stdin. Throws OperatorError `invalid` beyond `limitBytes` (default 16 MiB), and
 * `interrupted` on Ctrl-C.
 */
export async function readStandardInput(
  { interrupted, stdin = process.stdin }: CommandContext,
  limitBytes = INPUT_FILE_LIMIT_BYTES,
): Promise<Uint8Array> {
  const parts: Buffer[] = [];
  let size = 0;
  try {
    for await (const part of addAbortSignal(interrupted, stdin)) {
      const bytes = Buffer.from(part);
      size += bytes.length;
      if (size > limitBytes) throw tooLargeError("stdin", limitBytes);
      parts.push(bytes);
    }
  } catch (error) {
    throw interrupted.aborted ? interruptedError() : error;
  }
  return Buffer.concat(parts);
}
