/** Follows the first packet of an inbound call through another firewall, without guessing. */
import { type AddressRange, matchesInterface, parseIpNumber, rangeOf } from "@ringwall/addresses";
import { memoize } from "@ringwall/wire";
import { type FirewallHook, MAX_DEPTH, type Match } from "./firewall-rules.ts";

/** Some addresses of one family. */
export interface Addresses extends AddressRange {
  readonly bits: number;
}

/** It stands for every packet that fits. A field that is undefined can have any value. */
export interface Call {
  readonly family: "ip" | "ip6";
  readonly protocol: "tcp" | "udp";
  readonly port: number;
  readonly source: Addresses | undefined;
  /** The interface on which it arrives. It is never the loopback interface. */
  readonly device: string | undefined;
  /** The host's addresses of the family, to any of which it may go. */
  readonly destinations: readonly Addresses[];
}

/** The number of comparisons that a search may still make. Without any left, every verdict is unknown. */
export interface Budget {
  steps: number;
}

type Outcome = "accept" | "drop" | "return" | "unknown";

/** Undefined if it holds for only some of the packets, or is not known. */
type Truth = boolean | undefined;

const PROTOCOL_NUMBERS = { tcp: "6", udp: "17" } as const;
/** The states and statuses that a first packet without NAT does not have. */
const OTHER_STATES = ["established", "related", "invalid", "dnat", "snat"];

/** Returns a chain's verdict if it is the same for every packet of the call, and otherwise `unknown`. */
export function verdictOf(hook: FirewallHook, call: Call, budget: Budget): Outcome {
  if (hook.family !== "inet" && hook.family !== call.family) return "accept";
  const follow = (chain: string, depth: number): Set<Outcome> => {
    const outcomes = new Set<Outcome>();
    for (const { matches, action } of hook.chains.get(chain) ?? []) {
      if (budget.steps <= 0 || depth > MAX_DEPTH) return outcomes.add("unknown");
      const applies = allHold(matches, call, budget);
      if (applies === false) continue;
      const results =
        "chain" in action
          ? follow(action.chain, depth + 1)
          : new Set([
              action.kind === "translate" || action.kind === "redirect" ? "unknown" : action.kind,
            ] as const);
      const goesOn = action.kind === "jump" && results.delete("return");
      for (const result of results) outcomes.add(result);
      if (applies && !goesOn) return outcomes;
    }
    return outcomes.add("return");
  };
  const outcomes = follow(hook.chain, 0);
  if (outcomes.delete("return")) outcomes.add(hook.policy);
  const [only = "unknown"] = outcomes;
  return outcomes.size === 1 ? only : "unknown";
}

/** Parses an address, a prefix or a range. Unlike `parsePrefix`, it keeps an IPv4-mapped prefix in IPv6. */
export function parseAddresses(text: string): Addresses | undefined {
  const [, start = "", length, end] = /^([^/-]+)(?:\/(\d+)|-(.+))?$/.exec(text) ?? [];
  const [first, last] = [start, end ?? start].map((each) => parseIpNumber(each));
  if (first === undefined || last?.bits !== first.bits || Number(length) > first.bits)
    return undefined;
  const { bits } = first;
  return length === undefined
    ? { bits, first: first.value, last: last.value }
    : { bits, ...rangeOf(first.value, Number(length), bits) };
}

/** Parses a port or a range. A text that is neither gives NaN. */
export function parsePorts(text: string): { start: number; end: number } {
  const [start = Number.NaN, end = start] = text.split("-").map(Number);
  return { start, end };
}

function allHold(matches: readonly Match[], call: Call, budget: Budget): Truth {
  let result: Truth = true;
  budget.steps -= 1;
  for (const match of matches) {
    budget.steps -= match.values.length;
    const truth = holds(match, call);
    if (truth === match.isNegated) return false;
    if (truth === undefined) result = undefined;
  }
  return result;
}

/** Ignores the match's negation. */
function holds(match: Match, call: Call): Truth {
  const any = (test: (value: string) => Truth): Truth => anyOf(match.values.map(test));
  const { device, protocol, port } = call;
  switch (match.field) {
    case "input":
      if (device !== undefined) return any((value) => matchesInterface(value, device));
      return any((value) => (value === "lo" ? false : undefined));
    case "source":
      return call.source && covers(match, call.source);
    case "destination": {
      const truths = new Set(call.destinations.map((each) => covers(match, each)));
      return truths.size === 1 ? [...truths][0] : undefined;
    }
    case "destination type":
      return any((value) => value === "local");
    case "state":
      return any((value) => value === "new" || (OTHER_STATES.includes(value) ? false : undefined));
    case "family":
      return any((value) => value === (call.family === "ip" ? "ipv4" : "ipv6"));
    case "protocol":
      return any((value) => value === protocol || value === PROTOCOL_NUMBERS[protocol]);
    case "port":
      return any((value) => {
        const { start, end } = parsePorts(value);
        return Number.isNaN(start + end) ? undefined : start <= port && port <= end;
      });
    case "output":
    case "source type":
    case "marked":
    case "unknown":
      return undefined;
  }
}

const addressesOf = memoize(({ values }: Match) => values.map(parseAddresses));

function covers(match: Match, { bits, first, last }: Addresses): Truth {
  return anyOf(
    addressesOf(match).map((range) => {
      if (range === undefined) return undefined;
      if (range.bits !== bits || range.last < first || last < range.first) return false;
      return range.first <= first && last <= range.last ? true : undefined;
    }),
  );
}

function anyOf(truths: readonly Truth[]): Truth {
  return truths.includes(true) || (truths.includes(undefined) ? undefined : false);
}
