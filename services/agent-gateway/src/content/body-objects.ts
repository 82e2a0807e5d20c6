import { fromBinary } from "@bufbuild/protobuf";
import type { Canonical } from "@ringwall/rendered";
import { BodyManifestSchema, fromHex, type RuleManifest, toHex } from "@ringwall/wire";
import type { Body } from "./body-cache.ts";

/** A content-addressed set of peers or endpoints. */
export interface ContentSet {
  readonly kind: "peers" | "endpoints";
  readonly digest: string;
  readonly members: Canonical<string[]>;
}

/** A body as the content objects that a GuestPush carries. */
export interface BodyObjects {
  readonly digest: string;
  /** `digest` as bytes. */
  readonly digestBytes: Uint8Array<ArrayBuffer>;
  /** The encoded BodyManifest. */
  readonly manifest: Uint8Array;
  /** The set of each rule and route split. Equal keys in two bodies mean the same rule or split. */
  readonly sets: ReadonlyMap<string, ContentSet>;
  /** The distinct digests of the manifest and the sets. */
  readonly digests: ReadonlySet<string>;
}

const cache = new WeakMap<Body, BodyObjects>();

/** Splits a body into its objects. The result is computed once for all guests with that body. */
export function objectsOf(body: Body): BodyObjects {
  const known = cache.get(body);
  if (known !== undefined) return known;
  const { digest, manifest } = body;
  const sets = setsOf(body);
  const digests = new Set([digest, ...[...sets.values()].map((set) => set.digest)]);
  const objects = { digest, digestBytes: fromHex(digest), manifest, sets, digests };
  cache.set(body, objects);
  return objects;
}

/** The manifest and the policy are both canonical, so their lists have the same order. */
function setsOf({ manifest: bytes, policy }: Body): Map<string, ContentSet> {
  const manifest = fromBinary(BodyManifestSchema, bytes);
  const sets = new Map<string, ContentSet>();
  const add = (key: string, kind: ContentSet["kind"], digest: Uint8Array, members?: string[]) => {
    // The cast is safe: every set of a canonical policy is canonical.
    sets.set(key, { kind, digest: toHex(digest), members: members as Canonical<string[]> });
  };
  const addRule = (rule: RuleManifest | undefined, peers: string[] | undefined) => {
    if (rule !== undefined) add(`rule ${rule.id}`, "peers", rule.peers, peers);
  };
  for (const [index, rule] of manifest.rules.entries()) {
    addRule(rule, policy.inboundRules[index]?.peerCidrs);
  }
  for (const [index, { match }] of manifest.orderedRules.entries()) {
    addRule(match, policy.orderedRules[index]?.match?.peerCidrs);
  }
  for (const [index, { outbound, route, splits }] of manifest.routes.entries()) {
    for (const [position, { key, endpoints }] of splits.entries()) {
      const members = policy.outboundRoutes[index]?.splits[position]?.endpoints;
      add(JSON.stringify([outbound, route, position, key]), "endpoints", endpoints, members);
    }
  }
  return sets;
}
