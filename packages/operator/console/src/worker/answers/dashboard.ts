import {
  cidrOf,
  destinationNames,
  isRevisionLabel,
  type Operator,
  readFlowSummary,
  ruleNames,
  targetText,
  unwrapResponse,
} from "@ringwall/client";
import { compareBytes } from "@ringwall/labels";
import { type BrokenFlow, FlowCheckVerdict, type GroupReadiness } from "@ringwall/wire";
import {
  type ApplicationProgress,
  type GroupVerdict,
  type NamedFlow,
  type ProgressAnswer,
  SUMMARY_DAYS,
  type SummaryAnswer,
} from "../../shared/dashboard.ts";
import { shownMode } from "../../shared/workloads.ts";
import type { FleetView } from "../fleet-view.ts";

const DAY_MS = 86_400_000;
const MAX_LISTED = 300;
/** Label keys that usually name an application, best first. */
const APPLICATION_KEYS = ["app", "app.kubernetes.io/name", "kubernetes.io/namespace", "service"];

/** Counts each application's workloads by mode. Undefined while the fleet is loading. */
export function progressAnswer(fleetView: FleetView, wanted: string): ProgressAnswer | undefined {
  if (fleetView.ruled === undefined) return undefined;
  const { by, keys, applicationKeys } = groupingOf(fleetView, wanted);
  const rows = (fleetView.members ?? [])
    .filter(({ effective }) => effective !== undefined)
    .map(({ labels, ...member }) => ({
      mode: shownMode(member),
      values: applicationKeys.map((key) => (Object.hasOwn(labels, key) ? (labels[key] ?? "") : "")),
    }));
  const applications = [...Map.groupBy(rows, ({ values }) => values.join(" ")).values()]
    .map((members): ApplicationProgress => {
      const count = (name: string) => members.filter(({ mode }) => mode === name).length;
      return {
        ...describeGroup(applicationKeys, members[0]?.values ?? []),
        workloads: members.length,
        enforced: count("enforced"),
        unfiltered: count("unfiltered") + count("not enforcing"),
        simulation: count("simulation"),
        visibility: count("visibility"),
      };
    })
    .sort(
      (a, b) =>
        b.workloads - b.enforced - (a.workloads - a.enforced) || compareBytes(a.name, b.name),
    );
  return { by, keys, applications: applications.slice(0, MAX_LISTED), count: applications.length };
}

/** Fetches the flow-keeper's summary. Undefined while the fleet is loading. */
export async function summaryAnswer(
  operator: Operator,
  fleetView: FleetView,
  wanted: string,
): Promise<SummaryAnswer | undefined> {
  const estate = fleetView.ruled;
  if (estate === undefined) return undefined;
  const { groupKeys: keys } = groupingOf(fleetView, wanted);
  const summary = await readFlowSummary(operator, { windowMs: SUMMARY_DAYS * DAY_MS, keys });
  const { groupCount, safeCount, unusedCount, unknownCount, missingCount } = summary;
  const names = ruleNames(estate.configuration);
  return {
    computedUnixMs: Date.now(),
    groupCount,
    safeCount,
    unusedCount,
    unknownCount,
    missingCount,
    installedUnixMs:
      summary.installedUnixS === undefined ? undefined : Number(summary.installedUnixS) * 1_000,
    groups: summary.groups.map((group) => groupVerdict(keys, group)),
    days: summary.days.map(({ day, denied, wouldBeDenied, missing }) => ({
      unixMs: day * DAY_MS,
      denied: Number(denied),
      wouldBeDenied: Number(wouldBeDenied),
      missing,
    })),
    topDenied: summary.topDenied.flatMap(({ flow, enforced }) =>
      flow === undefined ? [] : [{ ...namedFlow(flow), isEnforced: enforced }],
    ),
    unused: summary.unusedRules
      .filter(({ missing }) => missing === 0)
      .slice(0, MAX_LISTED)
      .map(({ id, outbound, workloads }) => ({
        id,
        name: names.get(id) ?? id,
        isOutbound: outbound,
        workloads,
      })),
  };
}

/** True if the flow-keeper holds sample data. The query selects no flows. */
export async function sampleAnswer(operator: Operator): Promise<boolean> {
  const request = { filter: { selector: "sample=none" } };
  return unwrapResponse("flow.list", await operator.call("flow.list", request)).sample;
}

/** An application is split by `env`, and its groups by `role`, if the fleet has those labels. */
function groupingOf(fleetView: FleetView, wanted: string) {
  const keys = fleetView.cached("application-keys", fleetView.rulesStamp, () => {
    const all = new Set(fleetView.estate?.workloads.flatMap(({ labels }) => Object.keys(labels)));
    return [...all].filter((key) => !isRevisionLabel(key)).sort(compareBytes);
  });
  const by =
    [wanted, ...APPLICATION_KEYS, "role"].find((key) => keys.includes(key)) ?? keys[0] ?? "app";
  const withKeys = (...more: readonly string[]) => [
    ...new Set([by, ...more.filter((key) => keys.includes(key))]),
  ];
  return { by, keys, applicationKeys: withKeys("env"), groupKeys: withKeys("env", "role") };
}

function describeGroup(keys: readonly string[], values: readonly string[]) {
  const present = values.filter((value) => value !== "");
  if (present.length === 0) return { name: `no ${keys[0]} label`, selector: "" };
  const terms = keys.map((key, at) => (values[at] ? `${key}=${values[at]}` : `${key}!=*`));
  const name = [...(values[0] === "" ? [`no ${keys[0]}`] : []), ...present].join(" / ");
  return { name, selector: terms.join(" ") };
}

function groupVerdict(keys: readonly string[], group: GroupReadiness): GroupVerdict {
  const { values, workloads, verdict, brokenCount, broken, missingCount, missing } = group;
  return {
    ...describeGroup(keys, values),
    workloads,
    verdict:
      verdict === FlowCheckVerdict.SAFE
        ? "safe"
        : verdict === FlowCheckVerdict.UNSAFE
          ? "unsafe"
          : "unknown",
    brokenCount,
    broken: broken && namedFlow(broken),
    missingCount,
    gap: missing === undefined ? "" : `${missing.workload}: ${missing.reason}`,
  };
}

function namedFlow({ workload, caller, flow, outbound }: BrokenFlow): NamedFlow {
  const cidr = flow === undefined ? "" : cidrOf(flow.source, flow.prefixLength);
  const [name] = flow === undefined ? [] : destinationNames(flow);
  const remote = caller?.workload || name || cidr.replace(/\/(?:32|128)$/, "");
  return {
    from: outbound ? workload : remote,
    to: outbound ? remote : workload,
    port: targetText(flow?.protocol ?? 0, flow?.port ?? 0),
    connections: Number(flow?.connections ?? 0n),
    lastUnixMs: Number(flow?.lastUnixS ?? 0n) * 1_000,
    workload,
    peer: remote,
    isOutbound: outbound,
  };
}
