import { enumName } from "@ringwall/client";
import type { BodyRule } from "@ringwall/rendered";
import { followedPortShares, portShares } from "@ringwall/routes";
import { type OutboundRoute, Protocol } from "@ringwall/wire";
import type { Out } from "./out.ts";

/** Formats port ranges as `80,8000-8010`, or `every port` for an empty list. */
export function portsText(ports: BodyRule["ports"]): string {
  if (ports.length === 0) return "every port";
  return ports.map(({ start, end }) => (start === end ? `${start}` : `${start}-${end}`)).join(",");
}

/** The rules of a policy as a table. */
export function ruleTable(
  out: Out,
  rules: readonly BodyRule[],
  nameOf: (rule: BodyRule) => string,
): string[] {
  return out.table(
    [
      { title: "RULE", cell: (rule: BodyRule) => nameOf(rule) },
      { title: "PROTOCOL", cell: (rule) => enumName(Protocol, rule.protocol).toLowerCase() },
      {
        title: "PORTS",
        cell: (rule) => (rule.protocol === Protocol.ICMP ? "-" : portsText(rule.ports)),
      },
      { title: "PEERS", cell: (rule) => rule.peerCidrs.join(" ") || "none", flexible: true },
    ],
    rules,
  );
}

/** The outbound routes of a policy as a table, one line per split. */
export function routeTable(out: Out, routes: readonly OutboundRoute[]): string[] {
  const lines = routes.flatMap((route) => {
    const served = [
      ...portShares(route),
      ...followedPortShares(route, route.clusterService),
    ].flatMap(({ splits }) => splits);
    return route.splits.map((split, index) => {
      // A split's share can differ from port to port.
      const shares = served.flatMap(({ key, share }) => (key === split.key ? percent(share) : []));
      const share = [...new Set(shares)].join(", ") || (served.length === 0 ? "-" : percent(0));
      return { route, split, share, first: index === 0 };
    });
  });
  type Line = (typeof lines)[number];
  return out.table<Line>(
    [
      { title: "OUTBOUND", cell: (line) => (line.first ? line.route.outbound : "") },
      { title: "ROUTE", cell: (line) => (line.first ? line.route.route || "implicit" : "") },
      {
        title: "ADDRESSES",
        cell: ({ first, route }) =>
          first
            ? [
                route.virtualAddressV4,
                route.virtualAddressV6,
                ...(route.clusterService?.addresses ?? []),
              ]
                .filter(Boolean)
                .join(" ") || "-"
            : "",
        flexible: true,
      },
      {
        title: "SHARE",
        align: "right",
        cell: ({ share }) => share,
      },
      { title: "TO", cell: ({ split }) => split.key },
      {
        title: "ENDPOINTS",
        cell: ({ split }) => split.endpoints.join(" ") || (split.port ? "none: refused" : "none"),
        flexible: true,
      },
    ],
    lines,
  );
}

function percent(share: number): string {
  return `${Math.round(share * 1_000) / 10} %`;
}
