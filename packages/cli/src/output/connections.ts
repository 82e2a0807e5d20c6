import type {
  Callers,
  ConnectionChange,
  ConnectionSet,
  PrefixPart,
  RouteMove,
  RouteShare,
  SetName,
  SetNames,
} from "@ringwall/analysis";
import {
  type AlwaysAcceptPort,
  type ConnectionEffect,
  type FlowImpact,
  observedTraffic,
} from "@ringwall/client";
import { formatSelector } from "@ringwall/labels";
import { hasPorts, type PortRange, protocolText } from "@ringwall/policy";
import { tagsText } from "@ringwall/routes";
import type { MarkdownPart } from "./markdown.ts";
import { observedText } from "./observed-flows.ts";
import type { Paint } from "./paint.ts";

const LINES_SHOWN = 20;
const NAMES_SHOWN = 3;
const ALWAYS_ACCEPT_TITLE = "open to everyone before and after (always-accept)";

/**
 * Formats the connections that a change opens and closes, most severe first, 20 of each unless
 * `all` is set. With `seen`, closed connections that have observed traffic come first.
 */
export function connectionLines(
  { opens, closes, moves, names, alwaysAccept = [] }: ConnectionEffect,
  paint: Paint,
  { all = false }: { readonly all?: boolean } = {},
  seen?: FlowImpact,
): string[] {
  const section = <Line>(title: string, lines: readonly Line[], write: (line: Line) => string) => {
    const shown = all ? lines : lines.slice(0, LINES_SHOWN);
    const rest = lines.length - shown.length;
    return [
      title,
      ...shown.map((line) => `  ${write(line)}`),
      ...(rest === 0 ? [] : [`  and ${rest} more: --json lists them all`]),
    ];
  };
  const write = (change: ConnectionChange) => changeText(change, names);
  return [
    ...(opens.length + closes.length === 0
      ? ["opens and closes no connection"]
      : [
          ...section(paint.red(`opens ${opens.length}`), opens, write),
          ...section(
            paint.yellow(`closes ${closes.length}`),
            sortByTraffic(closes, seen),
            ({ change, text }) => `${write(change)}${text === "" ? "" : `  ${paint.bold(text)}`}`,
          ),
        ]),
    ...(alwaysAccept.length === 0
      ? []
      : section(paint.yellow(ALWAYS_ACCEPT_TITLE), alwaysAccept, (port) => openText(port, names))),
    ...(moves.length === 0
      ? []
      : section(`moves ${moves.length}`, moves, (move) => moveText(move, names))),
  ];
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
function moveText({ service, callers, before, after }: RouteMove, names: SetNames): string {
  const shares = (list: readonly RouteShare[]) => list.map(shareText).join(", ");
  const from = nameText(names.ofWorkloads(callers));
  return `${from} to ${service}: ${shares(before)} → ${shares(after)}`;
}

function shareText({ tags, share }: RouteShare): string {
  const who = tagsText(tags) || "any endpoint";
  return share === 0 ? `${who} nothing, it has no endpoint` : `${who} ${Math.round(share * 100)} %`;
}

/** Formats a change's effect on connections as Markdown sections. */
export function connectionParts(
  { opens, closes, moves, names, alwaysAccept = [] }: ConnectionEffect,
  effect?: FlowImpact,
): MarkdownPart[] {
  const part = (title: string, changes: readonly ConnectionChange[], seen?: FlowImpact) => {
    const lines = sortByTraffic(changes, seen).map(({ change, text }) =>
      `${changeText(change, names)}  ${text}`.trimEnd(),
    );
    return changes.length === 0 ? [] : [{ title, lines }];
  };
  const lines = moves.map((move) => moveText(move, names));
  const open = alwaysAccept.map((port) => openText(port, names));
  return [
    ...part(`Opens ${opens.length}`, opens),
    ...part(`Closes ${closes.length}`, closes, effect),
    ...(open.length === 0 ? [] : [{ title: "Open to everyone (always-accept)", lines: open }]),
    ...(moves.length === 0 ? [] : [{ title: `Moves ${moves.length}`, lines }]),
  ];
}

/** Converts a change's effect on connections to JSON, with every id and address. */
export function connectionsJson({ opens, closes, moves, names, alwaysAccept }: ConnectionEffect) {
  const write = ({ connections, ...change }: ConnectionChange) => ({
    text: changeText({ ...change, connections }, names),
    ...change,
    connections: connections.map(({ callers, ports }) => ({
      callers,
      ports: ports.map((range) => ({ ...range, protocol: protocolText(range.protocol) })),
    })),
  });
  return {
    opens: opens.map(write),
    closes: closes.map(write),
    moves,
    ...(alwaysAccept === undefined ? {} : { alwaysAccept }),
  };
}

function changeText({ called, kind, connections }: ConnectionChange, names: SetNames): string {
  const to = nameText(names.ofWorkloads(called));
  const from = ({ callers }: ConnectionSet) => callersText(callers, names);
  if (kind === "these") {
    return connections.map((set) => `${from(set)} → ${to}  ${portsText(set.ports)}`).join("; ");
  }
  const passing = connections.map((set) => `${from(set)} on ${portsText(set.ports)}`);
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
  return joinTruncated(
    ports.map(({ protocol, start, end }) => {
      const name = protocolText(protocol);
      if (!hasPorts(protocol) || (start === 0 && end === 65_535)) return name;
      return `${name}/${start === end ? start : `${start}-${end}`}`;
    }),
  );
}

/** Joins up to three items and appends a count of the rest. */
function joinTruncated(texts: readonly string[], separator = ", "): string {
  const shown = texts.slice(0, NAMES_SHOWN).join(separator);
  const rest = texts.length - NAMES_SHOWN;
  return rest > 0 ? `${shown} and ${rest} more` : shown;
}
