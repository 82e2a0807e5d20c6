import {
  type Callers,
  type ConnectionChange,
  type ConnectionChanges,
  type ConnectionSet,
  type DeadlineChange,
  deadlinePhrase,
  guestCaveatLines,
  type OutboundChange,
  type PrefixPart,
  percentText,
  type RouteEffect,
  type RouteMove,
  type RouteShare,
  type SetName,
  type SetNames,
  TIMELINE_DEADLINES_MAX,
  throughText,
} from "@ringwall/analysis";
import { andMore } from "@ringwall/basics";
import { formatSelector } from "@ringwall/labels";
import { formatIcmpTargets, type PortRange, uncoveredTraffic } from "@ringwall/policy";
import { tagsText } from "@ringwall/routes";
import { Protocol, protocolHasPorts, protocolName } from "@ringwall/wire";
import type { ConnectionEffect, FleetNames } from "../change/connection-effect.ts";
import {
  type AlwaysAcceptPort,
  exemptText,
  OWN_HOST_TEXT,
  toEveryone,
} from "../matrix/always-accept.ts";

const NAMES_SHOWN = 3;
const NO_CHANGES = { opens: [], closes: [] };
const OUTSIDE = "outside the fleet";
const IN_POOL = "in a container network";
const ALWAYS_SEND_TITLE = "outbound traffic that stays allowed (always-send)";

/** A heading and its lines, or a sentence without lines. */
export interface EffectSection {
  readonly kind: "opens" | "closes" | "warning" | "plain";
  readonly title: string;
  readonly lines: readonly string[];
  /** Number of lines that the limit left out. */
  readonly more: number;
}

/**
 * Describes the connections that a change opens and closes, most severe first, with at most `limit`
 * lines in each section. `closedText` may annotate the lines of closed connections.
 */
export function effectSections(
  effect: ConnectionEffect,
  limit: number,
  closedText = (change: ConnectionChange): string => changeText(change, effect.names),
): EffectSection[] {
  const { opens, closes, outbound = NO_CHANGES, moves, routeWarnings, names } = effect;
  const { alwaysAccept = [], alwaysSend = [], guests, guestCaveats, onceEnforced } = effect;
  const section = <Item>(
    kind: EffectSection["kind"],
    title: string,
    items: readonly Item[],
    write: (item: Item) => string,
  ): EffectSection => {
    const lines = items.slice(0, limit).map((item) => write(item));
    return { kind, title, lines, more: items.length - lines.length };
  };
  const sentence = (kind: EffectSection["kind"], title: string): EffectSection =>
    section(kind, title, [], String);
  const hasLines = ({ lines }: EffectSection): boolean => lines.length > 0;
  const outside = (["opens", "closes"] as const).flatMap((verb) =>
    outboundParts(verb, outbound[verb], names).map(({ title, lines }) =>
      section(verb, title, lines, String),
    ),
  );
  const later = changeParts(onceEnforced, names).map(({ title, lines }) =>
    section("warning", `once all workloads are enforced, ${title}`, lines, String),
  );
  const timed = deadlineParts(effect).map(({ title, lines }) =>
    section("warning", title, lines, String),
  );
  const apart = guestCaveats?.newlyDenied ? ", except those of the guests below" : "";
  const limits = `${outside.length === 0 ? "" : " to a workload"}${later.length + timed.length === 0 ? "" : " yet"}`;
  return [
    ...(opens.length + closes.length === 0
      ? [sentence("plain", `opens and closes no connection${limits}${apart}`)]
      : [
          section("opens", `opens ${opens.length}`, opens, (change) => changeText(change, names)),
          section("closes", `closes ${closes.length}`, closes, closedText),
        ]),
    ...outside,
    ...later,
    ...timed,
    ...guestCaveatLines(guestCaveats).map((line) => sentence("warning", line)),
    ...(guests === undefined ? [] : [sentence("warning", OWN_HOST_TEXT)]),
    ...[
      section(
        "warning",
        `ports that stay open${toEveryone(alwaysAccept)} (always-accept)`,
        alwaysAccept,
        (port) => openText(port, names),
      ),
      section("warning", ALWAYS_SEND_TITLE, alwaysSend, (port) => openText(port, names, "to")),
      section("plain", `moves ${moves.length}`, moves, (move) => moveText(move, names)),
      section("warning", "route warnings", routeWarnings, (each) => warningText(each, names)),
    ].filter(hasLines),
  ];
}

/** Lists the deadlines that a change sets, moves or removes, and what it opens and closes only later. */
export function deadlineParts({
  deadlines = [],
  later = [],
  isLaterUnknown,
  names,
}: ConnectionEffect): Pick<EffectSection, "title" | "lines">[] {
  const when = (from?: string) => (from ? `from ${from}` : "once other temporary rules have ended");
  const unknown = `what opens and closes later is not listed for over ${TIMELINE_DEADLINES_MAX} deadlines`;
  return [
    ...later.flatMap((changes) =>
      changeParts(changes, names).map(({ title, lines }) => ({
        title: `${when(changes.from)}, ${title}`,
        lines,
      })),
    ),
    ...(deadlines.length === 0
      ? []
      : [
          {
            title: "deadlines",
            lines: deadlines.map(deadlineLine),
          },
        ]),
    ...(isLaterUnknown ? [{ title: unknown, lines: [] }] : []),
  ];
}

function deadlineLine({ rule, was, ...deadline }: DeadlineChange): string {
  const former = was === undefined ? "new" : `was: ${deadlinePhrase(was) || "permanent"}`;
  return `${rule}: ${deadlinePhrase(deadline) || "permanent"} (${former})`;
}

/** Lists what opens and what closes, in both directions. Omits empty lists. */
export function changeParts(
  changes: ConnectionChanges | undefined,
  names: FleetNames,
): Pick<EffectSection, "title" | "lines">[] {
  if (changes === undefined) return [];
  const { outbound = NO_CHANGES } = changes;
  return (["opens", "closes"] as const)
    .flatMap((verb) => [
      {
        title: `${verb} ${changes[verb].length}`,
        lines: changes[verb].map((change) => changeText(change, names)),
      },
      ...outboundParts(verb, outbound[verb], names),
    ])
    .filter(({ lines }) => lines.length > 0);
}

/** Lists the changes of the connections to addresses that no workload has. Omits empty lists. */
export function outboundParts(
  verb: string,
  changes: readonly OutboundChange[],
  names: FleetNames,
): Pick<EffectSection, "title" | "lines">[] {
  const placeOf = ({ callers, destinations, domains }: OutboundChange): string => {
    const isPooled = destinations.every((part) => isInPool(part, callers, names));
    return isPooled && domains === undefined ? IN_POOL : OUTSIDE;
  };
  return Array.from(Map.groupBy(changes, placeOf), ([place, own]) => ({
    title: `${verb} ${own.length} to addresses ${place}`,
    lines: own.map((change) => outboundText(change, names)),
  }));
}

/** True if one of these workloads sees a container engine's addresses in a prefix. */
function isInPool(
  { prefix }: PrefixPart,
  workloads: readonly string[],
  { pools }: FleetNames,
): boolean {
  return workloads.some((workload) => pools?.ownerOf({ workload }, prefix) !== undefined);
}

/** Formats an always-accept port, such as `22/tcp on role=db (3)`. */
export function openText(
  port: AlwaysAcceptPort,
  names: SetNames,
  preposition: "from" | "to" = "from",
): string {
  return `${exemptText(port, preposition)} on ${nameText(names.ofWorkloads(port.workloads))}`;
}

/**
 * Formats a traffic shift, such as `role=cart (2) to shop/payments: version=v1 90 %, version=v2 10
 * % → version=v1 100 %`.
 */
export function moveText(
  { service, callers, ports, before, after }: RouteMove,
  names: SetNames,
): string {
  const shares = (list: readonly RouteShare[]) => list.map(shareText).join(", ");
  const from = nameText(names.ofWorkloads(callers));
  return `${from} to ${service}${ports ? ` on ${joinTruncated(ports)}` : ""}: ${shares(before)} → ${shares(after)}`;
}

/** Formats a route warning with the callers that it concerns. */
export function warningText(
  { service, callers, message }: RouteEffect["routeWarnings"][number],
  names: SetNames,
): string {
  return `${nameText(names.ofWorkloads(callers))} to ${service}: ${message}`;
}

function shareText({ tags, share, fallback, backendPort, refused }: RouteShare): string {
  const named = `${tagsText(tags)}${backendPort === undefined ? "" : `:${backendPort}`}`;
  if (refused) return `${named || "no backend"} ${percentText(share)} (refused)`;
  const who = named || "any endpoint";
  if (fallback) return `${who} ${percentText(share)} (fallback)`;
  return `${who} ${percentText(share)}${share === 0 ? " (no endpoint)" : ""}`;
}

/** Formats a change of the connections to addresses outside the fleet. */
export function outboundText(change: OutboundChange, names: SetNames): string {
  const { callers, ports, exceptDomains } = change;
  const except = exceptDomains ? `, except to ${joinTruncated(exceptDomains)}` : "";
  return `${nameText(names.ofWorkloads(callers))} → ${destinationsText(change)}  ${portsText(ports)}${except}${untilText(change)}`;
}

function untilText({ until }: { readonly until?: string }): string {
  return until === undefined ? "" : `  ${deadlinePhrase({ expires: until })}`;
}

/** Every name is listed, because a reviewer has to approve each one. */
function destinationsText({ destinations, domains }: OutboundChange): string {
  const prefixes = joinTruncated(destinations.map(prefixText), "; ");
  if (domains === undefined) return prefixes;
  const isAnywhere = destinations.filter(({ prefix }) => prefix.endsWith("/0")).length === 2;
  return `${domains.join(", ")}${isAnywhere ? "" : ` in ${prefixes}`}`;
}

function trafficText({ ports, interfaces, exceptInterfaces }: ConnectionSet): string {
  const except = exceptInterfaces ? `, except${throughText(exceptInterfaces)}` : "";
  return `${portsText(ports)}${throughText(interfaces)}${except}`;
}

/** Formats a change of connections, such as `role=api (2) → role=db (1)  tcp/5432`. */
export function changeText(change: ConnectionChange, names: FleetNames): string {
  const { called, kind, partly, connections } = change;
  const to = `${partly ? "some addresses of " : ""}${nameText(names.ofWorkloads(called))}`;
  const from = ({ callers }: ConnectionSet) => callersText(callers, called, names);
  if (kind === "these") {
    return (
      connections.map((set) => `${from(set)} → ${to}  ${trafficText(set)}`).join("; ") +
      untilText(change)
    );
  }
  const passing = connections.map((set) => `${from(set)} on ${trafficText(set)}`);
  return `everything → ${to}${passing.length === 0 ? "" : `, except ${joinTruncated(passing, "; ")}`}${untilText(change)}`;
}

function callersText(
  { prefixes, whole, addresses }: Callers,
  called: readonly string[],
  names: FleetNames,
): string {
  if (whole) return joinTruncated(prefixes.map(prefixText));
  const byPlace = Map.groupBy(prefixes, (part) =>
    isInPool(part, called, names) ? IN_POOL : OUTSIDE,
  );
  const outside = Array.from(
    byPlace,
    ([place, own]) => `${joinTruncated(own.map(prefixText))} ${place}`,
  );
  const inside = addresses.length === 0 ? [] : [nameText(names.ofAddresses(addresses))];
  return [...outside, ...inside].join(" and ");
}

function prefixText({ prefix, without }: PrefixPart): string {
  return without.length === 0 ? prefix : `${prefix} without ${joinTruncated(without)}`;
}

function nameText({ selector, members, family }: SetName): string {
  const over = family === undefined ? "" : ` over ${family}`;
  if (selector === undefined) return `${joinTruncated(members)}${over}`;
  const text = selector === "every" ? "every workload" : formatSelector(selector);
  return `${text} (${members.length})${over}`;
}

function portsText(ports: readonly PortRange[]): string {
  const uncovered = uncoveredTraffic(ports);
  if (uncovered !== undefined) {
    return uncovered.length === 0 ? "any" : `any except ${portsText(uncovered)}`;
  }
  const icmp = ports.filter(({ protocol }) => protocol === Protocol.ICMP);
  return joinTruncated(
    ports.flatMap((range) => {
      const { protocol, start, end } = range;
      if (protocol === Protocol.ICMP) return range === icmp[0] ? formatIcmpTargets(icmp) : [];
      const name = protocolName(protocol);
      if (!protocolHasPorts(protocol) || (start === 0 && end === 65_535)) return name;
      return `${name}/${start === end ? start : `${start}-${end}`}`;
    }),
  );
}

/** Joins up to three items and appends a count of the rest. */
function joinTruncated(texts: readonly string[], separator = ", "): string {
  const visible = texts.slice(0, NAMES_SHOWN).join(separator);
  return [visible, ...andMore(texts.length - NAMES_SHOWN)].join(" ");
}
