/** Tests of whether one part of a rule covers another, whichever workloads exist. */
import { type AddressRange, packetCidr, parseIp, rangeOf } from "@ringwall/addresses";
import {
  hasPositiveTerm,
  isEveryWorkload,
  type SelectorTerm,
  selectorTerms,
} from "@ringwall/labels";
import type { SelectorSpec } from "@ringwall/policy";
import { memoize } from "@ringwall/wire";

/** IPv6 addresses are numbered after the IPv4 addresses, so that one list holds both. */
const IPV6_OFFSET = 1n << 32n;

/** Returns sorted ranges that cover the prefixes and neither overlap nor touch. */
export function addressRanges(cidrs: readonly string[]): AddressRange[] {
  return mergeRanges(
    cidrs.flatMap((cidr) => {
      const [address = "", length] = packetCidr(cidr).split("/");
      const groups = parseIp(address);
      if (groups === undefined || length === undefined) return [];
      const value = groups.reduce((sum, group) => (sum << 16n) | BigInt(group), 0n);
      const { first, last } = rangeOf(value, Number(length), 16 * groups.length);
      const offset = groups.length > 2 ? IPV6_OFFSET : 0n;
      return [{ first: first + offset, last: last + offset }];
    }),
  );
}

/** Sorts ranges and merges those that overlap or touch. */
export function mergeRanges(ranges: readonly AddressRange[]): AddressRange[] {
  const merged: AddressRange[] = [];
  for (const range of ranges.toSorted((a, b) => Number(a.first - b.first))) {
    const previous = merged.at(-1);
    if (previous === undefined || range.first > previous.last + 1n) merged.push(range);
    else if (range.last > previous.last)
      merged[merged.length - 1] = { ...previous, last: range.last };
  }
  return merged;
}

/** True if `outer` contains all of `inner`. Both must be results of `mergeRanges`. */
export function coversRanges(
  outer: readonly AddressRange[],
  inner: readonly AddressRange[],
): boolean {
  let at = 0;
  return inner.every(({ first, last }) => {
    while ((outer[at]?.last ?? last) < last) at += 1;
    const range = outer[at];
    return range !== undefined && range.first <= first;
  });
}

/** True if every set of labels that matches `inner` also matches `outer`. */
export function coversSelector(outer: SelectorSpec, inner: SelectorSpec): boolean {
  const wanted = factsOf(outer);
  if (wanted.isEvery) return true;
  if (!wanted.isPositive) return false;
  const given = factsOf(inner).terms;
  return wanted.terms.every((each) => given.some((term) => implies(term, each)));
}

/** Each scope is compared with that of every tiered ruleset. */
const factsOf = memoize((selector: SelectorSpec) => ({
  isEvery: isEveryWorkload(selector),
  isPositive: hasPositiveTerm(selector),
  terms: selectorTerms(selector),
}));

function implies(given: SelectorTerm, wanted: SelectorTerm): boolean {
  if (given.key !== wanted.key) return false;
  const isGiven = (value: string) => given.values.includes(value);
  switch (wanted.operator) {
    case "in":
      return given.operator === "in" && given.values.every((each) => wanted.values.includes(each));
    case "present":
      return given.operator === "in" || given.operator === "present";
    case "absent":
      return given.operator === "absent";
    case "not-in":
      if (wanted.values.length === 0) return false;
      if (given.operator === "in") return !wanted.values.some(isGiven);
      return (
        given.operator === "absent" || (given.operator === "not-in" && wanted.values.every(isGiven))
      );
  }
}
