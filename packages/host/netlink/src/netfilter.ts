/** What netfilter's subsystems share, from linux/netfilter/nfnetlink.h. Their values are big-endian. */
import { encodeMessage } from "./messages.ts";

export interface NetfilterHeader {
  /** The subsystem in the high byte, and its message in the low one. */
  readonly type: number;
  readonly flags?: number;
  readonly family?: number;
  /** The number of a queue, a log group or a subsystem. */
  readonly resource?: number;
}

export function encodeNetfilterMessage(
  { type, flags = 0, family = 0, resource = 0 }: NetfilterHeader,
  attributes: readonly Buffer[] = [],
): Buffer {
  const fixed = Buffer.of(family, 0, resource >> 8, resource & 0xff);
  return encodeMessage(type, flags, [fixed, ...attributes]);
}

/** Encodes values of 32 bits. */
export function encodeNumbers(...values: number[]): Buffer {
  const bytes = Buffer.allocUnsafe(4 * values.length);
  for (const [index, value] of values.entries()) bytes.writeUInt32BE(value, 4 * index);
  return bytes;
}

/** Reads a value of 32 or 64 bits. A missing one is 0. */
export function readNumber(value: Buffer | undefined): number {
  if (value === undefined) return 0;
  const first = value.readUInt32BE(0);
  return value.length === 8 ? first * 2 ** 32 + value.readUInt32BE(4) : first;
}
