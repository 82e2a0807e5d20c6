/** An immutable set of small integers, stored as a bigint in which bit n represents member n. */
export type BitSet = bigint;

export const EMPTY: BitSet = 0n;

/** Up to this many members, setting bits one by one is faster than building a hex string. */
const FEW = 32;

/** Builds a bit set in linear time. All members must be less than `size`. */
export function bitSet(members: readonly number[], size: number): BitSet {
  if (members.length <= FEW) {
    return members.reduce((set, member) => set | (1n << BigInt(member)), EMPTY);
  }
  const digits = new Uint8Array(Math.ceil(size / 4) + 1);
  for (const member of members) {
    const at = digits.length - 1 - (member >> 2);
    digits[at] = (digits[at] ?? 0) | (1 << (member & 3));
  }
  return BigInt(`0x${Array.from(digits, (digit) => digit.toString(16)).join("")}`);
}

/** Returns the members of a bit set in ascending order. */
export function membersOf(set: BitSet): number[] {
  const bits = set.toString(2);
  const members: number[] = [];
  for (
    let at = bits.lastIndexOf("1");
    at >= 0;
    at = at === 0 ? -1 : bits.lastIndexOf("1", at - 1)
  ) {
    members.push(bits.length - 1 - at);
  }
  return members;
}

/** Tests whether a number is in a set. */
export type MemberTest = (member: number) => boolean;

/** Preprocesses a bit set so that each membership test takes constant time. */
export function memberTest(set: BitSet): MemberTest {
  const digits = set.toString(16);
  return (member) => {
    const digit = digits.at(digits.length - 1 - (member >> 2));
    const isInside = member >> 2 < digits.length;
    return isInside && (Number.parseInt(digit ?? "0", 16) & (1 << (member & 3))) !== 0;
  };
}
