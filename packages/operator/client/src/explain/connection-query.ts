/** Parses the port and protocol that `explain` is asked about. */

import type { TrafficQuery } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { isLabelValue } from "@ringwall/labels";
import { parseTestTarget } from "@ringwall/policy";
import { icmpTypesOfPorts, Protocol, parseProtocol, protocolHasPorts } from "@ringwall/wire";

/** An IPv6 address without brackets has no port, and neither has `domain:NAME`, `group:NAME` or `service:KEY`. */
const WITH_PORT =
  /^(?:\[([^\]]+)\]|((?:domain:|service:|group:)[^:]+|(?!domain:|service:|group:)[^:]+)):([^:]+)$/;

/** Parses `5432/tcp`, `icmp`, `icmp/echo-request`, `gre` or `ip-89`. Throws OperatorError `usage`. */
export function parseConnectionTarget(text: string): TrafficQuery {
  const ranges = parseTestTarget(text.trim()) ?? [];
  const [first] = ranges;
  if (first?.protocol === Protocol.ANY) {
    throw new OperatorError("usage", 'a connection has one protocol, so it cannot be "any"', {
      hint: "name the protocol, or leave it out to see everything that is allowed",
    });
  }
  if (first === undefined || (protocolHasPorts(first.protocol) && first.start !== first.end)) {
    throw new OperatorError("usage", `"${text}" is not a valid port and protocol`, {
      hint: "write 5432/tcp, 53/udp, icmp, icmp/echo-request, gre or ip-89; the highest port is 65535",
    });
  }
  const { protocol, start } = first;
  if (protocol !== Protocol.ICMP || !text.includes("/")) return { port: start, protocol };
  return { port: 0, protocol, icmpTypes: icmpTypesOfPorts(ranges) };
}

/** A question's port and protocol. */
export interface AskedTarget {
  readonly traffic: TrafficQuery;
  /** In lower case, and with its protocol. */
  readonly text: string;
  readonly isTcpAssumed: boolean;
}

/** Like `parseConnectionTarget`, but takes a bare port for TCP. */
export function parseAskedTarget(given: string): AskedTarget {
  const isTcpAssumed = /^\s*\d+\s*$/.test(given);
  const text = isTcpAssumed ? `${given.trim()}/tcp` : given;
  return { traffic: parseConnectionTarget(text), text: text.toLowerCase(), isTcpAssumed };
}

/** True for text that can only be the name of a Service, and not a port or a protocol. */
export function isServiceName(text: string): boolean {
  return isLabelValue(text) && /^[a-z]/i.test(text) && parseProtocol(text) === undefined;
}

/** Splits `db-1:5432` or `[fd00::1]:53/udp`, if the question has no port of its own. */
export function splitDestination<Text extends { readonly to: string; readonly target: string }>(
  text: Text,
): Text {
  if (text.target.trim() !== "") return text;
  const [, address, name, target] = WITH_PORT.exec(text.to.trim()) ?? [];
  const to = address ?? name;
  return to === undefined || target === undefined ? text : { ...text, to, target };
}
