import { type AddressRange, rangeOf } from "@ringwall/addresses";
import { FlowVerdict, Protocol, type ResolvedRule, type WorkloadPolicy } from "@ringwall/wire";
import type { AlwaysAccept } from "../nftables/baseline.ts";
import { L4 } from "../nftables/l4-protocol.ts";
import { memoize } from "../nftables/memoize.ts";
import { peerCover } from "../nftables/peer-cover.ts";
import { mergePortRanges } from "../nftables/port-cover.ts";
import type { SetElements } from "../nftables/set-elements.ts";
import type { FlowKey } from "./parse-flow-table.ts";
import { addressToInteger, findOverlap, parseRange } from "./ranges.ts";
import { AGGREGATE_PREFIX_LENGTH } from "./source-aggregation.ts";

/** A policy's verdict on a flow, regardless of the enforcement mode. */
export interface FlowEvaluation {
  readonly verdict: FlowVerdict;
  /** Id of the rule that allows the flow. Empty if none does. */
  readonly ruleId: string;
}

/** The flow sources that a peer list covers fully, and those that it covers partly. */
interface SourceCoverage {
  readonly whole: ReadonlySet<string>;
  readonly part: ReadonlySet<string>;
}

interface Source extends AddressRange {
  readonly text: string;
  readonly isV6: boolean;
}

const PROTOCOL_NUMBERS: Readonly<Partial<Record<Protocol, readonly number[]>>> = {
  [Protocol.TCP]: [L4.tcp],
  [Protocol.UDP]: [L4.udp],
  [Protocol.ICMP]: [L4.icmp, L4["ipv6-icmp"]],
};

/**
 * Evaluates flows against a policy's rules and the always-accept ports. Returns one verdict per
 * flow, in order. Each peer list is scanned once for all flows, because peers may far outnumber
 * flows.
 */
export function evaluateFlows(
  { inboundRules }: Pick<WorkloadPolicy, "inboundRules">,
  alwaysAccept: readonly AlwaysAccept[],
  flows: readonly FlowKey[],
): readonly FlowEvaluation[] {
  const sources = sourcesOf(flows);
  const held = new Map<readonly string[], SourceCoverage>();
  const alwaysOpen = new Set(alwaysAccept.map(({ protocol, port }) => `${L4[protocol]} ${port}`));
  const rulesFor = new Map<string, readonly ResolvedRule[]>();
  return flows.map((flow): FlowEvaluation => {
    const target = `${flow.protocol} ${flow.port}`;
    if (alwaysOpen.has(target)) return { verdict: FlowVerdict.ALWAYS_ACCEPTED, ruleId: "" };
    const rules =
      rulesFor.get(target) ?? inboundRules.filter((rule) => matchesDestination(rule, flow));
    rulesFor.set(target, rules);
    let isPart = false;
    for (const { peerCidrs, ruleId } of rules) {
      const { whole, part } = held.get(peerCidrs) ?? coverSources(peerCidrs, ruleId, sources);
      held.set(peerCidrs, { whole, part });
      const source = sourceCidr(flow);
      if (whole.has(source)) return { verdict: FlowVerdict.ALLOWED, ruleId };
      isPart ||= part.has(source);
    }
    const verdict = isPart ? FlowVerdict.UNSPECIFIED : FlowVerdict.NOT_ALLOWED;
    return { verdict, ruleId: "" };
  });
}

function matchesDestination(rule: ResolvedRule, { protocol, port }: FlowKey): boolean {
  if (PROTOCOL_NUMBERS[rule.protocol]?.includes(protocol) !== true) return false;
  if (rule.protocol === Protocol.ICMP) return true;
  const ports = mergePortRanges(rule.ports, rule.ruleId);
  return ports.length === 0 || ports.some(({ start, end }) => start <= port && port <= end);
}

function coverSources(
  peers: readonly string[],
  ruleId: string,
  sources: readonly Source[],
): SourceCoverage {
  const cover = peerCover(peers, ruleId);
  const whole = new Set<string>();
  const part = new Set<string>();
  const hosts = new Set(sources.map(({ text }) => text));
  const shortened = new Map<string, string>();
  for (const source of sources) {
    const { text, first, last, isV6 } = source;
    if (first !== last) shortened.set(`${isV6} ${first}`, text);
    const found = findOverlap(netsOf(isV6 ? cover.nets6 : cover.nets4), source);
    if (found === undefined) continue;
    if (found.first <= first && last <= found.last) whole.add(text);
    else part.add(text);
  }
  for (const host of cover.hosts4) if (hosts.has(`${host}/32`)) whole.add(`${host}/32`);
  for (const host of cover.hosts6) if (hosts.has(`${host}/128`)) whole.add(`${host}/128`);
  if (shortened.size > 0) {
    for (const host of [...cover.hosts4, ...cover.hosts6]) {
      const isV6 = host.includes(":");
      const prefix = rangeOf(
        addressToInteger(host),
        AGGREGATE_PREFIX_LENGTH[isV6 ? 6 : 4],
        isV6 ? 128 : 32,
      );
      const text = shortened.get(`${isV6} ${prefix.first}`);
      if (text !== undefined) part.add(text);
    }
  }
  return { whole, part };
}

/** Returns the address ranges of a prefix list. Memoized, because covers are immutable. */
const netsOf = memoize((nets: SetElements): readonly AddressRange[] => [...nets].map(parseRange));

function sourcesOf(flows: readonly FlowKey[]): readonly Source[] {
  const texts = new Set(flows.map(sourceCidr));
  return [...texts].map((text) => ({ text, isV6: text.includes(":"), ...parseRange(text) }));
}

function sourceCidr({ source, length }: FlowKey): string {
  return `${source}/${length}`;
}
