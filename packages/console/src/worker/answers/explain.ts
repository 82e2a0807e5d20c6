import {
  type ConnectionVerdict,
  closedText,
  connectionVerdict,
  type Denial,
  formerHoldersText,
  percentText,
  type RuleVerdict,
  ruleLabel,
  throughText,
} from "@ringwall/analysis";
import {
  alikePorts,
  checkConnectionEnds,
  type FleetSnapshot,
  failoverNotes,
  formatIdList,
  parseConnectionTarget,
  rankText,
  routeView,
} from "@ringwall/client";
import { routeTitle } from "@ringwall/routes";
import { WorkloadSource } from "@ringwall/wire";
import type {
  ConnectionAnswer,
  EndAnswer,
  ExplainQueries,
  MatchedRule,
  RouteAnswer,
} from "../../shared/explain.ts";
import type { FleetView } from "../fleet-view.ts";

/** Whether a connection passes, and why. Throws OperatorError or ExplainError. */
export function connectionAnswer(
  fleetView: FleetView,
  ask: ExplainQueries["connection"]["ask"],
): ConnectionAnswer | undefined {
  const estate = fleetView.ruled;
  if (estate === undefined) return undefined;
  const [from, to] = [idOf(estate, ask.from), idOf(estate, ask.to)];
  const query = { from, to, ...parseConnectionTarget(ask.target) };
  checkConnectionEnds(estate, from, to);
  return answerOf(connectionVerdict(estate.configuration, fleetView.model, query), to);
}

/** Resolves a pod's `namespace/name`. Returns any other text unchanged. */
function idOf({ registry }: FleetSnapshot, text: string): string {
  const pod = registry.workloads.find(
    ({ source, namespace, attributes }) =>
      source === WorkloadSource.KUBERNETES && `${namespace}/${attributes.pod}` === text,
  );
  return pod?.id ?? text;
}

function answerOf(verdict: ConnectionVerdict, to: string): ConnectionAnswer {
  const { by, mode, reason, outbound, destination = to, onlyTypes, deniedBy } = verdict;
  const ends: EndAnswer[] = [];
  const notes = [...(onlyTypes === undefined ? [] : [onlyTypes]), ...verdict.notes];
  if (outbound !== undefined) ends.push(endOf("outbound", outbound));
  if (destination !== null) {
    const inbound = { ...verdict, workload: destination, mode, deniedBy: verdict.inboundDeniedBy };
    ends.push(endOf("inbound", inbound));
  } else if (to.includes("/")) {
    notes.push("workloads in this prefix also apply their own inbound rules");
  }
  return {
    verdict: outcomeOf(verdict),
    ...(verdict.interfaces && { interfaces: verdict.interfaces }),
    deniedAt: by === "rule" ? "" : (deniedBy?.end ?? ""),
    reason,
    ends,
    notes,
  };
}

function outcomeOf({
  allowed,
  by,
  mayPass,
  quarantinedHost,
}: ConnectionVerdict): ConnectionAnswer["verdict"] {
  if (by === "rule") return "allowed";
  if (allowed) return by === "masquerade" ? "masqueraded" : "passes";
  if (mayPass) return "uncertain";
  return quarantinedHost === undefined ? "denied" : "cut-off";
}

interface EndExplanation extends Pick<EndAnswer, "workload" | "mode" | "uncovered"> {
  readonly rules: readonly RuleVerdict[];
  readonly passedBy?: readonly RuleVerdict[] | undefined;
  readonly deniedBy?: Denial | undefined;
  readonly nearest?: RuleVerdict | undefined;
}

function endOf(direction: EndAnswer["direction"], end: EndExplanation): EndAnswer {
  const { workload, mode, uncovered, passedBy = [], deniedBy, nearest } = end;
  const deciding = [...end.rules, ...(deniedBy?.rule === undefined ? [] : [deniedBy.rule])];
  const byDefault = direction === "inbound" ? "No rule allows it." : "Allowed by default.";
  const fallback =
    deniedBy === undefined ? byDefault : `No rule allows it, and ${closedText(deniedBy)}.`;
  return {
    direction,
    workload,
    mode,
    rules: [...passedBy, ...deciding].map(matchedRule),
    fallback: deciding.length === 0 ? fallback : "",
    uncovered,
    nearest: nearest && {
      name: ruleLabel(nearest),
      misses: nearest.misses.map((miss) => miss.reason),
    },
  };
}

function matchedRule(rule: RuleVerdict): MatchedRule {
  const { action = "allow", tier = "", peers, entries, formerHolders } = rule;
  return {
    name: ruleLabel(rule),
    action,
    tier,
    peers: peers.join(", "),
    entries: entries.join(", ") + throughText(rule.interfaces),
    note: formerHolders === undefined ? "" : formerHoldersText(formerHolders),
  };
}

/** Explains how a service is routed for a workload. Throws OperatorError. */
export function routeAnswer(
  fleetView: FleetView,
  { workload, service }: ExplainQueries["route"]["ask"],
  byName = false,
): RouteAnswer | undefined {
  const estate = fleetView.ruled;
  if (estate === undefined) return undefined;
  const view = routeView(estate, fleetView.model, workload, service, byName);
  const { selected, isDeclared, shares, isUniform, ports, warnings, verdicts } = view;
  return {
    selected: selected === undefined ? "" : routeTitle(selected),
    isDeclared,
    shares: (isUniform ? shares : []).map(({ key, share, endpoints, level }) => ({
      tags: level === undefined ? key : `${key} (fallback ${level})`,
      percent: percentText(share),
      endpoints,
    })),
    ports: alikePorts(ports).map(({ title, endpoints }) => ({
      title,
      endpoints: formatIdList(endpoints.map(({ workload: id, percent }) => `${id} ${percent}`)),
    })),
    notes: failoverNotes(view).map(toSentence),
    warnings: warnings.map(({ message }) => toSentence(message)),
    candidates: verdicts.map((verdict) => ({
      name: routeTitle(verdict.route),
      isSelected: verdict.outcome === "selected",
      rank: rankText(verdict),
      reason: verdict.reason,
    })),
  };
}

function toSentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}

const NAMES_SHOWN = 30;

/** Returns the names that contain `text`, with prefix matches first. */
export function namesAnswer(
  fleetView: FleetView,
  { text, kind }: { readonly text: string; readonly kind: "workload" | "service" },
): readonly string[] {
  const { estate } = fleetView;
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
