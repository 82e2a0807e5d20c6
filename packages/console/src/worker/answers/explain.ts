import type { RuleVerdict } from "@ringwall/analysis";
import {
  type ConnectionVerdict,
  connectionVerdict,
  findWorkload,
  OperatorError,
  rankText,
  routeView,
} from "@ringwall/client";
import { hasPorts, parseTarget } from "@ringwall/policy";
import { routeName } from "@ringwall/routes";
import type { ConnectionAnswer, ExplainQueries, RouteAnswer } from "../../shared/explain.ts";
import type { FleetView } from "../fleet-view.ts";

/** Whether a connection passes, and why. Throws OperatorError or ExplainError. */
export function connectionAnswer(
  picture: FleetView,
  { from, to, target }: ExplainQueries["connection"]["ask"],
): ConnectionAnswer | undefined {
  const estate = picture.ruled;
  if (estate === undefined) return undefined;
  const range = parseTarget(target.trim());
  if (range === undefined || (hasPorts(range.protocol) && range.start !== range.end)) {
    throw new OperatorError("usage", `"${target}" is not a valid port and protocol`, {
      hint: "use 5432/tcp, 53/udp or icmp; the highest port is 65535",
    });
  }
  findWorkload(estate, to);
  if (!/[.:]/.test(from)) findWorkload(estate, from);
  const { start: port, protocol } = range;
  return answerOf(connectionVerdict(estate, picture.statusOf(to), { from, to, port, protocol }));
}

function answerOf(explanation: ConnectionVerdict): ConnectionAnswer {
  const { allowed, by, mode, reason, rules, uncovered, nearest, notes } = explanation;
  return {
    verdict: by === "rule" ? "allowed" : allowed ? "passes" : "denied",
    mode,
    reason,
    uncovered,
    notes,
    rules: rules.map((rule) => ({
      name: ruleName(rule),
      peers: rule.peers.join(", "),
      entries: rule.entries.join(", "),
    })),
    nearest:
      nearest === undefined
        ? undefined
        : { name: ruleName(nearest), misses: nearest.misses.map((miss) => miss.reason) },
  };
}

function ruleName({ ruleset, name, position }: RuleVerdict): string {
  return `${ruleset}/${name ?? `rules[${position}]`}`;
}

/** Explains how a service is routed for a workload. Throws OperatorError. */
export function routeAnswer(
  picture: FleetView,
  { workload, service }: ExplainQueries["route"]["ask"],
): RouteAnswer | undefined {
  const estate = picture.ruled;
  if (estate === undefined) return undefined;
  const { selected, isDeclared, shares, verdicts } = routeView(estate, workload, service);
  return {
    selected: selected === undefined ? "" : routeName(selected),
    isDeclared,
    shares: shares.map(({ key, share, endpoints }) => ({
      tags: key,
      percent: Math.round(share * 100),
      endpoints,
    })),
    candidates: verdicts.map((verdict) => ({
      name: routeName(verdict.route),
      isSelected: verdict.outcome === "selected",
      rank: rankText(verdict),
      reason: verdict.reason,
    })),
  };
}

const NAMES_SHOWN = 30;

/** Returns the names that contain `text`, with prefix matches first. */
export function namesAnswer(
  picture: FleetView,
  { text, kind }: { readonly text: string; readonly kind: "workload" | "service" },
): readonly string[] {
  const { estate } = picture;
  if (estate === undefined) return [];
  const names =
    kind === "workload"
      ? estate.workloads.map(({ workload }) => workload.id)
      : [
          ...new Set(
            estate.workloads.flatMap(({ workload }) => workload.rows.map((row) => row.service)),
          ),
        ];
  const wanted = text.trim().toLowerCase();
  return names
    .filter((name) => name.includes(wanted))
    .sort((a, b) => Number(b.startsWith(wanted)) - Number(a.startsWith(wanted)) || (a < b ? -1 : 1))
    .slice(0, NAMES_SHOWN);
}
