/** The traffic that a host exempts from its policy: `--always-accept` and `--always-send`. */

import { AgentError } from "@ringwall/basics";
import { type ExemptTraffic, formatExemptTraffic, parseExemptTraffic } from "@ringwall/rendered";
import {
  type ProtocolPorts,
  parseProtocol,
  protocolHasPorts,
  protocolName,
  protocolProblem,
} from "@ringwall/wire";

/** A port or a protocol that stays open whatever the policy says. */
export interface AlwaysAccept {
  /** A protocol name, such as `tcp`, `vrrp` or `ip-89`. */
  readonly protocol: string;
  /** A single TCP, UDP or SCTP port. Ignored if `ports` is present. */
  readonly port: number;
  /** Port ranges or ICMP types. Empty for the whole protocol. */
  readonly ports?: ProtocolPorts["ports"];
  /** The canonical prefix of the other end. Absent for any address. */
  readonly peer?: string;
}

/** DNS over UDP and TCP. */
export const DNS: readonly AlwaysAccept[] = [
  { protocol: "udp", port: 53 },
  { protocol: "tcp", port: 53 },
];

/** The `--always-send` entry that subjects DNS to the policy. */
const NO_DNS = "no-dns";

/**
 * Parses the traffic that is accepted under any policy: entries such as `tcp/22`, `68/udp` or `vrrp@10.0.0.0/24`,
 * separated by commas or newlines. `#` starts a comment. Throws AgentError `option-invalid`.
 */
export function parseAlwaysAccept(text: string): readonly AlwaysAccept[] {
  return splitEntries(text).map((entry) => parseEntry("always-accept", entry));
}

/**
 * Like `parseAlwaysAccept`, for the traffic that a host may send under any policy. The result
 * includes DNS unless the list has the entry `no-dns`.
 */
export function parseAlwaysSend(text: string): readonly AlwaysAccept[] {
  const entries = splitEntries(text);
  const listed = entries.filter((entry) => entry !== NO_DNS);
  const parsed = listed.map((entry) => parseEntry("always-send", entry));
  return entries.includes(NO_DNS) ? parsed : [...DNS, ...parsed];
}

/** Formats always-accept or always-send entries as a comma-separated list. */
export function formatAlwaysAccept(ports: readonly AlwaysAccept[]): string {
  return ports.flatMap((each) => formatExemptTraffic(trafficOf(each))).join(",");
}

/** Returns the traffic that an entry covers. Throws AgentError `option-invalid`. */
export function trafficOf({ protocol: name, port, ports, peer }: AlwaysAccept): ExemptTraffic {
  const protocol = parseProtocol(name);
  if (protocol === undefined) throw new AgentError("option-invalid", protocolProblem(name));
  const single = protocolHasPorts(protocol) ? [{ start: port, end: port }] : [];
  return { protocol, ports: ports ?? single, ...(peer !== undefined && { peer }) };
}

function splitEntries(text: string): string[] {
  return text
    .split(/[\r\n]/)
    .map((line) => line.replace(/#.*$/, ""))
    .flatMap((line) => line.split(","))
    .map((entry) => entry.trim())
    .filter((entry) => entry !== "");
}

function parseEntry(option: string, entry: string): AlwaysAccept {
  const invalid = (problem: string) =>
    new AgentError("option-invalid", `${option} entry "${entry}" is not valid: ${problem}`);
  // Someone who writes 22 means SSH. Reading it as an IP protocol would lock them out.
  if (/^\d+\s*(@|$)/.test(entry)) {
    throw invalid("write a port as tcp/22 or udp/53, and an IP protocol number as ip-89");
  }
  const parsed = parseExemptTraffic(entry);
  if (typeof parsed === "string") throw invalid(parsed);
  const { ports, peer } = parsed;
  const limit = peer === undefined ? {} : { peer };
  const protocol = protocolName(parsed.protocol);
  const [range] = protocolHasPorts(parsed.protocol) ? ports : [];
  if (range?.start === 0) throw invalid("ports are from 1 to 65535");
  return range !== undefined && range.start === range.end
    ? { protocol, port: range.start, ...limit }
    : { protocol, port: 0, ports, ...limit };
}
