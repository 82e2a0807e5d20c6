/**
 * Quarantines are ordinary documents: admin rulesets named `quarantine.<key>…`, and labels in the
 * inventory units of the hosts. Every deny is the first rule of a ruleset with priority 0. No rule
 * has a lower order, and a deny wins a tie, so nothing can precede it.
 */

import { hash } from "node:crypto";
import { containsCidr } from "@ringwall/addresses";
import { EVERY_WORKLOAD, isLabelValue } from "@ringwall/labels";
import { rulesetDocument } from "../documents/ruleset-document.ts";
import type { Configuration, PeerSpec, RuleSpec, RulesetSpec, SelectorSpec } from "../model.ts";
import { authoredRuleId } from "../rule-id.ts";
import { FORENSICS_LABEL, QUARANTINE_LABEL } from "./labels.ts";

/** A key leaves room for the longest ruleset name, which can have 63 characters. */
const MAX_KEY_LENGTH = 42;
const EVERYWHERE = ["0.0.0.0/0", "::/0"];
const RULESET_NAME = /^quarantine\.([a-z0-9_-]+)(?:\.(?:host|outbound|allow))?$/;

/** The isolation of one workload. */
export interface Quarantine {
  readonly workload: string;
  /** The workload's addresses when it was quarantined, as prefixes. */
  readonly addresses: readonly string[];
  /** Prefixes that may connect to the workload, including the addresses of `allowedWorkloads`. */
  readonly allowedPrefixes: readonly string[];
  /** Workloads that are exempt from the outbound deny rule. */
  readonly allowedWorkloads: readonly string[];
}

/** A quarantine in a configuration. */
export interface StoredQuarantine extends Quarantine {
  readonly rulesets: readonly RulesetSpec[];
}

/** Returns a form of a workload id that fits in label values and ruleset names. */
export function quarantineKey(id: string): string {
  if (id.length <= MAX_KEY_LENGTH && isLabelValue(id)) return id;
  const digest = hash("sha256", id, "hex").slice(0, 12);
  return `${id.replace(/^[_-]*/, "").slice(0, 28) || "id"}-${digest}`;
}

/** Returns the rulesets that implement a quarantine. */
export function quarantineRulesets(quarantine: Quarantine): RulesetSpec[] {
  const { workload, addresses, allowedPrefixes, allowedWorkloads } = quarantine;
  const key = quarantineKey(workload);
  const ruleset = (suffix: string, scope: SelectorSpec, lists: Partial<RulesetSpec>) =>
    ({ name: `quarantine.${key}${suffix}`, tier: "admin", priority: 0, scope, ...lists }) as const;
  const own = { [QUARANTINE_LABEL]: [key] };
  // The prefixes hold if the host drops an address. The selector covers those that it reports later.
  const host = [...addresses.map(prefixPeer), { workloads: own }];
  const allowed = allowedPrefixes.map(prefixPeer);
  const denyFrom = { rules: [rule("deny-from", "deny", host)] };
  const denyTo = { outbound: [rule("deny-to", "deny", host)] };
  const onHost = ruleset(".host", own, {
    rules: [
      rule("deny-in", "deny", everywhereExcept(allowedPrefixes)),
      ...(allowed.length === 0 ? [] : [rule("forensics", "allow", allowed)]),
    ],
    outbound: [rule("deny-out", "deny", everywhereExcept([]))],
  });
  if (allowedWorkloads.length === 0) {
    return [ruleset("", EVERY_WORKLOAD, { ...denyFrom, ...denyTo }), onHost];
  }
  const forensics = allowedWorkloads.map(quarantineKey);
  // Only the recorded addresses: the host must not open more destinations by reporting them.
  const allowTo =
    addresses.length === 0 ? [] : [rule("forensics", "allow", addresses.map(prefixPeer))];
  return [
    ruleset("", EVERY_WORKLOAD, denyFrom),
    onHost,
    ruleset(".outbound", { ...EVERY_WORKLOAD, [`${FORENSICS_LABEL}!`]: forensics }, denyTo),
    ruleset(".allow", { [FORENSICS_LABEL]: forensics }, { outbound: allowTo }),
  ];
}

/** Returns the derived id of the rule with which other workloads deny a quarantined one's connections. */
export function quarantineRuleId(workload: string): string {
  return authoredRuleId(`quarantine.${quarantineKey(workload)}`, rule("deny-from", "deny", []));
}

function rule(name: string, action: "allow" | "deny", peers: readonly PeerSpec[]): RuleSpec {
  return { name, action, peers, entries: [{ protocol: "any" }] };
}

function prefixPeer(cidr: string): PeerSpec {
  return { cidr };
}

function everywhereExcept(prefixes: readonly string[]): PeerSpec[] {
  return EVERYWHERE.map((cidr) => {
    const except = prefixes.filter((prefix) => containsCidr(cidr, prefix));
    return except.length === 0 ? { cidr } : { cidr, except };
  });
}

/** Returns the quarantines of a configuration, in order of their workload ids. */
export function findQuarantines({ rulesets, inventory }: Configuration): StoredQuarantine[] {
  const byKey = new Map<string, RulesetSpec[]>();
  for (const ruleset of rulesets) {
    const key = quarantineKeyOf(ruleset);
    if (key !== undefined) byKey.set(key, [...(byKey.get(key) ?? []), ruleset]);
  }
  if (byKey.size === 0) return [];
  const idsByKey = new Map<string, string>();
  for (const { workload, labels = {} } of inventory) {
    const key = labels[QUARANTINE_LABEL] ?? labels[FORENSICS_LABEL];
    if (key !== undefined && workload !== undefined) idsByKey.set(key, workload);
  }
  const idOf = (key: string) => idsByKey.get(key) ?? key;
  return Array.from(byKey, ([key, own]) => {
    const named = (suffix: string) => own.find(({ name }) => name === `quarantine.${key}${suffix}`);
    const prefixesOf = (found: RuleSpec | undefined) =>
      found?.peers.flatMap(({ cidr }) => cidr ?? []) ?? [];
    return {
      workload: idOf(key),
      addresses: prefixesOf(named("")?.rules?.[0]),
      allowedPrefixes: prefixesOf(named(".host")?.rules?.[1]),
      allowedWorkloads: (named(".allow")?.scope[FORENSICS_LABEL] ?? []).map(idOf),
      rulesets: own,
    };
  }).sort((a, b) => (a.workload < b.workload ? -1 : 1));
}

/** Returns the key of the quarantine to which a ruleset belongs, if there is one. */
export function quarantineKeyOf({ tier, name }: RulesetSpec): string | undefined {
  return tier === "admin" ? RULESET_NAME.exec(name)?.[1] : undefined;
}

/** Returns the key of the quarantine whose ruleset is stored at a tree path, if there is one. */
export function quarantineKeyOfPath(path: string): string | undefined {
  if (!path.startsWith("policy/ruleset/quarantine.")) return undefined;
  return RULESET_NAME.exec(path.split("/")[2] ?? "")?.[1];
}

/**
 * True if a quarantine has exactly the rulesets that `ringwall quarantine` writes, apart from rule
 * ids. This must stay true for every stored quarantine.
 */
export function hasStandardRulesets(quarantine: StoredQuarantine): boolean {
  const textOf = (rulesets: readonly RulesetSpec[]) => rulesets.map(canonicalText).sort().join();
  return textOf(quarantine.rulesets) === textOf(quarantineRulesets(quarantine));
}

function canonicalText(ruleset: RulesetSpec): string {
  return JSON.stringify(rulesetDocument(ruleset), (key, value: unknown) => {
    if (key === "id") return undefined;
    if (Array.isArray(value)) return value.length === 0 ? undefined : value;
    if (typeof value !== "object" || value === null) return value;
    return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
}
