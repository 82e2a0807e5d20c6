import { hash } from "node:crypto";
import { failure, type Result, success } from "@ringwall/basics";

/** Bytes before the payload: magic (8), payload length (4, big-endian), SHA-256 of the payload. */
const HEADER_BYTES = 44;

/** Maximum payload size on read: a policy, its placeholder (see policy-file.ts) and metadata. */
const PAYLOAD_LIMIT = 80 * 1024 * 1024;

/** Wraps a payload with magic (8 ASCII characters), length and SHA-256. */
export function frame(magic: string, payload: Uint8Array): Uint8Array {
  const bytes = Buffer.alloc(HEADER_BYTES + payload.length);
  bytes.write(magic, 0, 8, "latin1");
  bytes.writeUInt32BE(payload.length, 8);
  checksumOf(payload).copy(bytes, 12);
  bytes.set(payload, HEADER_BYTES);
  return bytes;
}

/** Returns a frame's payload, or the reason why it is invalid: wrong magic, length or checksum. */
export function unframe(magic: string, bytes: Uint8Array): Result<Uint8Array> {
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (view.length === 0) return failure("it is empty");
  if (view.length < HEADER_BYTES) {
    return failure(`it has ${view.length} bytes, but the header alone needs ${HEADER_BYTES}`);
  }
  if (view.toString("latin1", 0, 8) !== magic) {
    return failure(`it does not begin with ${magic}`);
  }
  const length = view.readUInt32BE(8);
  if (length > PAYLOAD_LIMIT || view.length !== HEADER_BYTES + length) {
    return failure(`it has ${view.length - HEADER_BYTES} payload bytes, not ${length}`);
  }
  if (!hasValidChecksum(view)) return failure("its SHA-256 does not match");
  return success(view.subarray(HEADER_BYTES));
}

/** One of several frames in a file. `end` is the offset of the next one. */
interface FoundFrame {
  readonly magic: string;
  readonly payload: Uint8Array;
  readonly end: number;
}

/** Returns the frame that starts at `offset`, or undefined if it is incomplete or invalid. */
export function readFrameAt(bytes: Buffer, offset: number): FoundFrame | undefined {
  const start = offset + HEADER_BYTES;
  if (start > bytes.length) return undefined;
  const end = start + bytes.readUInt32BE(offset + 8);
  if (end > bytes.length || !hasValidChecksum(bytes.subarray(offset, end))) return undefined;
  const magic = bytes.toString("latin1", offset, offset + 8);
  return { magic, payload: bytes.subarray(start, end), end };
}

function hasValidChecksum(framed: Buffer): boolean {
  return checksumOf(framed.subarray(HEADER_BYTES)).equals(framed.subarray(12, HEADER_BYTES));
}

function checksumOf(payload: Uint8Array): Buffer {
  return hash("sha256", payload, "buffer");
}
