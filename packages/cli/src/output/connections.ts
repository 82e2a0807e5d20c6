import {
  type Callers,
  type ConnectionChange,
  type ConnectionChanges,
  type ConnectionSet,
  guestCaveatLines,
  type OutboundChange,
  type PrefixPart,
  percentText,
  type RouteEffect,
  type RouteMove,
  type RouteShare,
  type SetName,
  type SetNames,
  throughText,
} from "@ringwall/analysis";
import {
  type AlwaysAcceptPort,
  type ConnectionEffect,
  type FlowImpact,
  OWN_HOST_TEXT,
  observedTraffic,
} from "@ringwall/client";
import { formatSelector } from "@ringwall/labels";
import type { PortRange } from "@ringwall/policy";
import { formatIcmpTargets, uncoveredTraffic } from "@ringwall/policy";
import { tagsText } from "@ringwall/routes";
import {
  formatIcmpTypes,
  icmpTypesOfPorts,
  Protocol,
  protocolHasPorts,
  protocolName,
} from "@ringwall/wire";
import type { MarkdownPart } from "./markdown.ts";
import { observedText } from "./observed-flows.ts";
import type { Paint } from "./paint.ts";

const LINES_SHOWN = 20;
const NAMES_SHOWN = 3;
const NO_CHANGES = { opens: [], closes: [] };
const ALWAYS_SEND_TITLE = "outbound traffic that stays allowed (always-send)";
const ALWAYS_ACCEPT_TITLE = "ports that stay open to everyone (always-accept)";

/**
 * Formats the connections that a change opens and closes, most severe first, 20 of each unless
 * `all` is set. With `seen`, closed connections that have observed traffic come first.
 */
export function connectionLines(
  {
    opens,
    closes,
    outbound = NO_CHANGES,
    moves,
    routeWarnings,
    names,
    alwaysAccept = [],
    alwaysSend = [],
    guests,
    guestCaveats,
    onceEnforced,
  }: ConnectionEffect,
  paint: Paint,
  { all = false }: { readonly all?: boolean } = {},
  seen?: FlowImpact,
): string[] {
  const section = <Line>(title: string, lines: readonly Line[], write: (line: Line) => string) => {
    const visible = all ? lines : lines.slice(0, LINES_SHOWN);
    const rest = lines.length - visible.length;
    return [
      title,
      ...visible.map((line) => `  ${write(line)}`),
      ...(rest === 0 ? [] : [`  and ${rest} more: --json lists them all`]),
    ];
  };
  const write = (change: ConnectionChange) => changeText(change, names);
  const leaving = (verb: "opens" | "closes", color: (text: string) => string) => {
    const changes = outbound[verb];
    const title = color(`${verb} ${changes.length} to addresses outside the fleet`);
    return changes.length === 0 ? [] : section(title, changes, (each) => outboundText(each, names));
  };
  const outside = [...leaving("opens", paint.red), ...leaving("closes", paint.yellow)];
  const later = onceEnforcedParts(onceEnforced, names).flatMap(({ title, lines }) =>
    section(paint.yellow(`once all workloads are enforced, ${title}`), lines, (line) => line),
  );
  const limits = `${outside.length === 0 ? "" : " to a workload"}${later.length === 0 ? "" : " yet"}`;
  return [
    ...(opens.length + closes.length === 0
      ? [`opens and closes no connection${limits}`]
      : [
          ...section(paint.red(`opens ${opens.length}`), opens, write),
          ...section(
            paint.yellow(`closes ${closes.length}`),
            sortByTraffic(closes, seen),
            ({ change, text }) => `${write(change)}${text === "" ? "" : `  ${paint.bold(text)}`}`,
          ),
        ]),
    ...outside,
    ...later,
    ...guestCaveatLines(guestCaveats).map((line) => paint.yellow(line)),
    ...(guests === undefined ? [] : [paint.yellow(OWN_HOST_TEXT)]),
    ...(alwaysAccept.length === 0
      ? []
      : section(paint.yellow(ALWAYS_ACCEPT_TITLE), alwaysAccept, (port) => openText(port, names))),
    ...(alwaysSend.length === 0
      ? []
      : section(paint.yellow(ALWAYS_SEND_TITLE), alwaysSend, (port) => openText(port, names))),
    ...(moves.length === 0
      ? []
      : section(`moves ${moves.length}`, moves, (move) => moveText(move, names))),
    ...(routeWarnings.length === 0
      ? []
      : section(paint.yellow("route warnings"), routeWarnings, (each) => warningText(each, names))),
  ];
}

/** Lists the changes that take effect only once more workloads are enforced. Omits empty lists. */
function onceEnforcedParts(
  changes: ConnectionChanges | undefined,
  names: SetNames,
): MarkdownPart[] {
  if (changes === undefined) return [];
  const { outbound = NO_CHANGES } = changes;
  return (["opens", "closes"] as const)
    .flatMap((verb) => [
      {
        title: `${verb} ${changes[verb].length}`,
        lines: changes[verb].map((change) => changeText(change, names)),
      },
      {
        title: `${verb} ${outbound[verb].length} to addresses outside the fleet`,
        lines: outbound[verb].map((change) => outboundText(change, names)),
      },
    ])
    .filter(({ lines }) => lines.length > 0);
}

/** Formats an always-accept port, such as `22/tcp on role=db (3)`. */
function openText({ target, workloads }: AlwaysAcceptPort, names: SetNames): string {
  return `${target} on ${nameText(names.ofWorkloads(workloads))}`;
}

/** Annotates closed connections with their observed traffic and sorts the busiest first. */
function sortByTraffic(closes: readonly ConnectionChange[], effect: FlowImpact | undefined) {
  return closes
    .map((change) => {
      const seen = effect && observedTraffic(effect, change);
      const text = effect === undefined || seen === undefined ? "" : observedText(seen, effect);
      return { change, text, often: seen?.connections ?? 0 };
    })
    .sort((a, b) => b.often - a.often);
}

/**
 * Formats a traffic shift, such as `role=cart (2) to shop/payments: version=v1 90 %, version=v2 10
 * % → version=v1 100 %`.
 */
function moveText({ service, callers, ports, before, after }: RouteMove, names: SetNames): string {
  const shares = (list: readonly RouteShare[]) => list.map(shareText).join(", ");
  const from = nameText(names.ofWorkloads(callers));
  return `${from} to ${service}${ports ? ` on ${joinTruncated(ports)}` : ""}: ${shares(before)} → ${shares(after)}`;
}

function warningText(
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

/** Formats a change's effect on connections as Markdown sections. */
export function connectionParts(
  {
    opens,
    closes,
    outbound = NO_CHANGES,
    moves,
    routeWarnings,
    names,
    alwaysAccept = [],
    alwaysSend = [],
    guests,
    guestCaveats,
    onceEnforced,
  }: ConnectionEffect,
  effect?: FlowImpact,
): MarkdownPart[] {
  const part = (title: string, changes: readonly ConnectionChange[], seen?: FlowImpact) => {
    const lines = sortByTraffic(changes, seen).map(({ change, text }) =>
      `${changeText(change, names)}  ${text}`.trimEnd(),
    );
    return changes.length === 0 ? [] : [{ title, lines }];
  };
  const leaving = (verb: string, changes: readonly OutboundChange[]) => {
    const title = `${verb} ${changes.length} to addresses outside the fleet`;
    const lines = changes.map((change) => outboundText(change, names));
    return changes.length === 0 ? [] : [{ title, lines }];
  };
  const lines = moves.map((move) => moveText(move, names));
  const warnings = routeWarnings.map((warning) => warningText(warning, names));
  const ofGuests = [...guestCaveatLines(guestCaveats), ...(guests ? [OWN_HOST_TEXT] : [])];
  const sent = alwaysSend.map((port) => openText(port, names));
  const open = alwaysAccept.map((port) => openText(port, names));
  return [
    ...part(`Opens ${opens.length}`, opens),
    ...part(`Closes ${closes.length}`, closes, effect),
    ...leaving("Opens", outbound.opens),
    ...leaving("Closes", outbound.closes),
    ...onceEnforcedParts(onceEnforced, names).map((each) => ({
      ...each,
      title: `Once all workloads are enforced, ${each.title}`,
    })),
    ...(ofGuests.length === 0 ? [] : [{ title: "Guests", lines: ofGuests }]),
    ...(open.length === 0 ? [] : [{ title: "Open to everyone (always-accept)", lines: open }]),
    ...(sent.length === 0 ? [] : [{ title: "Always let out (always-send)", lines: sent }]),
    ...(moves.length === 0 ? [] : [{ title: `Moves ${moves.length}`, lines }]),
    ...(warnings.length === 0 ? [] : [{ title: "Route warnings", lines: warnings }]),
  ];
}

/** Converts a change's effect on connections to JSON, with every id and address. */
export function connectionsJson(effect: ConnectionEffect) {
  const { moves, names, alwaysAccept, alwaysSend, guests, onceEnforced } = effect;
  return {
    ...changesJson(effect, names),
    ...(onceEnforced && { onceEnforced: changesJson(onceEnforced, names) }),
    moves,
    ...(effect.routeWarnings.length > 0 && { routeWarnings: effect.routeWarnings }),
    ...(alwaysAccept === undefined ? {} : { alwaysAccept }),
    ...(alwaysSend && { alwaysSend }),
    ...(guests && { guests }),
    ...(effect.guestCaveats && { guestCaveats: effect.guestCaveats }),
  };
}

function changesJson({ opens, closes, outbound }: ConnectionChanges, names: SetNames) {
  const write = ({ connections, ...change }: ConnectionChange) => ({
    text: changeText({ ...change, connections }, names),
    ...change,
    connections: connections.map((set) => ({
      ...set,
      ports: set.ports.map(rangeJson),
    })),
  });
  const writeOutbound = (change: OutboundChange) => ({
    text: outboundText(change, names),
    ...change,
    ports: change.ports.map(rangeJson),
  });
  return {
    opens: opens.map(write),
    closes: closes.map(write),
    ...(outbound && {
      outbound: {
        opens: outbound.opens.map(writeOutbound),
        closes: outbound.closes.map(writeOutbound),
      },
    }),
  };
}

/** Converts a port range to JSON. A range of some ICMP types also names them in `types`. */
export function rangeJson<Range extends PortRange>({ except, ...range }: Range) {
  const { protocol, start, end } = range;
  const isSomeTypes = protocol === Protocol.ICMP && (start > 0 || end < 65_535);
  return {
    ...range,
    protocol: protocolName(protocol),
    ...(isSomeTypes && { types: formatIcmpTypes(icmpTypesOfPorts([range])) }),
    ...(except && { except: except.map(protocolName) }),
  };
}

function outboundText(change: OutboundChange, names: SetNames): string {
  const { callers, ports, exceptDomains } = change;
  const except = exceptDomains ? `, except to ${joinTruncated(exceptDomains)}` : "";
  return `${nameText(names.ofWorkloads(callers))} → ${destinationsText(change)}  ${portsText(ports)}${except}`;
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

function changeText(change: ConnectionChange, names: SetNames): string {
  const { called, kind, partly, connections } = change;
  const to = `${partly ? "some addresses of " : ""}${nameText(names.ofWorkloads(called))}`;
  const from = ({ callers }: ConnectionSet) => callersText(callers, names);
  if (kind === "these") {
    return connections.map((set) => `${from(set)} → ${to}  ${trafficText(set)}`).join("; ");
  }
  const passing = connections.map((set) => `${from(set)} on ${trafficText(set)}`);
  return `everything → ${to}${passing.length === 0 ? "" : `, except ${joinTruncated(passing, "; ")}`}`;
}

function callersText({ prefixes, whole, addresses }: Callers, names: SetNames): string {
  const parts = joinTruncated(prefixes.map(prefixText));
  if (whole) return parts;
  const outside = prefixes.length === 0 ? [] : [`${parts} outside the fleet`];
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
  const rest = texts.length - NAMES_SHOWN;
  return rest > 0 ? `${visible} and ${rest} more` : visible;
}
