import { open } from "node:fs/promises";
import { messageOf, OperatorError, systemCode } from "@ringwall/basics";
import { decodeText } from "@ringwall/text-formats";

/** Maximum input file size in bytes, equal to the size limit of one commit. */
export const INPUT_FILE_LIMIT_BYTES = 16 * 1024 * 1024;

const CHUNK_BYTES = 256 * 1024;

/** Converts a file system error to an OperatorError. */
export function toReadError(file: string, error: unknown): OperatorError {
  switch (systemCode(error)) {
    case "ENOENT":
      return new OperatorError("usage", `${file}: no such file or directory`);
    case "EACCES":
    case "EPERM":
      return new OperatorError("denied", `${file}: no permission to read it`);
    default:
      return new OperatorError("usage", `${file}: can't be read: ${messageOf(error)}`);
  }
}

/**
 * Reads a file, pipe or device. Throws OperatorError `invalid` beyond `limitBytes` (default 16 MiB).
 * Bytes are counted while reading, because pipes and devices report no size.
 */
export async function readInput(
  file: string,
  limitBytes = INPUT_FILE_LIMIT_BYTES,
): Promise<Uint8Array> {
  try {
    await using handle = await open(file);
    const { size } = await handle.stat();
    if (size > limitBytes) throw tooLargeError(file, limitBytes, size);
    const parts: Buffer[] = [];
    let total = 0;
    for (;;) {
      const { buffer, bytesRead } = await handle.read({ buffer: Buffer.alloc(CHUNK_BYTES) });
      if (bytesRead === 0) return Buffer.concat(parts);
      total += bytesRead;
      if (total > limitBytes) throw tooLargeError(file, limitBytes);
      parts.push(buffer.subarray(0, bytesRead));
    }
  } catch (error) {
    throw error instanceof OperatorError ? error : toReadError(file, error);
  }
}

/** Decodes an input file. Throws OperatorError `invalid`, which names the invalid byte's line. */
export function decodeInput(file: string, bytes: Uint8Array): string {
  const text = decodeText(bytes);
  if (text.ok) return text.value;
  throw new OperatorError("invalid", `${file}:${text.line}: ${text.reason}`);
}

/** Builds the error for oversized input. `size` is in bytes, and omitted if unknown. */
export function tooLargeError(file: string, limitBytes: number, size?: number): OperatorError {
  const has = size === undefined ? "too many bytes" : `${size} bytes`;
  const message = `${file} has ${has}, at most ${limitBytes} are allowed; split it`;
  return new OperatorError("invalid", message);
}
