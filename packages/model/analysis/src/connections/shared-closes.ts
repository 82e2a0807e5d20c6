import { containsCidr } from "@ringwall/addresses";
import type { PortRange } from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";
import type { PrefixPart } from "./address-classes.ts";
import type { ConnectionChange, ConnectionChanges, ConnectionSet } from "./connection-changes.ts";
import type { OutboundChange } from "./outbound-changes.ts";

/**
 * Returns those closes of `changes` that share a connection with a close of `others`. Interfaces,
 * domain names and the exceptions of `all-but` are ignored, so it may return more, but never less.
 */
export function sharedCloses(
  changes: ConnectionChanges,
  others: ConnectionChanges,
): ConnectionChanges {
  const closes = changes.closes.filter((a) => others.closes.some((b) => shareInbound(a, b)));
  const outbound = (changes.outbound?.closes ?? []).filter((a) =>
    others.outbound?.closes.some((b) => shareOutbound(a, b)),
  );
  return { opens: [], closes, outbound: { opens: [], closes: outbound } };
}

function shareInbound(a: ConnectionChange, b: ConnectionChange): boolean {
  if (!shareItem(a.called, b.called)) return false;
  if (a.kind === "all-but" || b.kind === "all-but") return true;
  return somePair(a.connections, b.connections, shareSets);
}

function shareSets(a: ConnectionSet, b: ConnectionSet): boolean {
  if (!somePair(a.ports, b.ports, sharePort)) return false;
  return (
    shareItem(a.callers.addresses, b.callers.addresses) ||
    somePair(a.callers.prefixes, b.callers.prefixes, shareAddress)
  );
}

function shareOutbound(a: OutboundChange, b: OutboundChange): boolean {
  return (
    shareItem(a.callers, b.callers) &&
    somePair(a.ports, b.ports, sharePort) &&
    somePair(a.destinations, b.destinations, shareAddress)
  );
}

function sharePort(a: PortRange, b: PortRange): boolean {
  const covers = (range: PortRange, { protocol }: PortRange): boolean =>
    range.protocol === Protocol.ANY && !range.except?.includes(protocol);
  if (covers(a, b) || covers(b, a)) return true;
  return a.protocol === b.protocol && a.start <= b.end && b.start <= a.end;
}

function shareAddress(a: PrefixPart, b: PrefixPart): boolean {
  const reaches = (outer: PrefixPart, { prefix }: PrefixPart): boolean =>
    containsCidr(outer.prefix, prefix) && !outer.without.some((hole) => containsCidr(hole, prefix));
  return reaches(a, b) || reaches(b, a);
}

function shareItem(a: readonly string[], b: readonly string[]): boolean {
  const items = new Set(a);
  return b.some((item) => items.has(item));
}

function somePair<Item>(
  a: readonly Item[],
  b: readonly Item[],
  test: (one: Item, other: Item) => boolean,
): boolean {
  return a.some((one) => b.some((other) => test(one, other)));
}
