/** The traffic that a host exempts from its policy: `--always-accept` and `--always-send`. */

import { packetCidr, parsePrefix } from "@ringwall/addresses";
import { AgentError } from "@ringwall/basics";
import { type ExemptTraffic, formatExemptTraffic, parseExemptTraffic } from "@ringwall/rendered";
import {
  type ProtocolPorts,
  parseProtocol,
  protocolHasPorts,
  protocolName,
  protocolProblem,
} from "@ringwall/wire";
import { inexpressible } from "./inexpressible.ts";
import { FAMILIES, type Family, familyOf, joinRule, protocolMatch } from "./protocol-match.ts";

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

/** Returns DNS towards some resolvers' addresses. */
export function dnsTo(resolvers: readonly string[]): AlwaysAccept[] {
  return resolvers.flatMap((address) =>
    DNS.map((each) => ({ ...each, peer: packetCidr(address) })),
  );
}

/** The `--always-send` entry that subjects DNS to the policy. */
const NO_DNS = "no-dns";

/**
 * Parses the traffic that is accepted under any policy: entries such as `tcp/22`, `68/udp` or `vrrp@10.0.0.0/24`,
 * separated by commas or newlines. `#` starts a comment. Throws AgentError `option-invalid`.
 */
export function parseAlwaysAccept(text: string): readonly AlwaysAccept[] {
  return splitEntries(text).map((entry) => parseEntry("always-accept", entry));
}

/** Like `parseAlwaysAccept`, for the traffic that a host may send under any policy. It skips the entry `no-dns`. */
export function parseAlwaysSend(text: string): readonly AlwaysAccept[] {
  return splitEntries(text)
    .filter((entry) => entry !== NO_DNS)
    .map((entry) => parseEntry("always-send", entry));
}

/** False if an `--always-send` list subjects DNS to the policy. */
export function exemptsDns(text: string): boolean {
  return !splitEntries(text).includes(NO_DNS);
}

/** The value of `--fallback-ports`. */
export interface FallbackPorts {
  /** True if the list has `ssh`, which stands for the ports of the host's SSH server. */
  readonly hasSsh: boolean;
  readonly listed: readonly ProtocolPorts[];
}

/** Parses a list such as `ssh,tcp/10250`. Throws AgentError `option-invalid`. */
export function parseFallbackPorts(text: string): FallbackPorts {
  const entries = splitEntries(text);
  const listed = entries
    .filter((entry) => entry !== "ssh")
    .map((entry) => {
      const { peer, protocol, ports } = trafficOf(parseEntry("fallback-ports", entry));
      if (peer === undefined && protocolHasPorts(protocol) && ports.length > 0)
        return { protocol, ports };
      throw new AgentError(
        "option-invalid",
        `fallback-ports entry "${entry}" is not valid: write ssh, or a port such as tcp/2222; only --always-accept takes a prefix or a whole protocol`,
      );
    });
  return { hasSsh: entries.includes("ssh"), listed };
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

/** The addresses with which an entry's prefix can be compared: those of the packet, or of its connection. */
const PEER_FIELDS = {
  sender: (family: Family) => `${family} saddr`,
  receiver: (family: Family) => `${family} daddr`,
  caller: (family: Family) => `ct original ${family} saddr`,
  dialled: (family: Family) => `ct original ${family} daddr`,
  callee: (family: Family) => `ct reply ${family} saddr`,
};

/** Where a rule finds the other end of an exemption. */
export type PeerEnd = keyof typeof PEER_FIELDS;

/**
 * Returns alternative matches for an entry: those of `matchesOf`, limited to the entry's prefix at one of
 * `ends`. Throws AgentError `policy-not-expressible` for a malformed prefix.
 */
export function entryMatches(
  entry: AlwaysAccept,
  ends: readonly PeerEnd[],
  matchesOf: (traffic: ProtocolPorts, family: Family) => readonly string[] = packetMatches,
): string[] {
  const { peer, ...traffic } = trafficOf(entry);
  if (peer === undefined) return [...new Set(FAMILIES.flatMap((each) => matchesOf(traffic, each)))];
  if (parsePrefix(peer) === undefined) throw inexpressible(`"${peer}" is not a prefix`);
  const family = familyOf(peer);
  return ends.flatMap((end) =>
    matchesOf(traffic, family).map((match) => joinRule(PEER_FIELDS[end](family), peer, match)),
  );
}

/** Returns the matches for the packets that arrive under an always-accept entry. That for `any` is empty. */
export function exemptionMatches(entry: AlwaysAccept): string[] {
  return entryMatches(entry, ["sender"]);
}

/**
 * Returns the matches for the packets that leave under an always-send entry. They apply after DNAT, and a
 * resolver can be a translated address, such as a ClusterIP.
 */
export function sentMatches(entry: AlwaysAccept): string[] {
  return entryMatches(entry, ["receiver", "dialled"]);
}

function packetMatches(traffic: ProtocolPorts, family: Family): string[] {
  const match = protocolMatch(traffic, family, "exemption");
  return match === undefined ? [] : [match];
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
