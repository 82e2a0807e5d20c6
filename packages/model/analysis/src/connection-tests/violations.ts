/** Finds the connections that contradict an assertion of a connection test. */
import type { PortRange, PortSpan } from "@ringwall/policy";
import { icmpPort, Protocol } from "@ringwall/wire";
import type { AddressClasses } from "../connections/address-classes.ts";
import { type BitSet, EMPTY } from "../connections/bit-set.ts";
import type { Grant } from "../connections/grants.ts";
import type { TestPart } from "./test-part.ts";

/** One assertion: all of the ranges must pass, or none of them may. */
export interface Check {
  readonly part: TestPart;
  readonly ranges: readonly PortRange[];
  readonly mustPass: boolean;
}

/** A port on which some callers get the opposite verdict from the one that a check expects. */
export interface Violation {
  readonly callers: BitSet;
  readonly protocol: Protocol;
  readonly port: number;
}

const FIRST_ICMPV6_PORT = icmpPort(0, 6);

/** Yields the violations of a check by `callers`, given the connections that pass. */
export function* violations(
  classes: AddressClasses,
  callers: BitSet,
  grants: readonly Grant[],
  { ranges, mustPass }: Check,
): Generator<Violation> {
  for (const range of ranges) {
    const { protocol } = range;
    const near = grants.filter(
      (grant) =>
        grant.protocol === protocol && grant.start <= range.end && grant.end >= range.start,
    );
    for (const { start, end, peers } of mustPass ? missing(callers, near, range) : near) {
      const span = { start: Math.max(start, range.start), end: Math.min(end, range.end) };
      const matched = callers & peers;
      const wrong = protocol === Protocol.ICMP ? matched & icmpSenders(classes, span) : matched;
      if (wrong !== EMPTY) yield { callers: wrong, protocol, port: span.start };
    }
  }
}

/** Returns the addresses whose IP version has an ICMP type in a span. */
function icmpSenders(classes: AddressClasses, { start, end }: PortSpan): BitSet {
  if (start >= FIRST_ICMPV6_PORT) return classes.inFamily(6);
  return end < FIRST_ICMPV6_PORT ? classes.inFamily(4) : classes.all;
}

/** Splits a range at the grants' boundaries, and yields the callers that each part denies. */
function* missing(
  callers: BitSet,
  grants: readonly Grant[],
  { protocol, start, end }: PortRange,
): Generator<Grant> {
  const cuts = grants.flatMap((grant) => [grant.start, grant.end + 1]);
  const ports = [...new Set([start, ...cuts.filter((port) => start < port && port <= end)])];
  for (const [at, port] of ports.sort((a, b) => a - b).entries()) {
    let peers = callers;
    for (const grant of grants) {
      if (grant.start <= port && port <= grant.end) peers &= ~grant.peers;
    }
    yield { protocol, start: port, end: (ports[at + 1] ?? end + 1) - 1, peers };
  }
}
