import { Protocol } from "@ringwall/wire";
import type { Table } from "../host/nft-script.ts";
import { ALL_OPEN, ALL_SOURCES, type Openness, probesOf, sourcesOf } from "./openness.ts";

const INPUT = "input";

/**
 * Rule expressions that never match a probe: probes are new connections, and simulated hosts do no
 * NAT.
 */
const NEVER =
  /^(iif "lo"|ct status dnat .*|ct state established,related .*|ct state established ip6? saddr \. .*|(ip6 hoplimit 255 )?icmp(v6)? type .*|ip daddr \S+ igmp type membership-query|.*\b(udp sport|mld-listener)\b.*)$/;

/** Statements that do not filter: counters, marks and conntrack labels. */
const NO_MATCH = /^(counter|(meta mark|ct label) set \S+)\s*/;

/** Cache for expressions that use no sets, shared by all seeds that run in this process. */
const known = new Map<string, Openness>();

/**
 * Returns the probes that an nftables table accepts, by evaluating its chains for all probes at
 * once. Throws RangeError for an expression it cannot parse, so that no rule is silently skipped.
 */
export function passing(table: Table | undefined): Openness {
  if (table === undefined) return ALL_OPEN;
  const { accepted, left } = walk(table, INPUT, ALL_OPEN);
  return accepted | left;
}

/** Evaluates one chain. Returns the probes it accepts and those that reach its end. */
function walk(
  table: Table,
  chain: string,
  packets: Openness,
): { readonly accepted: Openness; readonly left: Openness } {
  let accepted = 0n;
  let left = packets;
  for (const rule of table.chains.get(chain) ?? []) {
    const [, match = "", verdict = ""] =
      /^(.*?)\s*(accept|drop|jump \S+) comment /.exec(rule) ?? [];
    const matched = verdict === "" ? 0n : left & matching(table, match);
    if (matched === 0n) continue;
    left &= ~matched;
    if (verdict === "accept") {
      accepted |= matched;
    } else if (verdict !== "drop") {
      const inner = walk(table, verdict.slice("jump ".length), matched);
      accepted |= inner.accepted;
      left |= inner.left;
    }
  }
  return { accepted, left };
}

function matching(table: Table, match: string): Openness {
  const [, set, rest] = /^ip6? saddr @(\S+) (.*)$/.exec(match) ?? [];
  if (set !== undefined && rest !== undefined) {
    let sources = 0n;
    for (const element of table.sets.get(set) ?? []) sources |= sourcesOf(element);
    return sources === 0n ? 0n : servicesOf(rest, sources);
  }
  let packets = known.get(match);
  if (packets === undefined) {
    packets = withoutSets(match);
    known.set(match, packets);
  }
  return packets;
}

function withoutSets(match: string): Openness {
  if (NEVER.test(match.replace(/\s*counter$/, ""))) return 0n;
  let rest = match;
  while (NO_MATCH.test(rest)) rest = rest.replace(NO_MATCH, "");
  return rest === "" ? ALL_OPEN : servicesOf(rest, ALL_SOURCES);
}

const SERVICE = /^(?:meta l4proto (\d+)|(tcp|udp) dport (\S+|\{.*\}))(?: counter)?$/;
const PROTOCOLS: Readonly<Record<string, Protocol>> = {
  1: Protocol.ICMP,
  6: Protocol.TCP,
  17: Protocol.UDP,
  58: Protocol.ICMP,
  tcp: Protocol.TCP,
  udp: Protocol.UDP,
};

function servicesOf(match: string, sources: Openness): Openness {
  const [, number = "", name = number, ports = ""] = SERVICE.exec(match) ?? [];
  const protocol = PROTOCOLS[name];
  if (protocol === undefined) {
    throw new RangeError(`the simulation can't tell what "${match}" matches`);
  }
  const spans = Array.from(ports.matchAll(/(\d+)(?:-(\d+))?/g), ([, start, end = start]) => ({
    start: Number(start),
    end: Number(end),
  }));
  return probesOf(sources, protocol, spans);
}
