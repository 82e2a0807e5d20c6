import { hash } from "node:crypto";
import {
  type BodyDigest,
  fromHex,
  type OutboundRoute,
  type ResolvedRule,
  type WorkloadPolicy,
} from "@ringwall/wire";
import {
  messageDigest,
  rememberMessageDigest,
  rememberSetDigest,
  type SetKind,
  setDigest,
} from "./brand.ts";
import { canonical, type PolicyInput } from "./canonical.ts";
import { ChangingSet } from "./changing-set.ts";
import { writeClusterService } from "./cluster-service.ts";
import { writeOrdering, writePorts } from "./marshal.ts";
import { writeResetConnections } from "./reset-connections.ts";
import { WireWriter } from "./wire-writer.ts";

/** Type byte that prefixes a content object when hashed, so that no two kinds share a digest. */
export const CONTENT_TYPES = { peers: 1, endpoints: 2, body: 3 } as const;

/** A content object: its hex digest and the bytes that the CONTENT stream stores. */
interface ContentObject {
  readonly digest: string;
  readonly bytes: Uint8Array<ArrayBuffer>;
}

/** Protobuf tags (field number and wire type) of content.proto. */
const SET = { text: 0x0a };
const BODY = { mode: 0x08, rule: 0x12, route: 0x1a, orderedRule: 0x22 };
const ORDERED = { match: 0x0a };
const RULE = { id: 0x0a, protocol: 0x10, port: 0x1a, peers: 0x22 };
const ROUTE = { outbound: 0x0a, route: 0x12, addressV4: 0x1a, addressV6: 0x22, split: 0x2a };
const SPLIT = { key: 0x0a, weight: 0x10, endpoints: 0x1a, port: 0x22 };

/** Two writers, because set digests are computed while the manifest is being written. */
const writer = new WireWriter();
const setWriter = new WireWriter();

/** Set size from which incremental encoding pays off. Most changes affect only a few entries. */
const LARGE_SET = 1000;
const largeSet = new ChangingSet(SET.text);

/**
 * Returns the digest of a policy's body (everything but its version): the hex SHA-256 of the type
 * byte and the encoded BodyManifest. Digests are cached on canonical policies and their sets, so
 * changing one peer rehashes only one set and the manifest. For a message, use `bodyDigestBytes`.
 */
export function bodyDigest(policy: PolicyInput | undefined): BodyDigest {
  const body = canonical(policy);
  const known = messageDigest(body);
  // The cast is safe: only body digests are cached on policies.
  if (known !== undefined) return known as BodyDigest;
  const digest = hashWritten(writer, CONTENT_TYPES.body, () => writeManifest(body));
  rememberMessageDigest(body, digest);
  // The cast is safe: this is the hash of a body.
  return digest as BodyDigest;
}

/** Returns `bodyDigest` as the 32 bytes that the `digest` fields of messages take. */
export function bodyDigestBytes(policy: PolicyInput | undefined): Uint8Array<ArrayBuffer> {
  return fromHex(bodyDigest(policy));
}

/** Encodes a policy's BodyManifest into a pooled buffer, for brief use. Empty without a policy. */
export function encodeManifest(policy: PolicyInput | undefined): Uint8Array {
  writer.reset();
  if (policy !== undefined) writeManifest(canonical(policy));
  return Buffer.from(writer.view());
}

/** Returns the encoded BodyManifest of a canonical policy, with its digest. */
export function bodyObject(body: WorkloadPolicy): ContentObject {
  const digest = bodyDigest(body);
  writer.reset();
  writeManifest(body);
  return { digest, bytes: writer.takeBytes() };
}

/** Returns the digest of a canonical set, encoded as a PeerSet or EndpointSet. */
export function digestOfSet(texts: readonly string[], kind: SetKind): string {
  const known = setDigest(texts);
  if (known !== undefined) return known;
  const digest =
    texts.length < LARGE_SET
      ? hashWritten(setWriter, CONTENT_TYPES[kind], () => setWriter.texts(SET.text, texts))
      : hash("sha256", largeSet.write(CONTENT_TYPES[kind], texts), "hex");
  rememberSetDigest(texts, digest);
  return digest;
}

/** Encodes a canonical set as a PeerSet or EndpointSet, which have the same wire format. */
export function bytesOfSet(texts: readonly string[]): Uint8Array<ArrayBuffer> {
  setWriter.reset();
  setWriter.texts(SET.text, texts);
  return setWriter.takeBytes();
}

/** Returns the hex digest of an encoded content object. `type` is one of `CONTENT_TYPES`. */
export function digestOfBytes(type: number, bytes: Uint8Array): string {
  const typed = new Uint8Array(1 + bytes.length);
  typed[0] = type;
  typed.set(bytes, 1);
  return hash("sha256", typed, "hex");
}

function hashWritten(to: WireWriter, type: number, write: () => void): string {
  to.reset();
  to.byte(type);
  write();
  const digest = hash("sha256", to.view(), "hex");
  to.reset();
  return digest;
}

function writeManifest(body: WorkloadPolicy): void {
  if (body.mode !== 0) writer.int32(BODY.mode, body.mode);
  for (const rule of body.inboundRules) writeRule(BODY.rule, rule);
  for (const route of body.outboundRoutes) writeRoute(route);
  for (const rule of body.orderedRules) {
    const begun = writer.begin(BODY.orderedRule);
    if (rule.match !== undefined) writeRule(ORDERED.match, rule.match);
    writeOrdering(writer, rule);
    writer.end(begun);
  }
}

function writeRule(tag: number, rule: ResolvedRule): void {
  const begun = writer.begin(tag);
  if (rule.ruleId !== "") writer.text(RULE.id, rule.ruleId);
  if (rule.protocol !== 0) writer.int32(RULE.protocol, rule.protocol);
  writePorts(writer, RULE.port, rule.ports);
  writer.hex(RULE.peers, digestOfSet(rule.peerCidrs, "peers"));
  writer.end(begun);
}

function writeRoute(route: OutboundRoute): void {
  const begun = writer.begin(BODY.route);
  if (route.outbound !== "") writer.text(ROUTE.outbound, route.outbound);
  if (route.route !== "") writer.text(ROUTE.route, route.route);
  if (route.virtualAddressV4 !== "") writer.text(ROUTE.addressV4, route.virtualAddressV4);
  if (route.virtualAddressV6 !== "") writer.text(ROUTE.addressV6, route.virtualAddressV6);
  for (const split of route.splits) {
    const inner = writer.begin(ROUTE.split);
    if (split.key !== "") writer.text(SPLIT.key, split.key);
    if (split.weight !== 0) writer.uint32(SPLIT.weight, split.weight);
    writer.hex(SPLIT.endpoints, digestOfSet(split.endpoints, "endpoints"));
    if (split.port !== undefined) writer.text(SPLIT.port, split.port);
    writer.end(inner);
  }
  writeClusterService(writer, route.clusterService);
  writeResetConnections(writer, route.resetConnections);
  writer.end(begun);
}
