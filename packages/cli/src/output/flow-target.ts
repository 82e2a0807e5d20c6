import { protocolOf, recordedPort, targetText } from "@ringwall/analysis";
import { Protocol, protocolName, protocolOfIpNumber } from "@ringwall/wire";

/**
 * Converts a flow's protocol and port to JSON fields. Except for ICMP, a flow without a port has
 * `target: "protocol 112"`, which scripts rely on, and its name in `protocol`.
 */
export function targetJson(
  ipProtocol: number,
  port: number,
): { readonly target: string; readonly protocol?: string } {
  if (recordedPort(ipProtocol, port) !== undefined || protocolOf(ipProtocol) === Protocol.ICMP) {
    return { target: targetText(ipProtocol, port) };
  }
  return {
    target: `protocol ${ipProtocol}`,
    protocol: protocolName(protocolOfIpNumber(ipProtocol)),
  };
}
