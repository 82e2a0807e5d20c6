import { Protocol, parseProtocol, protocolOfIpNumber } from "@ringwall/wire";
import type { Table } from "../host/nft-script.ts";
import {
  ALL_OPEN,
  ALL_PEERS,
  bothDirections,
  ONE_DIRECTION,
  type Openness,
  peersOf,
  probesOf,
} from "./openness.ts";

/**
 * Rule expressions that never match a probe: probes are new unicast connections with other hosts, the
 * agent does not send them, and simulated hosts do no NAT.
 */
const NEVER =
  /^([io]if "lo".*|fib daddr type local|meta skuid .*|ct status dnat .*|.* tcp flags & \(syn \| ack\) == ack.*|ct state established,related .*|ct state established ip6? saddr \. .*|(ip6 hoplimit 255 )?icmp(v6)? type .*|ip daddr 224\.0\.0\.0\/4 .*|.*\b((tcp|udp) sport|mld-listener)\b.*)$/;

/** Statements that do not filter: counters, marks and conntrack labels. */
const NO_MATCH = /^(counter|(meta mark|ct label) set \S+)\s*/;

/** Cache for expressions that use no sets, shared by all seeds that run in this process. */
const known = new Map<string, Openness>();

const results = new WeakMap<Table, Openness>();

/**
 * Returns the probes that an nftables table accepts, by evaluating its chains for all probes at
 * once. Throws RangeError for an expression it cannot parse, so that no rule is silently skipped.
 */
export function passing(table: Table | undefined): Openness {
  if (table === undefined) return ALL_OPEN;
  const through = (chain: string) => {
    const { accepted, left } = walk(table, chain, ONE_DIRECTION);
    return accepted | left;
  };
  const open = results.get(table) ?? bothDirections(through("input"), through("output"));
  results.set(table, open);
  return open;
}

/** Evaluates one chain. Returns the probes it accepts and those that return to its caller. */
function walk(
  table: Table,
  chain: string,
  packets: Openness,
): { readonly accepted: Openness; readonly left: Openness } {
  let accepted = 0n;
  let returned = 0n;
  let left = packets;
  for (const rule of table.chains.get(chain) ?? []) {
    const [, match = "", verdict = "", target] =
      /^(.*?)\s*(accept|drop|return|jump|goto)(?: (\S+))? comment /.exec(rule) ?? [];
    const matched = verdict === "" ? 0n : left & matching(table, match);
    if (matched === 0n) continue;
    left &= ~matched;
    if (verdict === "accept") accepted |= matched;
    if (verdict === "return") returned |= matched;
    if (target !== undefined) {
      const inner = walk(table, target, matched);
      accepted |= inner.accepted;
      if (verdict === "jump") left |= inner.left;
      else returned |= inner.left;
    }
  }
  return { accepted, left: left | returned };
}

function matching(table: Table, match: string): Openness {
  const [, family, not, set, rest = ""] = /^(ip6?) [sd]addr (!= )?@(\S+) ?(.*)$/.exec(match) ?? [];
  if (set !== undefined) {
    let peers = 0n;
    for (const element of table.sets.get(set) ?? []) peers |= peersOf(element);
    if (not !== undefined) peers = peersOf(family === "ip" ? "0.0.0.0/0" : "::/0") & ~peers;
    return peers === 0n ? 0n : servicesOf(rest, peers);
  }
  let packets = known.get(match);
  if (packets === undefined) {
    packets = NEVER.test(match.replace(/\s*counter$/, "")) ? 0n : servicesOf(match, ALL_PEERS);
    known.set(match, packets);
  }
  return packets;
}

const SERVICE =
  /^(?:meta l4proto (\d+)|(tcp|udp|sctp)(?= dport))((?:(?: th)? dport (?:!= )?(?:[\d-]+|\{[^}]*\}))*)(?: counter)?$/;
const PORT_TERM = /dport (!= )?([\d-]+|\{[^}]*\})/g;

function servicesOf(match: string, peers: Openness): Openness {
  let rest = match;
  while (NO_MATCH.test(rest)) rest = rest.replace(NO_MATCH, "");
  if (rest === "") return probesOf(peers, Protocol.ANY, []);
  const [, number, name = "", terms = ""] = SERVICE.exec(rest) ?? [];
  const protocol = number === undefined ? parseProtocol(name) : protocolOfIpNumber(Number(number));
  if (protocol === undefined) {
    throw new RangeError(`the simulation can't tell what "${match}" matches`);
  }
  let probes = probesOf(peers, protocol, []);
  for (const [, not, ports = ""] of terms.matchAll(PORT_TERM)) {
    const spans = Array.from(ports.matchAll(/(\d+)(?:-(\d+))?/g), ([, start, end = start]) => ({
      start: Number(start),
      end: Number(end),
    }));
    const listed = probesOf(peers, protocol, spans);
    probes &= not === undefined ? listed : ~listed;
  }
  return probes;
}
