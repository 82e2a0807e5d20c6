/** What the lists of a host's agent do to a connection: its absolute entries and its fallback. */
import { matches } from "@ringwall/labels";
import {
  ALL_PORTS,
  containsCidr,
  effectiveWorkloads,
  formatTargets,
  type PolicyRule,
  type PortRange,
  rulesetCompiler,
} from "@ringwall/policy";
import { openFallback } from "@ringwall/rendered/decide";
import { icmpPorts, Protocol, protocolHasPorts } from "@ringwall/wire";
import { withHosts } from "../connections/selector-filters.ts";
import type { TrafficQuery } from "../explain/connection-paths.ts";
import {
  type ConnectionExplanation,
  originLabel,
  ruleLabel,
  type UsedExemption,
} from "../explain/explanation.ts";
import { shortList } from "../explain/phrases.ts";
import { exemptionText } from "../explain/reasons.ts";
import { type ExemptRange, exemptRanges } from "./fleet-model.ts";
import { type End, type Question, routesAt } from "./question.ts";
import type { Exemption } from "./verdict.ts";

/** True if one of the ranges has some traffic in common with `range`. */
export function overlaps(ranges: readonly PortRange[], range: PortRange): boolean {
  const isAnyOf = (any: PortRange, { protocol }: PortRange) =>
    any.protocol === Protocol.ANY && any.except?.includes(protocol) !== true;
  return ranges.some(
    (each) =>
      isAnyOf(each, range) ||
      isAnyOf(range, each) ||
      (each.protocol === range.protocol && each.start <= range.end && range.start <= each.end),
  );
}

/** Returns the ranges that cover some of the traffic in question, for any peer. */
function onPort(
  ranges: readonly ExemptRange[],
  { protocol, port, icmpTypes }: TrafficQuery,
): ExemptRange[] {
  const types = icmpTypes === undefined ? [ALL_PORTS] : icmpPorts(icmpTypes);
  const spans = protocol === Protocol.ICMP ? types : [{ start: port, end: port }];
  const asked = spans.map((span) => ({ protocol, ...span }));
  return ranges.filter((range) => overlaps(asked, range));
}

/** Returns the ranges of the host at `end` that cover some of a connection, including its other end. */
export function coveringRanges(
  ranges: readonly ExemptRange[] | undefined,
  question: Question,
  end: End,
): ExemptRange[] {
  const port = (end === "source" && question.dialledPort) || question.port;
  return onPort(ranges ?? [], { ...question, port }).filter(
    ({ peer }) =>
      peer === undefined ||
      routesAt(question, end === "source" ? "destination" : "source").some(
        (route) => containsCidr(peer, route) || containsCidr(route, peer),
      ),
  );
}

/** Returns the ranges of one of a host's lists that cover some of a connection. */
export function listedRanges(
  question: Question,
  end: End,
  id: string,
  list: "absolute" | "fallback",
): ExemptRange[] {
  const lists = question.fleet.exemptions.get(id)?.[end === "source" ? "outbound" : "inbound"];
  return coveringRanges(exemptRanges(lists?.[list] ?? []), question, end);
}

/** Says why an entry lets a connection through. */
export function describeExemption(question: Question, used: UsedExemption): Exemption {
  const { by, end, workload, peer } = used;
  if (by === "fallback") {
    const until =
      end === "source" ? "an admin rule denies it" : "an allow rule lists it or a rule denies it";
    const why = `it passes only through the fallback: ${workload} leaves the port open until ${until}`;
    return { by, why };
  }
  const open = protocolHasPorts(question.protocol)
    ? "the port"
    : formatTargets(listedRanges(question, end, workload, "absolute"));
  const how =
    end === "source"
      ? `is always let out${peer === undefined ? "" : ` to ${peer}`}`
      : `is open to ${peer ?? "everyone"}`;
  return { by, why: `${open} ${how}: ${exemptionText(used)}` };
}

/**
 * Names the rule because of which a fallback port of the host `id` does not let a connection through.
 * `actual` is the explanation that includes the exemptions.
 */
export function closedFallbackNote(
  question: Question,
  end: End,
  id: string,
  actual: ConnectionExplanation,
): string | undefined {
  if (listedRanges(question, end, id, "fallback").length === 0) return undefined;
  const port = exemptionText({ by: "fallback", end, workload: id });
  const { rule } = (end === "source" ? actual.outbound?.deniedBy : actual.inboundDeniedBy) ?? {};
  if (rule !== undefined) return `${port}, but the deny rule ${ruleLabel(rule)} beats the fallback`;
  const listing = end === "source" ? [] : listingRules(question, id);
  if (listing.length === 0) return undefined;
  const lists = listing.length === 1 ? "lists" : "list";
  return `${port}, but ${shortList(listing)} ${lists} it, so only rules open it`;
}

/** Names the rules of a host that end the fallback for the port in question. */
function listingRules({ configuration, fleet, protocol, port }: Question, id: string): string[] {
  const workloads = withHosts(fleet.find(id), (each) => fleet.find(each));
  const host = effectiveWorkloads(configuration, workloads).find((each) => each.workload.id === id);
  const asked = [{ protocol, ports: [{ start: port, end: port }] }];
  const isListing = (rule: PolicyRule) => openFallback([rule], asked).length === 0;
  return configuration.rulesets
    .filter(({ scope }) => matches(scope, host?.labels ?? {}))
    .flatMap(rulesetCompiler(configuration).compile)
    .flatMap((rule) => (rule.origin && isListing(rule) ? originLabel(rule.origin) : []));
}
