import { fromBinary } from "@bufbuild/protobuf";
import {
  type BodyManifest,
  BodyManifestSchema,
  EndpointSetSchema,
  type OrderedRule,
  type OutboundRoute,
  PeerSetSchema,
  type ResolvedRule,
  type RouteManifest,
  type RuleManifest,
  toHex,
  type WorkloadPolicy,
} from "@ringwall/wire";
import type { Canonical, SetKind } from "./brand.ts";
import { canonical, type PolicyInput } from "./canonical.ts";
import {
  bodyDigest,
  bodyObject,
  bytesOfSet,
  CONTENT_TYPES,
  digestOfBytes,
  digestOfSet,
} from "./digest.ts";
import { RenderedError } from "./errors.ts";
import { matchOf } from "./ordered-rule.ts";
import type { RulePool } from "./rule-pool.ts";
import { endpointSet, peerSet } from "./sets.ts";
import { SimilarSets } from "./similar-sets.ts";

/** A policy body as the content-addressed objects that the CONTENT stream stores. */
export interface Content {
  /** Digest of the body, which is the digest of its manifest. */
  readonly digest: string;
  /** The manifest and every set that it refers to, keyed by hex digest. */
  readonly objects: Map<string, Uint8Array>;
}

/** Returns the bytes of the content object with this hex digest. */
export type ContentLookup = (digest: string) => Uint8Array | undefined;

/** A content-addressed set of peers or endpoints. */
export interface ContentSet {
  readonly kind: SetKind;
  readonly digest: string;
  readonly members: Canonical<string[]>;
}

/** Caches decoded sets by buffer identity, so that bodies read from one buffer share the set. */
const decodedSets = new WeakMap<Uint8Array, ContentSet>();
const similarSets = new SimilarSets();

/**
 * Splits a policy's body into content objects. Objects for which `isStored` returns true are
 * skipped, so that a writer encodes only what it must store. By default none are skipped.
 */
export function content(
  policy: PolicyInput | undefined,
  isStored: (digest: string) => boolean = () => false,
): Content {
  const body = canonical(policy);
  const objects = new Map<string, Uint8Array>();
  for (const [digest, texts] of setsByDigest(body)) {
    if (!isStored(digest)) objects.set(digest, bytesOfSet(texts));
  }
  const digest = bodyDigest(body);
  if (!isStored(digest)) objects.set(digest, bodyObject(body).bytes);
  return { digest, objects };
}

/** Returns the distinct sets of a policy, by hex digest. */
export function setsByDigest(body: Canonical<WorkloadPolicy>): Map<string, Canonical<string[]>> {
  const sets = new Map<string, Canonical<string[]>>();
  const add = (set: Canonical<string[]>, kind: SetKind) => sets.set(digestOfSet(set, kind), set);
  for (const rule of body.inboundRules) add(peerSet(rule.peerCidrs), "peers");
  for (const route of body.outboundRoutes) {
    for (const split of route.splits) add(endpointSet(split.endpoints), "endpoints");
  }
  for (const rule of body.orderedRules) add(peerSet(matchOf(rule).peerCidrs), "peers");
  return sets;
}

/** Returns a list of peers or endpoints as a canonical set, with its digest. */
export function contentSet(texts: readonly string[], kind: SetKind): ContentSet {
  const members = kind === "peers" ? peerSet(texts) : endpointSet(texts);
  return { kind, digest: digestOfSet(members, kind), members };
}

/**
 * Returns the unique hex digests of the sets that a BodyManifest refers to, in order of appearance.
 *
 * @throws RenderedError `malformed-bytes`
 */
export function references(manifestBytes: Uint8Array): string[] {
  const manifest = decodeManifest(manifestBytes);
  const digests = manifest.rules.map((rule) => toHex(rule.peers));
  for (const route of manifest.routes) {
    for (const split of route.splits) digests.push(toHex(split.endpoints));
  }
  for (const { match } of manifest.orderedRules) {
    if (match !== undefined) digests.push(toHex(match.peers));
  }
  return [...new Set(digests)];
}

/**
 * Rebuilds a policy from its BodyManifest and the sets that it refers to, verifying each set's
 * digest. Do not modify a buffer that `lookup` has returned: decoded sets are cached by buffer, so
 * that policies assembled from the same buffers share them.
 *
 * @throws RenderedError `missing-content` with the digest that `lookup` did not find,
 * `corrupt-content` if a set does not match its digest or the content is not canonical,
 * `malformed-bytes` if the manifest cannot be decoded, `malformed-policy` if an ordered rule is
 * invalid
 */
export function assemble(
  manifestBytes: Uint8Array,
  lookup: ContentLookup,
  version: bigint,
  pool?: RulePool,
): Canonical<WorkloadPolicy> {
  const getSet = (digest: string, kind: SetKind) => readSet(digest, kind, lookup);
  return assembleFromSets(manifestBytes, getSet, version, pool);
}

/**
 * Like `assemble`, for a caller that holds decoded sets. A wrong set is detected, because the
 * policy must have the manifest's digest.
 */
export function assembleFromSets(
  manifestBytes: Uint8Array,
  getSet: (digest: string, kind: SetKind) => Canonical<string[]>,
  version: bigint,
  pool?: RulePool,
): Canonical<WorkloadPolicy> {
  const [manifest, wanted] = [decodeManifest(manifestBytes), manifestDigest(manifestBytes)];
  const readRule = ({ id, peers, protocol, ports }: RuleManifest): ResolvedRule => {
    const rule: ResolvedRule = {
      $typeName: "ringwall.v1.ResolvedRule",
      ruleId: id,
      peerCidrs: getSet(toHex(peers), "peers"),
      protocol,
      ports,
    };
    return pool?.intern(rule) ?? rule;
  };
  const readRoute = (entry: RouteManifest): OutboundRoute => {
    const route: OutboundRoute = {
      ...entry,
      $typeName: "ringwall.v1.OutboundRoute",
      splits: entry.splits.map((split) => ({
        ...split,
        $typeName: "ringwall.v1.RouteSplit",
        endpoints: getSet(toHex(split.endpoints), "endpoints"),
      })),
    };
    return pool?.internRoute(route) ?? route;
  };
  const policy = canonical({
    $typeName: "ringwall.v1.WorkloadPolicy",
    version,
    mode: manifest.mode,
    inboundRules: manifest.rules.map(readRule),
    orderedRules: manifest.orderedRules.map((entry) => {
      const match = entry.match && readRule(entry.match);
      const rule: OrderedRule = { ...entry, $typeName: "ringwall.v1.OrderedRule", match };
      return pool?.internOrdered(rule) ?? rule;
    }),
    outboundRoutes: manifest.routes.map(readRoute),
  });
  if (bodyDigest(policy) !== wanted) {
    throw new RenderedError(
      "corrupt-content",
      `body ${wanted} is not canonical: its policy has digest ${bodyDigest(policy)}`,
    );
  }
  return policy;
}

/** Returns the digest of the body that an encoded BodyManifest describes. */
export function manifestDigest(manifestBytes: Uint8Array): string {
  return digestOfBytes(CONTENT_TYPES.body, manifestBytes);
}

function readSet(digest: string, kind: SetKind, lookup: ContentLookup): Canonical<string[]> {
  const bytes = lookup(digest);
  if (bytes === undefined) {
    throw new RenderedError("missing-content", `content object ${digest} (${kind}) is missing`);
  }
  const known = decodedSets.get(bytes);
  if (known?.digest === digest && known.kind === kind) return known.members;
  const actual = digestOfBytes(CONTENT_TYPES[kind], bytes);
  if (actual !== digest) {
    throw new RenderedError(
      "corrupt-content",
      `content object ${digest} (${kind}) has digest ${actual}: fetch it again`,
    );
  }
  const texts =
    similarSets.derive(kind, bytes, digest) ??
    (kind === "peers" ? peerSet(decodePeers(bytes)) : endpointSet(decodeEndpoints(bytes)));
  // Re-encoding gives a different digest if the list was not canonical or had extra fields.
  if (digestOfSet(texts, kind) !== digest) {
    throw new RenderedError("corrupt-content", `content object ${digest} (${kind}) not canonical`);
  }
  decodedSets.set(bytes, { kind, digest, members: texts });
  similarSets.add(kind, bytes, texts);
  return texts;
}

/** Decodes a BodyManifest. Throws RenderedError `malformed-bytes`. */
export const decodeManifest = (bytes: Uint8Array): BodyManifest =>
  decoded("BodyManifest", bytes, () => fromBinary(BodyManifestSchema, bytes));

const decodePeers = (bytes: Uint8Array): string[] =>
  decoded("PeerSet", bytes, () => fromBinary(PeerSetSchema, bytes).cidrs);

const decodeEndpoints = (bytes: Uint8Array): string[] =>
  decoded("EndpointSet", bytes, () => fromBinary(EndpointSetSchema, bytes).endpoints);

function decoded<T>(type: string, bytes: Uint8Array, decode: () => T): T {
  try {
    return decode();
  } catch (cause) {
    throw new RenderedError(
      "malformed-bytes",
      `${bytes.length} bytes are not a ${type}: ${String(cause)}`,
      { cause },
    );
  }
}
