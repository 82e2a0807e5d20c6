import {
  type AddressRange,
  addressBits,
  isIpv6,
  parseV4,
  parseV6,
  rangeOf,
} from "@ringwall/addresses";

/** Converts a canonical IP address to an integer. */
export function addressToInteger(address: string): bigint {
  return isIpv6(address) ? (parseV6(address) ?? 0n) : BigInt(parseV4(address));
}

/** Returns the address range of a canonical prefix or a single address. */
export function parseRange(text: string): AddressRange {
  const bits = addressBits(text);
  const [address = "", length = bits] = text.split("/");
  return rangeOf(addressToInteger(address), Number(length), bits);
}

/**
 * Binary search. Returns the first of `ranges` that overlaps the given range. `ranges` must be
 * disjoint and ascending.
 */
export function findOverlap(
  ranges: readonly AddressRange[],
  { first, last }: AddressRange,
): AddressRange | undefined {
  let low = 0;
  let high = ranges.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((ranges[middle]?.last ?? last) < first) low = middle + 1;
    else high = middle;
  }
  const found = ranges[low];
  return found !== undefined && found.first <= last ? found : undefined;
}
