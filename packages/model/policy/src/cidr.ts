import { addressBits, packetCidr } from "@ringwall/addresses";

const PREFIX_LENGTH = /^(0|[1-9]\d{0,2})$/;

/** True for an IPv4 or IPv6 prefix with a length. Bare addresses and zone ids are rejected. */
export function isCidr(text: string): boolean {
  const trimmed = text.trim();
  const slash = trimmed.indexOf("/");
  const address = trimmed.slice(0, slash);
  const length = trimmed.slice(slash + 1);
  if (slash < 0 || !PREFIX_LENGTH.test(length) || /[\s%]/.test(address)) return false;
  return isAddress(address) && Number(length) <= addressBits(address);
}

/** A parsed prefix: its network and, if any host bits are set, the corresponding host route. */
interface ParsedCidr {
  readonly network: string;
  readonly host: string | undefined;
}

/** Parses a prefix that `isCidr` accepts. */
export function readCidr(text: string): ParsedCidr {
  const network = packetCidr(text);
  const host = packetCidr(text.slice(0, text.lastIndexOf("/")));
  const isNetwork = host.slice(0, host.indexOf("/")) === network.slice(0, network.indexOf("/"));
  return { network, host: isNetwork ? undefined : host };
}

/** True for a bare IPv4 or IPv6 address without a zone. */
export function isAddress(text: string): boolean {
  // `packetCidr` turns a bare address into a host route and returns invalid input unchanged.
  return !/[\s%/]/.test(text) && /\/(32|128)$/.test(packetCidr(text));
}
