/** True if a valid address or prefix is written as IPv6. */
export function isIpv6(text: string): boolean {
  return text.includes(":");
}

/** Returns the length of an address in the family of a valid address or prefix. */
export function addressBits(text: string): 32 | 128 {
  return isIpv6(text) ? 128 : 32;
}

/** The prefixes that together hold every IPv4 and IPv6 address. */
export const EVERY_PREFIX: readonly string[] = ["0.0.0.0/0", "::/0"];
