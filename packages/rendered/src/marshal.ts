import { fromBinary } from "@bufbuild/protobuf";
import {
  type IcmpTypes,
  type OutboundRoute,
  type PortRange,
  type ResolvedRule,
  type RouteSplit,
  varint,
  type WorkloadPolicy,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import type { Canonical } from "./brand.ts";
import { canonical, type PolicyInput } from "./canonical.ts";
import { writeClusterService } from "./cluster-service.ts";
import type { DecisionRule } from "./decide/decide.ts";
import { RenderedError } from "./errors.ts";
import { matchOf } from "./ordered-rule.ts";
import { writeResetConnections } from "./reset-connections.ts";
import { WireWriter } from "./wire-writer.ts";

/** Protobuf tags of policy.proto: field number and wire type (0 varint, 2 length-delimited). */
const POLICY = { version: 0x08, mode: 0x10, rule: 0x1a, route: 0x22, orderedRule: 0x2a };
const ORDERED = { match: 0x0a, direction: 0x10, action: 0x18, tier: 0x20, order: 0x28 };
const ICMP_TYPES = { v4: 0x32, v6: 0x3a };
const NAMES = { interface: 0x42, domain: 0x4a };
const EXPIRES = 0x50;
const RULE = { id: 0x0a, peer: 0x12, protocol: 0x18, port: 0x22 };
const PORT = { start: 0x08, end: 0x10 };
const ROUTE = { outbound: 0x0a, route: 0x12, split: 0x1a, addressV4: 0x22, addressV6: 0x2a };
const SPLIT = { key: 0x0a, weight: 0x10, endpoint: 0x1a, port: 0x22 };

const writer = new WireWriter();

/**
 * Returns the deterministic protobuf encoding of a policy's canonical form: fields in number order,
 * unset fields omitted. Equal policies with the same version always encode to the same bytes.
 *
 * @throws RenderedError `malformed-policy` if a number is out of range for its wire type
 */
export function marshal(policy: PolicyInput | undefined): Uint8Array<ArrayBuffer> {
  const { version, mode, inboundRules, outboundRoutes, orderedRules } = canonical(policy);
  writer.reset();
  if (version !== 0n) writer.uint64(POLICY.version, version);
  if (mode !== 0) writer.int32(POLICY.mode, mode);
  for (const rule of inboundRules) writeRule(POLICY.rule, rule);
  for (const route of outboundRoutes) writeRoute(route);
  for (const rule of orderedRules) {
    const begun = writer.begin(POLICY.orderedRule);
    writeRule(ORDERED.match, matchOf(rule));
    writeOrdering(writer, rule);
    writer.end(begun);
  }
  return writer.takeBytes();
}

/**
 * Decodes a policy into its canonical form. Unknown fields are dropped.
 *
 * @throws RenderedError `malformed-bytes`, also for an ordered rule that `canonical` refuses
 */
export function unmarshal(bytes: Uint8Array): Canonical<WorkloadPolicy> {
  try {
    return canonical(fromBinary(WorkloadPolicySchema, bytes, { readUnknownFields: false }));
  } catch (cause) {
    throw new RenderedError(
      "malformed-bytes",
      `${bytes.length} bytes are not a WorkloadPolicy: ${String(cause)}`,
      { cause },
    );
  }
}

/** Writes port ranges as a repeated message field. */
export function writePorts(to: WireWriter, tag: number, ports: readonly PortRange[]): void {
  for (const { start, end } of ports) {
    const begun = to.begin(tag);
    if (start !== 0) to.uint32(PORT.start, start);
    if (end !== 0) to.uint32(PORT.end, end);
    to.end(begun);
  }
}

/** The fields after `match`, which OrderedRule and OrderedRuleManifest have in common. */
export type Ordering = Omit<DecisionRule, "id" | "protocol" | "ports"> & IcmpTypes;

/** Writes an ordered rule's fields after `match`. Its lists must be in canonical order. */
export function writeOrdering(to: WireWriter, rule: Ordering): void {
  to.int32(ORDERED.direction, rule.direction);
  to.int32(ORDERED.action, rule.action);
  to.int32(ORDERED.tier, rule.tier);
  if (rule.order !== 0) to.uint32(ORDERED.order, rule.order);
  writeIcmpTypes(to, ICMP_TYPES.v4, rule.icmpTypes);
  writeIcmpTypes(to, ICMP_TYPES.v6, rule.icmpv6Types);
  to.texts(NAMES.interface, rule.interfaces ?? []);
  to.texts(NAMES.domain, rule.domains ?? []);
  if (rule.expiresUnixS) to.uint32(EXPIRES, rule.expiresUnixS);
}

function writeIcmpTypes(to: WireWriter, tag: number, numbers: readonly number[]): void {
  if (numbers.length === 0) return;
  // An ICMP type takes at most two bytes.
  const bytes = new Uint8Array(2 * numbers.length);
  const length = numbers.reduce((at, number) => varint(bytes, at, number), 0);
  const begun = to.begin(tag);
  to.fields(bytes.subarray(0, length));
  to.end(begun);
}

function writeRule(tag: number, rule: ResolvedRule): void {
  const begun = writer.begin(tag);
  if (rule.ruleId !== "") writer.text(RULE.id, rule.ruleId);
  writer.texts(RULE.peer, rule.peerCidrs);
  if (rule.protocol !== 0) writer.int32(RULE.protocol, rule.protocol);
  writePorts(writer, RULE.port, rule.ports);
  writer.end(begun);
}

function writeRoute(route: OutboundRoute): void {
  const begun = writer.begin(POLICY.route);
  if (route.outbound !== "") writer.text(ROUTE.outbound, route.outbound);
  if (route.route !== "") writer.text(ROUTE.route, route.route);
  for (const split of route.splits) writeSplit(split);
  if (route.virtualAddressV4 !== "") writer.text(ROUTE.addressV4, route.virtualAddressV4);
  if (route.virtualAddressV6 !== "") writer.text(ROUTE.addressV6, route.virtualAddressV6);
  writeClusterService(writer, route.clusterService);
  writeResetConnections(writer, route.resetConnections);
  writer.end(begun);
}

function writeSplit(split: RouteSplit): void {
  const begun = writer.begin(ROUTE.split);
  if (split.key !== "") writer.text(SPLIT.key, split.key);
  if (split.weight !== 0) writer.uint32(SPLIT.weight, split.weight);
  writer.texts(SPLIT.endpoint, split.endpoints);
  if (split.port !== undefined) writer.text(SPLIT.port, split.port);
  writer.end(begun);
}
