import { Protocol, protocolHasPorts, protocolName, protocolOfIpNumber } from "@ringwall/wire";

const IP_NUMBER_MAX = 255;

/** The IP protocol number of VRRP. */
export const VRRP = 112;

/** Maps an IP protocol number to a rule protocol. Undefined for a number that no packet can have. */
export function protocolOf(number: number): Protocol | undefined {
  return number <= IP_NUMBER_MAX ? protocolOfIpNumber(number) : undefined;
}

/** Returns a flow's port. Undefined if its protocol has none, and for inbound SCTP, which is recorded without. */
export function recordedPort(number: number, port: number): number | undefined {
  const protocol = protocolOfIpNumber(number);
  if (protocol === Protocol.SCTP && port === 0) return undefined;
  return protocolHasPorts(protocol) ? port : undefined;
}

/** Formats a flow's protocol and port: `443/tcp`, `icmp`, `vrrp` or `ip-89`. */
export function targetText(number: number, port: number): string {
  const protocol = protocolOf(number);
  if (protocol === undefined) return `protocol ${number}`;
  const name = protocolName(protocol);
  return recordedPort(number, port) === undefined ? name : `${port}/${name}`;
}
