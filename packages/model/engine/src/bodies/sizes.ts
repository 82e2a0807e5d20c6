import { compareBytes } from "@ringwall/byte-order";
import type { PortSpan } from "@ringwall/policy";
import { LIMITS } from "@ringwall/policy";
import {
  type Ordering,
  varintBytes,
  WireWriter,
  writeClusterService,
  writeOrdering,
  writeResetConnections,
} from "@ringwall/rendered";
import type { ExpiredPeers } from "../peers/expired-peers.ts";
import type { PeerView } from "../peers/site-peers.ts";
import type { Decision, RouteContent } from "../routes/decision.ts";
import { type CompiledRule, renderedRuleId } from "../rules/ruleset.ts";
import type { StringSets } from "../store/string-sets.ts";
import type { PolicyClass } from "./policy-class.ts";
import { type Refusal, refuseIfAbove } from "./refusal.ts";

const scratch = new WireWriter();

/** The peer and endpoint sets that manifests refer to. */
export interface BodySets {
  readonly peers: PeerView;
  readonly endpoints: StringSets;
  readonly expired: ExpiredPeers;
}

/**
 * Returns the first limit on rules, peers or domains that a body exceeds. If several rules have too
 * many peers, reports the one whose ruleset name sorts first.
 */
export function countRefusal({ list }: PolicyClass, { peers }: BodySets): Refusal | undefined {
  const count = list.counted.length;
  if (count > LIMITS.rulesPerPolicy) return refuseIfAbove("rulesPerPolicy", count);
  let total = 0;
  let largest = 0;
  let domains = 0;
  for (const { source, ordering } of list.counted) {
    domains += ordering?.domains?.length ?? 0;
    const size = peers.size(source);
    total += size;
    largest = Math.max(largest, size);
  }
  if (largest > LIMITS.peersPerRule)
    return refuseIfAbove("peersPerRule", firstTooLarge(list, peers));
  if (domains > LIMITS.domainsPerPolicy) {
    domains = new Set(list.counted.flatMap(({ ordering }) => ordering?.domains ?? [])).size;
  }
  return refuseIfAbove("peersPerPolicy", total) ?? refuseIfAbove("domainsPerPolicy", domains);
}

/** Returns the size of the first oversized peer set in the ruleset whose name sorts first. */
function firstTooLarge({ rulesets }: PolicyClass["list"], peers: PeerView): number {
  let first: { readonly name: string; readonly size: number } | undefined;
  for (const { rules, spec } of rulesets) {
    for (const { source, isQuarantine } of rules) {
      const size = isQuarantine ? 0 : peers.size(source);
      const isFirst = first === undefined || compareBytes(spec.name, first.name) < 0;
      if (size > LIMITS.peersPerRule && isFirst) first = { name: spec.name, size };
    }
  }
  return first?.size ?? 0;
}

/** Returns a refusal if the encoded policy is too large. `manifestBytes` is the manifest's size. */
export function sizeRefusal(
  policyClass: PolicyClass,
  sets: BodySets,
  manifestBytes: number,
): Refusal | undefined {
  // Cheap upper bound: replacing a digest with its set adds at most the size of the set.
  let most = manifestBytes;
  for (const { source } of policyClass.list.rules) most += sets.peers.bytes(source);
  for (const { content } of policyClass.routes.rendered.now) {
    for (const { set } of content.now.splits) most += sets.endpoints.bytes(set);
  }
  return most <= LIMITS.policyBytes
    ? undefined
    : refuseIfAbove("policyBytes", policyBytes(policyClass, sets));
}

/** Bytes of the marshalled policy, with version 0, and without quarantines and followed routes. */
function policyBytes({ list, routes }: PolicyClass, sets: BodySets): number {
  const mode = 2;
  return (
    list.counted.reduce((sum, rule) => sum + framed(ruleBytes(rule, sets)), mode) +
    routes.decisions
      .filter(({ followedIn }) => followedIn === undefined)
      .reduce((sum, decision) => sum + framed(routeBytes(decision, sets)), 0)
  );
}

/** Bytes of a rule as part of a policy, without tag and length. */
function ruleBytes(rule: CompiledRule, { peers }: BodySets): number {
  const { protocol, ports, source, ordering } = rule;
  const match =
    textFieldBytes(renderedRuleId(rule)) +
    peers.bytes(source) +
    numberFieldBytes(protocol) +
    ports.reduce((sum, span) => sum + framed(spanBytes(span)), 0);
  return ordering === undefined ? match : framed(match) + orderingBytes(ordering);
}

/** Bytes of an ordered rule's fields other than its match. */
function orderingBytes(ordering: Ordering): number {
  scratch.reset();
  writeOrdering(scratch, ordering);
  return scratch.length;
}

/** Encoded size of an integer or enum field, which is omitted if it is 0. */
function numberFieldBytes(value: number): number {
  return value === 0 ? 0 : 1 + varintBytes(value);
}

/** Bytes of a route as part of a policy, without tag and length. */
function routeBytes(decision: Decision, sets: BodySets): number {
  const { outbound, provenance, content } = decision;
  const { v4, v6, splits, cluster } = content.now;
  scratch.reset();
  writeClusterService(scratch, cluster);
  writeResetConnections(scratch, decision.options.resetConnections);
  const texts = [outbound, provenance, v4, v6].filter((text) => text !== "");
  return (
    scratch.length +
    texts.reduce((sum, text) => sum + textFieldBytes(text), 0) +
    splits.reduce((sum, split) => sum + framed(splitBytes(split, sets)), 0)
  );
}

/** Bytes of a split, without tag and length. */
function splitBytes(
  { key, weight, set }: RouteContent["splits"][number],
  { endpoints }: BodySets,
): number {
  const text = key === "" ? 0 : textFieldBytes(key);
  return text + 1 + varintBytes(weight) + endpoints.bytes(set);
}

/** Bytes of a range of ports, without tag and length. */
function spanBytes({ start, end }: PortSpan): number {
  return numberFieldBytes(start) + numberFieldBytes(end);
}

/** Encoded size of a string field. */
function textFieldBytes(text: string): number {
  return framed(Buffer.byteLength(text));
}

/** Encoded size of a length-delimited field with a payload of `bytes`. */
function framed(bytes: number): number {
  return 1 + varintBytes(bytes) + bytes;
}
