import { hash } from "node:crypto";
import { normalizeDomain } from "@ringwall/addresses";
import { compareBytes } from "@ringwall/byte-order";
import type { RuleList } from "./authored-rules.ts";
import type { EntrySpec, PeerSpec, RuleSpec } from "./model.ts";

const DOMAIN = "ringwall:rule:v1";

/**
 * Returns an authored rule's id. Without an explicit `id`, derives a version-8 UUID from the
 * ruleset name and the rule's name, or its content if it has no name. Inserting a rule therefore
 * never changes other ids. The `enabled` flag and the order of lists do not count as content.
 * Outbound rules have ids of their own, so both lists can use the same name.
 */
export function authoredRuleId(ruleset: string, rule: RuleSpec, list: RuleList = "rules"): string {
  if (rule.id) return rule.id;
  const subject = rule.name ? ["name", rule.name] : ["content", contentOf(rule)];
  return uuid8([DOMAIN, ruleset, ...(list === "rules" ? [] : [list]), ...subject]);
}

/** First 16 bytes of SHA-256 over the NUL-joined parts, stamped as a version-8 UUID (RFC 9562). */
function uuid8(parts: readonly string[]): string {
  const digest = hash("sha256", parts.join("\0"), "hex");
  const variant = ((Number.parseInt(digest.charAt(16), 16) & 3) | 8).toString(16);
  const stamped = `8${digest.slice(13, 16)}-${variant}${digest.slice(17, 20)}`;
  return [digest.slice(0, 8), digest.slice(8, 12), stamped, digest.slice(20, 32)].join("-");
}

/** Optional fields are appended only when set, so that stored ids stay valid. */
function contentOf(rule: RuleSpec): string {
  return JSON.stringify([
    sorted(rule.peers.map(peerText)),
    sorted(rule.services ?? []),
    sorted((rule.entries ?? []).map(entryText)),
    ...(rule.action === undefined || rule.action === "allow" ? [] : [rule.action]),
    ...ifAny(rule.interfaces),
  ]);
}

function peerText(peer: PeerSpec): string {
  const selector = Object.entries(peer.workloads ?? {})
    .map(([key, values]) => [key, sorted(values)] as const)
    .sort(([a], [b]) => compareBytes(a, b));
  return JSON.stringify([
    selector,
    peer.addressGroup ?? null,
    peer.cidr ?? null,
    ...ifAny(peer.except),
    ...(peer.domain === undefined ? [] : [normalizeDomain(peer.domain)]),
  ]);
}

function entryText(entry: EntrySpec): string {
  return JSON.stringify([
    entry.protocol.trim().toLowerCase(),
    sorted(entry.ports ?? []),
    ...ifAny(entry.types),
  ]);
}

function ifAny(texts: readonly string[] = []): string[][] {
  return texts.length === 0 ? [] : [sorted(texts)];
}

function sorted(texts: readonly string[]): string[] {
  return [...new Set(texts)].sort(compareBytes);
}
