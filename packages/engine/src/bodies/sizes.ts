import { compareBytes } from "@ringwall/byte-order";
import type { PortSpan } from "@ringwall/policy";
import { LIMITS } from "@ringwall/policy";
import { varintBytes } from "@ringwall/rendered";
import type { Decision } from "../routes/decisions.ts";
import { type CompiledRule, renderedRuleId } from "../rules/ruleset.ts";
import type { StringSets } from "../store/string-sets.ts";
import type { PolicyClass } from "./policy-class.ts";
import { type Refusal, refuseIfAbove } from "./refusal.ts";

/** The peer and endpoint sets that manifests refer to. */
export interface BodySets {
  readonly peers: StringSets;
  readonly endpoints: StringSets;
}

/**
 * Returns the first rule-count or peer-count limit that a body exceeds. If several rules have too
 * many peers, reports the one whose ruleset name sorts first.
 */
export function countRefusal(
  { list: { rulesets } }: PolicyClass,
  { peers }: BodySets,
): Refusal | undefined {
  let count = 0;
  for (const { rules } of rulesets) count += rules.length;
  if (count > LIMITS.rulesPerPolicy) return refuseIfAbove("rulesPerPolicy", count);
  let total = 0;
  let first: { readonly name: string; readonly size: number } | undefined;
  for (const { rules, spec } of rulesets) {
    for (const { source } of rules) {
      const size = peers.size(source);
      const isFirst = first === undefined || compareBytes(spec.name, first.name) < 0;
      if (size > LIMITS.peersPerRule && isFirst) first = { name: spec.name, size };
      total += size;
    }
  }
  if (first !== undefined) return refuseIfAbove("peersPerRule", first.size);
  return total > LIMITS.peersPerPolicy ? refuseIfAbove("peersPerPolicy", total) : undefined;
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
  for (const { splits } of policyClass.routes.decisions) {
    for (const { bucket } of splits) most += sets.endpoints.bytes(bucket.set);
  }
  return most <= LIMITS.policyBytes
    ? undefined
    : refuseIfAbove("policyBytes", policyBytes(policyClass, sets));
}

/** Bytes of the marshalled policy, with version 0. */
function policyBytes({ list, routes }: PolicyClass, sets: BodySets): number {
  const mode = 2;
  return (
    list.rules.reduce((sum, rule) => sum + framed(ruleBytes(rule, sets)), mode) +
    routes.decisions.reduce((sum, decision) => sum + framed(routeBytes(decision, sets)), 0)
  );
}

/** Bytes of a rule as part of a policy, without tag and length. */
function ruleBytes(rule: CompiledRule, { peers }: BodySets): number {
  const protocol = 2;
  const { ports, source } = rule;
  return (
    textFieldBytes(renderedRuleId(rule)) +
    peers.bytes(source) +
    protocol +
    ports.reduce((sum, span) => sum + framed(spanBytes(span)), 0)
  );
}

/** Bytes of a route as part of a policy, without tag and length. */
function routeBytes(decision: Decision, sets: BodySets): number {
  const { outbound, provenance, splits, shown } = decision;
  const texts = [outbound, provenance, shown.v4, shown.v6].filter((text) => text !== "");
  return (
    texts.reduce((sum, text) => sum + textFieldBytes(text), 0) +
    splits.reduce((sum, split) => sum + framed(splitBytes(split, sets)), 0)
  );
}

/** Bytes of a split, without tag and length. */
function splitBytes(
  { key, weight, bucket }: Decision["splits"][number],
  { endpoints }: BodySets,
): number {
  const text = key === "" ? 0 : textFieldBytes(key);
  return text + 1 + varintBytes(weight) + endpoints.bytes(bucket.set);
}

/** Bytes of a range of ports, without tag and length. */
function spanBytes({ start, end }: PortSpan): number {
  return (start === 0 ? 0 : 1 + varintBytes(start)) + (end === 0 ? 0 : 1 + varintBytes(end));
}

/** Encoded size of a string field. */
function textFieldBytes(text: string): number {
  return framed(Buffer.byteLength(text));
}

/** Encoded size of a length-delimited field with a payload of `bytes`. */
function framed(bytes: number): number {
  return 1 + varintBytes(bytes) + bytes;
}
