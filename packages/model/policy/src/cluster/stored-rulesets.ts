/** The stored form of the rulesets that are translated from a Kubernetes cluster's policies. */
import { hash } from "node:crypto";
import type { ClusterPolicyIndex, ClusterRuleset, TranslateEditResponse } from "@ringwall/wire";
import type { RulesetSpec } from "../model.ts";
import { upgradeRuleset } from "./old-texts.ts";

/** `ClusterPolicyIndex.format` of this build. A reader takes no rulesets from an index of another format. */
export const CLUSTER_FORMAT = 1;

/** 132 bits in base64url. */
const DIGEST_CHARACTERS = 22;
const DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/** A ruleset's text and its digest. */
export type StoredRuleset = Pick<ClusterRuleset, "digest" | "text">;

/** The records in REGISTRY that describe a cluster's policies. */
export interface StoredClusterPolicies {
  /** Undefined until the registrar has read the cluster's policies. */
  readonly index: Omit<ClusterPolicyIndex, "$typeName"> | undefined;
  /** By digest. May include rulesets that the index does not list. */
  readonly rulesets: ReadonlyMap<string, StoredRuleset>;
}

/** The rulesets that an index lists. */
interface ClusterRulesets {
  readonly rulesets: readonly RulesetSpec[];
  /** Why the rulesets are incomplete or may be outdated; undefined if they can be enforced. */
  readonly unavailable: string | undefined;
}

/** Decoded rulesets. Keeping their identity lets the engine skip those that did not change. */
const decoded = new WeakMap<StoredRuleset, RulesetSpec>();

/** Encodes a ruleset for REGISTRY. */
export function storedRuleset(spec: RulesetSpec): StoredRuleset {
  return storedText(JSON.stringify(spec));
}

/** Gives a text its digest. */
export function storedText(text: string): StoredRuleset {
  return { digest: digestOf(text), text };
}

/** Returns the digests of all texts that an index lists: rulesets, and pages of Services and routes. */
export function listedDigests(index: StoredClusterPolicies["index"]): string[] {
  return [
    ...(index?.rulesets ?? []),
    ...(index?.servicePages?.digests ?? []),
    ...(index?.followedRoutes?.digests ?? []),
  ];
}

/** Decodes the rulesets that the index lists. */
export function readClusterRulesets({ index, rulesets }: StoredClusterPolicies): ClusterRulesets {
  if (index === undefined) {
    const hint = "it needs --kubernetes and the right to list and watch them";
    return { rulesets: [], unavailable: `the registrar has not stored them; ${hint}` };
  }
  if (index.format !== CLUSTER_FORMAT) {
    return { rulesets: [], unavailable: "this version of Ringwall cannot read them" };
  }
  const found = index.rulesets
    .map((digest) => decode(rulesets.get(digest)))
    .filter((spec) => spec !== undefined);
  const isDamaged = found.length < index.rulesets.length;
  const damage = isDamaged ? "some are missing from the registry or damaged" : undefined;
  return { rulesets: found, unavailable: index.unavailable || damage };
}

/** Returns the records as they would be after an edit that the registrar has translated. */
export function withEditedRulesets(
  { index, rulesets }: StoredClusterPolicies,
  edit: Pick<TranslateEditResponse, "rulesets" | "removedRulesets">,
): StoredClusterPolicies {
  if (index === undefined) return { index, rulesets };
  const gone = new Set([
    ...edit.removedRulesets,
    ...edit.rulesets.map((each) => decode(each)?.name),
  ]);
  const kept = index.rulesets.filter((digest) => !gone.has(decode(rulesets.get(digest))?.name));
  const added = new Map(edit.rulesets.map((each) => [each.digest, each]));
  return {
    index: { ...index, rulesets: [...kept, ...added.keys()] },
    rulesets: new Map([...rulesets, ...added]),
  };
}

/** True if a stored text is the one that its digest names. */
export function isIntact({ digest, text }: StoredRuleset): boolean {
  return digestOf(text) === digest;
}

function decode(stored: StoredRuleset | undefined): RulesetSpec | undefined {
  if (stored === undefined) return undefined;
  const known = decoded.get(stored);
  if (known !== undefined || !isIntact(stored)) return known;
  // The digest shows that this is the text that `storedRuleset` made of an admitted ruleset.
  const spec = upgradeRuleset(JSON.parse(stored.text));
  decoded.set(stored, spec);
  return spec;
}

/** Converts from hex, because the console's replacement for `node:crypto` has no base64. */
function digestOf(text: string): string {
  const bits = BigInt(`0x${hash("sha256", text, "hex")}`);
  const digit = (_: unknown, at: number) => DIGITS[Number((bits >> BigInt(250 - 6 * at)) & 63n)];
  return Array.from({ length: DIGEST_CHARACTERS }, digit).join("");
}
