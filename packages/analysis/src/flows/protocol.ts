import { Protocol } from "@ringwall/wire";

const ICMP = 1;
const TCP = 6;
const UDP = 17;
const ICMP_V6 = 58;

/** Maps an IP protocol number to a rule protocol. Undefined if no rule can allow it. */
export function protocolOf(number: number): Protocol | undefined {
  switch (number) {
    case TCP:
      return Protocol.TCP;
    case UDP:
      return Protocol.UDP;
    case ICMP:
    case ICMP_V6:
      return Protocol.ICMP;
    default:
      return undefined;
  }
}

/** `443/tcp`, `icmp`, or `protocol 47`. */
export function targetText(protocol: number, port: number): string {
  switch (protocol) {
    case TCP:
      return `${port}/tcp`;
    case UDP:
      return `${port}/udp`;
    case ICMP:
    case ICMP_V6:
      return "icmp";
    default:
      return `protocol ${protocol}`;
  }
}
