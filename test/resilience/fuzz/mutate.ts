/** Returns a random number in [0, 1). */
export type Random = () => number;

const LONGEST = 64 * 1024;

/**
 * Applies one to four random mutations. The result stays nearly valid, so it reaches deep into a
 * decoder.
 */
export function mutated(bytes: Uint8Array, other: Uint8Array, random: Random): Uint8Array {
  let result: Buffer = Buffer.from(bytes);
  for (let faults = 1 + Math.floor(random() * 4); faults > 0; faults -= 1) {
    result = CHANGES[Math.floor(random() * CHANGES.length)]?.(result, other, random) ?? result;
  }
  return result.subarray(0, LONGEST);
}

type Change = (bytes: Buffer, other: Uint8Array, random: Random) => Buffer;

const CHANGES: readonly Change[] = [
  // Flip a bit, or replace a byte.
  (bytes, _, random) => withByte(bytes, random, (byte) => byte ^ (1 << Math.floor(random() * 8))),
  (bytes, _, random) => withByte(bytes, random, () => Math.floor(random() * 256)),
  // Truncate, or delete a range.
  (bytes, _, random) => bytes.subarray(0, place(bytes, random)),
  (bytes, _, random) => {
    const [from, to] = span(bytes, random);
    return Buffer.concat([bytes.subarray(0, from), bytes.subarray(to)]);
  },
  // Repeat a range.
  (bytes, _, random) => {
    const [from, to] = span(bytes, random);
    const times = 1 + Math.floor(random() * 64);
    const part = bytes.subarray(from, to);
    return Buffer.concat([bytes.subarray(0, to), ...Array(times).fill(part), bytes.subarray(to)]);
  },
  // Insert a range of the other input.
  (bytes, other, random) => {
    const at = place(bytes, random);
    const [from, to] = span(other, random);
    return Buffer.concat([bytes.subarray(0, at), other.subarray(from, to), bytes.subarray(at)]);
  },
  // Insert a maximal varint, to be read as a length or a number.
  (bytes, _, random) => {
    const at = place(bytes, random);
    const huge = Buffer.alloc(9, 0xff);
    return Buffer.concat([bytes.subarray(0, at), huge, bytes.subarray(at)]);
  },
];

function place(bytes: Uint8Array, random: Random): number {
  return Math.floor(random() * (bytes.length + 1));
}

function span(bytes: Uint8Array, random: Random): readonly [number, number] {
  const [a, b] = [place(bytes, random), place(bytes, random)];
  return a < b ? [a, b] : [b, a];
}

function withByte(bytes: Buffer, random: Random, change: (byte: number) => number): Buffer {
  const result = Buffer.from(bytes);
  const at = Math.floor(random() * bytes.length);
  if (bytes.length > 0) result[at] = change(result[at] ?? 0);
  return result;
}
