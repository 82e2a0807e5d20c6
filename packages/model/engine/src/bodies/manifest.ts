import type { PortSpan } from "@ringwall/policy";
import {
  EXPIRED_PEERS_PREFIX,
  type WireWriter,
  writeClusterService,
  writeOrdering,
  writeResetConnections,
} from "@ringwall/rendered";
import { Protocol } from "@ringwall/wire";
import type { Decision, RouteContent } from "../routes/decision.ts";
import { type CompiledRule, renderedRuleId } from "../rules/ruleset.ts";
import type { FlushPhase } from "../store/string-sets.ts";
import { MODES } from "./modes.ts";
import type { PolicyClass } from "./policy-class.ts";
import type { BodySets } from "./sizes.ts";

/** Protobuf tags (field number and wire type) from content.proto. */
const BODY = { mode: 0x08, rule: 0x12, route: 0x1a, orderedRule: 0x22 };
const ORDERED = { match: 0x0a };
const RULE = { id: 0x0a, protocol: 0x10, port: 0x1a, peers: 0x22 };
const ROUTE = { outbound: 0x0a, route: 0x12, addressV4: 0x1a, addressV6: 0x22, split: 0x2a };
const SPLIT = { key: 0x0a, weight: 0x10, endpoints: 0x1a, port: 0x22 };
const PORT = { start: 0x08, end: 0x10 };

const PORT_ZERO: readonly PortSpan[] = [{ start: 0, end: 0 }];

/** What a body is made of. A policy class has this shape. */
export interface BodyParts {
  readonly list: Pick<PolicyClass["list"], "rules">;
  readonly mode: PolicyClass["mode"];
  readonly routes: Pick<PolicyClass["routes"], "rendered">;
  readonly site: PolicyClass["site"];
  readonly takesWideSets: boolean;
}

/** Writes the BodyManifest of a class as it is now or was before the present flush. */
export function writeManifest(
  { list, mode, routes }: BodyParts,
  moment: FlushPhase,
  sets: BodySets,
  writer: WireWriter,
): void {
  writer.uint32(BODY.mode, MODES[mode]);
  let hasOrdered = false;
  for (const rule of list.rules) {
    if (rule.ordering !== undefined) hasOrdered = true;
    else writeRule(rule, sets.peers.digest(rule.source, moment), writer);
  }
  writeExpiredPeers(list.rules, moment, sets, writer);
  writeRoutes(routes.rendered[moment], moment, sets, writer);
  if (!hasOrdered) return;
  for (const rule of list.rules) {
    if (rule.ordering !== undefined)
      writeRule(rule, sets.peers.digest(rule.source, moment), writer);
  }
}

/** Writes one marker for all protocols of each rule that has expired peers. Their ids sort last. */
function writeExpiredPeers(
  rules: readonly CompiledRule[],
  moment: FlushPhase,
  { expired }: BodySets,
  writer: WireWriter,
): void {
  let previous = "";
  for (const { authored, source } of rules) {
    if (!expired.hasAny(source, moment) || authored === previous) continue;
    previous = authored;
    const marker = {
      authored: EXPIRED_PEERS_PREFIX + authored,
      protocol: Protocol.TCP,
      ports: PORT_ZERO,
    };
    writeMatch(BODY.rule, marker, expired.sets.digest(source, moment), writer);
  }
}

/** Writes ranges of ports as a repeated message field. */
function writePorts(tag: number, ports: readonly PortSpan[], writer: WireWriter): void {
  for (const { start, end } of ports) {
    const begun = writer.begin(tag);
    if (start !== 0) writer.uint32(PORT.start, start);
    if (end !== 0) writer.uint32(PORT.end, end);
    writer.end(begun);
  }
}

/**
 * Writes one rule. Most rules are written only once, so the encoded bytes are cached only when a
 * rule is written a second time with the same peers.
 */
function writeRule(rule: CompiledRule, peers: string, writer: WireWriter): void {
  const isRepeated = rule.writtenWith === peers;
  if (isRepeated && rule.encoded !== undefined) {
    writer.fields(rule.encoded);
    return;
  }
  const start = writer.length;
  if (rule.ordering === undefined) {
    writeMatch(BODY.rule, rule, peers, writer);
  } else {
    const begun = writer.begin(BODY.orderedRule);
    writeMatch(ORDERED.match, rule, peers, writer);
    writeOrdering(writer, rule.ordering);
    writer.end(begun);
  }
  rule.writtenWith = peers;
  rule.encoded = isRepeated ? writer.copy(start) : undefined;
}

/** Writes a RuleManifest as a message field. */
function writeMatch(
  tag: number,
  rule: Pick<CompiledRule, "authored" | "protocol" | "ports">,
  peers: string,
  writer: WireWriter,
): void {
  const begun = writer.begin(tag);
  writer.text(RULE.id, renderedRuleId(rule));
  writer.uint32(RULE.protocol, rule.protocol);
  writePorts(RULE.port, rule.ports, writer);
  writer.hex(RULE.peers, peers);
  writer.end(begun);
}

/** A policy has one route for each outbound, so a followed route joins the implicit one that serves the name. */
function writeRoutes(
  decisions: readonly Decision[],
  moment: FlushPhase,
  sets: BodySets,
  writer: WireWriter,
): void {
  let previous: Decision | undefined;
  for (const decision of decisions) {
    if (previous?.outbound === decision.outbound) {
      const [named, followed] = [previous.content[moment], decision.content[moment]];
      // The keys stay in order: `service=` comes before `tcp/` and `udp/`.
      const splits = [...named.splits, ...followed.splits];
      encodeRoute(decision, { ...named, splits, cluster: followed.cluster }, moment, sets, writer);
      previous = undefined;
    } else {
      if (previous !== undefined) writeRoute(previous, moment, sets, writer);
      previous = decision;
    }
  }
  if (previous !== undefined) writeRoute(previous, moment, sets, writer);
}

function writeRoute(
  decision: Decision,
  moment: FlushPhase,
  sets: BodySets,
  writer: WireWriter,
): void {
  if (moment === "before") {
    encodeRoute(decision, decision.content.before, moment, sets, writer);
  } else if (decision.encoded === undefined) {
    const start = writer.length;
    encodeRoute(decision, decision.content.now, moment, sets, writer);
    decision.encoded = writer.copy(start);
  } else {
    writer.fields(decision.encoded);
  }
}

function encodeRoute(
  { outbound, provenance, options }: Decision,
  { v4, v6, splits, cluster }: RouteContent,
  moment: FlushPhase,
  sets: BodySets,
  writer: WireWriter,
): void {
  const begun = writer.begin(BODY.route);
  writeText(ROUTE.outbound, outbound, writer);
  writeText(ROUTE.route, provenance, writer);
  writeText(ROUTE.addressV4, v4, writer);
  writeText(ROUTE.addressV6, v6, writer);
  for (const { key, weight, set, port = "" } of splits) {
    const inner = writer.begin(ROUTE.split);
    writeText(SPLIT.key, key, writer);
    writer.uint32(SPLIT.weight, weight);
    writer.hex(SPLIT.endpoints, sets.endpoints.digest(set, moment));
    writeText(SPLIT.port, port, writer);
    writer.end(inner);
  }
  writeClusterService(writer, cluster);
  writeResetConnections(writer, options.resetConnections);
  writer.end(begun);
}

/** Writes a string field, or nothing if the string is empty. */
function writeText(tag: number, text: string, writer: WireWriter): void {
  if (text !== "") writer.text(tag, text);
}
