import { isIpv6 } from "@ringwall/addresses";
import type { Configuration, EffectiveWorkload, WorkloadSpec } from "@ringwall/policy";
import { effectiveWorkloads, siteOf, withPeerAddresses } from "@ringwall/policy";
import {
  ICMP_TYPE_NAMES,
  type IcmpTypes,
  icmpTypesOfPorts,
  Protocol,
  parseIcmpType,
} from "@ringwall/wire";
import { hasOutboundRules, UNKNOWN_ADDRESS } from "../connections/compared-fleet.ts";
import { ANY_PATTERN } from "../connections/conditions.ts";
import { exemptionListOf, type FleetExemptions } from "../connections/exemption-rules.ts";
import { typicalParts } from "../connections/name-addresses.ts";
import { conclude } from "./conclude.ts";
import { ConnectionEnd } from "./connection-end.ts";
import {
  type KnownConditions,
  type Path,
  pathsOf,
  spansOf,
  type TrafficQuery,
} from "./connection-paths.ts";
import type { ConnectionExplanation, Detail } from "./explanation.ts";
import { RemoteAddresses } from "./remote-addresses.ts";
import {
  ExplainError,
  PARTS_MAX,
  type ResolvedEnd,
  resolveDestination,
  resolveSource,
  splitAllAddresses,
  splitPrefix,
} from "./resolve-ends.ts";

export { ExplainError } from "./resolve-ends.ts";

/** Optional parts of a question. */
export interface ExplainOptions extends KnownConditions, Detail {
  /** For ICMP. Without it, the connection is allowed if any type is. */
  readonly icmpTypes?: IcmpTypes | undefined;
  /** Ends that let this traffic through whatever their rules say, as if they were not enforced. */
  readonly unfiltered?: readonly ("source" | "destination")[];
  /** What the hosts pass without a rule. It then counts as allowed. */
  readonly exemptions?: FleetExemptions | undefined;
  /** Replace the addresses by which the other end sees a workload. Its own rules stay. */
  readonly source?: Partial<Omit<ResolvedEnd, "holders">> | undefined;
  readonly destination?: Partial<Omit<ResolvedEnd, "holders">> | undefined;
}

interface Question extends KnownConditions, Detail, Pick<ExplainOptions, "exemptions"> {
  readonly configuration: Configuration;
  readonly everyone: readonly EffectiveWorkload[];
  readonly source: ResolvedEnd;
  readonly destination: ResolvedEnd;
  readonly traffic: TrafficQuery;
  readonly unfiltered: readonly ("source" | "destination")[];
}

const OPENNESS: Readonly<Record<ConnectionExplanation["by"], number>> = {
  none: 0,
  mode: 1,
  rule: 2,
};

/**
 * Explains whether a workload or an address may connect to a workload, an address or a prefix. Asks
 * the source's outbound rules and the destination's inbound rules, and returns the rules that
 * decide, or the closest rule and why it does not match. For a prefix, only the source is asked. If
 * several workloads share an address, the most permissive one is explained. A domain name as the
 * destination is taken to have a public address that no rule singles out.
 *
 * Throws ExplainError with code `workload-unknown` if `to` is invalid or neither end is a workload,
 * or `address` if `from` is invalid or the two ends have no IP version in common.
 */
export function explainConnection(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
  from: string,
  to: string,
  port: number,
  protocol: Protocol,
  { icmpTypes, unfiltered = [], ...seen }: ExplainOptions = {},
): ConnectionExplanation {
  const everyone = effectiveWorkloads(configuration, withPeerAddresses(configuration, workloads));
  const destination = { ...resolveDestination(everyone, to), ...seen.destination };
  const source = sourceFor({ ...resolveSource(everyone, from), ...seen.source }, destination);
  const traffic = { protocol, port, icmpTypes };
  const question = { ...seen, configuration, everyone, source, destination, traffic, unfiltered };
  const senders = hasOutboundRules(configuration) ? source.holders : source.holders.slice(0, 1);
  const orNobody = (holders: readonly EffectiveWorkload[]) =>
    holders.length === 0 ? [undefined] : holders;
  let best: ConnectionExplanation | undefined;
  for (const sender of orNobody(senders)) {
    for (const receiver of orNobody(destination.holders)) {
      const found = explainPair(question, sender, receiver);
      if (found?.by === "rule") return found;
      if (found && (best === undefined || OPENNESS[found.by] > OPENNESS[best.by])) best = found;
    }
  }
  if (best !== undefined) return best;
  const message = `neither "${from}" nor "${to}" is a workload, so no rule applies`;
  throw new ExplainError("workload-unknown", message);
}

/** Keeps the source's addresses that can reach a destination that is given as an address. */
function sourceFor(source: ResolvedEnd, destination: ResolvedEnd): ResolvedEnd {
  if (destination.kind === "workload" || destination.kind === "name") return source;
  const addresses = source.addresses.filter((each) => isIpv6(each) === isIpv6(destination.name));
  // A workload may have addresses that it has not registered, and its outbound rules still apply.
  if (addresses.length > 0 || source.kind === "workload") return { ...source, addresses };
  const message = `${source.name} and ${destination.name} have different IP versions`;
  throw new ExplainError("address", message);
}

/** Returns undefined if neither end is a workload. */
function explainPair(
  question: Question,
  sender: EffectiveWorkload | undefined,
  receiver: EffectiveWorkload | undefined,
): ConnectionExplanation | undefined {
  const { configuration, everyone, source, destination, traffic, dialledPort } = question;
  const mode = (receiver ?? sender)?.mode;
  if (mode === undefined) return undefined;
  const services = new Map(configuration.services.map(({ name, entries }) => [name, entries]));
  const groups = new Map(configuration.addressGroups.map(({ name, cidrs }) => [name, cidrs]));
  const domain = destination.kind === "name" ? destination.name : undefined;
  const names = question.names ?? (domain === undefined ? [] : [domain]);
  const known =
    destination.addresses.length > 0 ? destination.addresses : assumedAddresses(question, sender);
  const exemptionsOf = ({ workload }: EffectiveWorkload) => question.exemptions?.get(workload.id);
  const exempt =
    sender && exemptionsOf(sender)?.outbound.absolute.flatMap(({ peer }) => peer ?? []);
  const destinations =
    destination.kind === "prefix" && sender !== undefined
      ? splitPrefix(configuration, everyone, sender, destination.name, PARTS_MAX, exempt)
      : known;
  const sources = source.addresses;
  const versions = [
    ...new Set((sources.length > 0 ? sources : known).map((each) => (isIpv6(each) ? 6 : 4))),
  ];
  const spans = versions.flatMap((ipVersion) => spansOf(traffic, ipVersion));
  const endOf = (
    list: "rules" | "outbound",
    local: EffectiveWorkload,
    addresses: readonly string[],
    arrival?: string,
  ) =>
    new ConnectionEnd(configuration, list, {
      local,
      exemptions: exemptionsOf(local),
      remote: new RemoteAddresses(addresses, everyone, groups, names, {
        site: siteOf(local.workload),
        isInbound: list === "rules",
      }),
      interface: local.workload.host === undefined ? arrival : undefined,
      remoteName: list === "rules" ? source.name : destination.name,
      isVerdictOnly: question.isVerdictOnly,
      services,
      protocol: traffic.protocol,
      spans,
      ...(list === "outbound" &&
        dialledPort !== undefined && {
          dialledPort,
          spans: [{ start: dialledPort, end: dialledPort }],
        }),
    });
  const inboundOn = (arrival?: string) => receiver && endOf("rules", receiver, sources, arrival);
  const inbound = inboundOn(question.interface ?? ANY_PATTERN);
  const sending =
    sender && hasOutboundRules(configuration) ? endOf("outbound", sender, destinations) : undefined;
  const outbound = sending?.rules.every(exemptionListOf) ? undefined : sending;
  const pathsInto = (end: ConnectionEnd | undefined) =>
    pathsOf(traffic, versions, { sources, destinations, inbound: end, outbound });
  const paths = pathsInto(inbound);
  if (paths.length === 0) {
    throw new ExplainError("address", `the ICMP type does not exist in IPv${versions.join()}`);
  }
  const explained = conclude({ paths, inbound, outbound, source, unfiltered: question.unfiltered });
  const isEveryType = traffic.protocol === Protocol.ICMP && traffic.icmpTypes === undefined;
  const onlyTypes = isEveryType && explained.by === "rule" ? allowedTypes(paths) : undefined;
  const isAllowedOn = (arrival?: string) =>
    pathsInto(inboundOn(arrival)).some(({ isAllowed }) => isAllowed);
  const isLimited =
    explained.by === "rule" && explained.rules.some((rule) => rule.interfaces) && !isAllowedOn();
  return {
    mode,
    ...(destination.kind !== "workload" && { destination: receiver?.workload.id ?? null }),
    ...(domain !== undefined && { domain }),
    ...(isLimited && inbound && { interfaces: inbound.patterns.filter(isAllowedOn) }),
    addresses: sources,
    ...explained,
    ...(onlyTypes !== undefined && { onlyTypes, reason: `${explained.reason}; ${onlyTypes}` }),
  };
}

/** Returns stand-ins for the addresses of a name, or of a workload that has none. */
function assumedAddresses(
  { configuration, destination }: Question,
  sender: EffectiveWorkload | undefined,
): string[] {
  if (destination.kind !== "name" || sender === undefined) return [UNKNOWN_ADDRESS];
  return typicalParts(splitAllAddresses(configuration, sender));
}

/** Describes the ICMP types that the rules allow. Undefined if the type makes no difference. */
function allowedTypes(paths: readonly Path[]): string | undefined {
  const open = paths.filter(({ isAllowed }) => isAllowed);
  // An IP version in which nothing is allowed is reported as uncovered addresses instead.
  const closed = paths.filter(
    (path) => !path.isAllowed && open.some(({ ipVersion }) => ipVersion === path.ipVersion),
  );
  if (closed.length === 0) return undefined;
  const size = (some: readonly Path[]) =>
    some.reduce((sum, { span }) => sum + span.end - span.start + 1, 0);
  const text = (some: readonly Path[]) => [...new Set(some.flatMap(typeNames))].join(", ");
  return size(open) <= size(closed)
    ? `only ICMP type ${text(open)}`
    : `except ICMP type ${text(closed)}`;
}

/** Names a path's ICMP types as they are called in its IP version. */
function typeNames({ span, ipVersion }: Path): string[] {
  const key = ipVersion === 4 ? "icmpTypes" : "icmpv6Types";
  return icmpTypesOfPorts([span])[key].map(
    (type) =>
      ICMP_TYPE_NAMES.find((name) => parseIcmpType(name)?.[key].includes(type)) ??
      `v${ipVersion}-${type}`,
  );
}
