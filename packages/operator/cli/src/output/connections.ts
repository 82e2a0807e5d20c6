import {
  type ConnectionChange,
  type ConnectionChanges,
  type ConnectionEffect,
  changeParts,
  changeText,
  deadlineParts,
  effectSections,
  type FlowImpact,
  guestCaveatLines,
  moveText,
  type OutboundChange,
  OWN_HOST_TEXT,
  observedTraffic,
  openText,
  outboundParts,
  outboundText,
  type SetNames,
  toEveryone,
  warningText,
} from "@ringwall/client";
import type { PortRange } from "@ringwall/policy";
import { formatIcmpTypes, icmpTypesOfPorts, Protocol, protocolName } from "@ringwall/wire";
import type { MarkdownPart } from "./markdown.ts";
import { observedText } from "./observed-flows.ts";
import type { Paint } from "./paint.ts";

const LINES_SHOWN = 20;
const NO_CHANGES = { opens: [], closes: [] };

/**
 * Formats the connections that a change opens and closes, most severe first, 20 of each unless
 * `all` is set. With `seen`, closed connections that have observed traffic come first.
 */
export function connectionLines(
  effect: ConnectionEffect,
  paint: Paint,
  { all = false }: { readonly all?: boolean } = {},
  seen?: FlowImpact,
): string[] {
  const traffic = new Map(
    sortByTraffic(effect.closes, seen).map(({ change, text }) => [change, text]),
  );
  const closedText = (change: ConnectionChange): string => {
    const text = traffic.get(change);
    return `${changeText(change, effect.names)}${text ? `  ${paint.bold(text)}` : ""}`;
  };
  const colors = { opens: paint.red, closes: paint.yellow, warning: paint.yellow, plain: String };
  const limit = all ? Number.POSITIVE_INFINITY : LINES_SHOWN;
  return effectSections({ ...effect, closes: [...traffic.keys()] }, limit, closedText).flatMap(
    ({ kind, title, lines, more }) => [
      colors[kind](title),
      ...lines.map((line) => `  ${line}`),
      ...(more === 0 ? [] : [`  and ${more} more: --json lists them all`]),
    ],
  );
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

/** Formats a change's effect on connections as Markdown sections. */
export function connectionParts(whole: ConnectionEffect, effect?: FlowImpact): MarkdownPart[] {
  const {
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
  } = whole;
  const part = (title: string, changes: readonly ConnectionChange[], seen?: FlowImpact) => {
    const lines = sortByTraffic(changes, seen).map(({ change, text }) =>
      `${changeText(change, names)}  ${text}`.trimEnd(),
    );
    return changes.length === 0 ? [] : [{ title, lines }];
  };
  const lines = moves.map((move) => moveText(move, names));
  const warnings = routeWarnings.map((warning) => warningText(warning, names));
  const ofGuests = [...guestCaveatLines(guestCaveats), ...(guests ? [OWN_HOST_TEXT] : [])];
  const sent = alwaysSend.map((port) => openText(port, names, "to"));
  const open = alwaysAccept.map((port) => openText(port, names));
  return [
    ...part(`Opens ${opens.length}`, opens),
    ...part(`Closes ${closes.length}`, closes, effect),
    ...outboundParts("Opens", outbound.opens, names),
    ...outboundParts("Closes", outbound.closes, names),
    ...changeParts(onceEnforced, names).map((each) => ({
      ...each,
      title: `Once all workloads are enforced, ${each.title}`,
    })),
    ...deadlineParts(whole).map(({ title, lines }) =>
      lines.length === 0
        ? { title: "Deadlines", lines: [title] }
        : { title: title.charAt(0).toUpperCase() + title.slice(1), lines },
    ),
    ...(ofGuests.length === 0 ? [] : [{ title: "Guests", lines: ofGuests }]),
    ...(open.length === 0
      ? []
      : [{ title: `Open${toEveryone(alwaysAccept)} (always-accept)`, lines: open }]),
    ...(sent.length === 0 ? [] : [{ title: "Always let out (always-send)", lines: sent }]),
    ...(moves.length === 0 ? [] : [{ title: `Moves ${moves.length}`, lines }]),
    ...(warnings.length === 0 ? [] : [{ title: "Route warnings", lines: warnings }]),
  ];
}

/** Converts a change's effect on connections to JSON, with every id and address. */
export function connectionsJson(effect: ConnectionEffect) {
  const { moves, names, alwaysAccept, alwaysSend, guests, onceEnforced, deadlines, later } = effect;
  return {
    ...changesJson(effect, names),
    ...(onceEnforced && { onceEnforced: changesJson(onceEnforced, names) }),
    ...(deadlines && { deadlines }),
    ...(later && {
      later: later.map((each) => ({ from: each.from ?? null, ...changesJson(each, names) })),
    }),
    ...(effect.isLaterUnknown && { isLaterUnknown: true }),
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
