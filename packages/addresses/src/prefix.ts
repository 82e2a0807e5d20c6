import { type AddressRange, parseIpNumber, rangeOf } from "./address-range.ts";
import { parseIp, parseLength } from "./ip-text.ts";
import { packetCidr } from "./normalize-cidr.ts";

/** A prefix as integers. */
export interface Prefix extends AddressRange {
  /** 32 for IPv4, 128 for IPv6. */
  readonly bits: number;
  readonly length: number;
}

/** Parses an address or a prefix as packets have it: see `packetCidr`. Undefined if it is neither. */
export function parsePrefix(text: string): Prefix | undefined {
  const cidr = packetCidr(text);
  const slash = cidr.indexOf("/");
  const address = slash < 0 ? undefined : parseIpNumber(cidr.slice(0, slash));
  const length = address === undefined ? -1 : parseLength(cidr, slash + 1, address.bits);
  return address && length >= 0 ? toPrefix(address.value, length, address.bits) : undefined;
}

/** Returns the prefix of this length that contains an address. */
export function toPrefix(address: bigint, length: number, bits: number): Prefix {
  const { first, last } = rangeOf(address, length, bits);
  return { first, last, bits, length };
}

/** True if `outer` contains all of `inner`. False if either is missing, or their families differ. */
export function containsPrefix(outer: Prefix | undefined, inner: Prefix | undefined): boolean {
  if (outer === undefined || outer.bits !== inner?.bits) return false;
  return outer.first <= inner.first && inner.last <= outer.last;
}

/** `containsPrefix` for two addresses or prefixes as text. */
export function containsCidr(outer: string, inner: string): boolean {
  return containsPrefix(parsePrefix(outer), parsePrefix(inner));
}

/** Returns a test of whether an address or a prefix lies in one of `networks`. Invalid ones contain nothing. */
export function prefixMatcher(networks: readonly string[]): (address: string) => boolean {
  const prefixes = networks.map(parsePrefix);
  return (address) => {
    const inner = prefixes.length === 0 ? undefined : parsePrefix(address);
    return prefixes.some((outer) => containsPrefix(outer, inner));
  };
}

/** Returns the canonical form of each valid address or prefix, and leaves out all other values. */
export function toCidrs(texts: readonly unknown[]): string[] {
  return texts.flatMap((text) => {
    const cidr = packetCidr(String(text));
    const [, address = "", length] = /^(.+)\/(\d{1,3})$/.exec(cidr) ?? [];
    return Number(length) <= (parseIp(address)?.length ?? -1) * 16 ? cidr : [];
  });
}
