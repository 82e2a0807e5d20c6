import { formatIp, parseIp } from "./ip-text.ts";

/** First address of ::ffff:0:0/96, the IPv4-mapped range. */
const MAPPED_FIRST = 0xffff_0000_0000n;
const MAPPED_LAST = 0xffff_ffff_ffffn;

/** An inclusive range of IPv4 or IPv6 addresses, as integers. */
export interface AddressRange {
  readonly first: bigint;
  readonly last: bigint;
}

/** An address as an integer. */
export interface IpNumber {
  readonly value: bigint;
  /** 32 for IPv4, 128 for IPv6. */
  readonly bits: number;
}

/** Parses an address without a zone. Returns undefined if it is invalid. */
export function parseIpNumber(text: string): IpNumber | undefined {
  const groups = parseIp(text);
  if (groups === undefined) return undefined;
  let value = 0n;
  for (const group of groups) value = (value << 16n) | BigInt(group);
  return { value, bits: 16 * groups.length };
}

/** Formats an address canonically. */
export function formatIpNumber({ value, bits }: IpNumber): string {
  const groupAt = (at: number) => Number((value >> BigInt(bits - 16 * (at + 1))) & 0xffffn);
  return formatIp(Array.from({ length: bits / 16 }, (_, at) => groupAt(at)));
}

/** Parses an IPv6 address without a zone as an integer. Returns undefined if it is invalid. */
export function parseV6(text: string): bigint | undefined {
  const address = parseIpNumber(text);
  return address?.bits === 128 ? address.value : undefined;
}

/** Returns the address range of a prefix. `bits` is 32 for IPv4 or 128 for IPv6. */
export function rangeOf(address: bigint, length: number, bits: number): AddressRange {
  const size = 1n << BigInt(bits - length);
  const first = (address / size) * size;
  return { first, last: first + size - 1n };
}

/** True if the whole range is IPv4-mapped. */
export function isMapped({ first, last }: AddressRange): boolean {
  return first >= MAPPED_FIRST && last <= MAPPED_LAST;
}

/** Formats an IPv4-mapped IPv6 address as dotted IPv4. */
export function unmappedText(address: bigint): string {
  const value = Number(address & 0xffff_ffffn);
  return [value >>> 24, (value >>> 16) & 255, (value >>> 8) & 255, value & 255].join(".");
}
