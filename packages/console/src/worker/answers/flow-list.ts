import type { ObservedFlow } from "@ringwall/analysis";
import { hasNeverEnforced } from "@ringwall/analysis";
import { messageOf } from "@ringwall/basics";
import {
  type FlowMatcher,
  type FlowRow,
  flowRowKey,
  parseDuration,
  peerMatcher,
  portMatcher,
  rowKey,
  ruleNames,
  toFlowRows,
} from "@ringwall/client";
import { parseBoundedSelector } from "@ringwall/labels";
import {
  FLOWS_PER_PAGE,
  type FlowFilterProblems,
  type FlowListAnswer,
  type FlowParams,
  type FlowQueries,
  type FlowTableRow,
  type FlowVerdictText,
} from "../../shared/flows.ts";
import { csvLine } from "../csv.ts";
import { type FleetView, hasFileBackend } from "../fleet-view.ts";
import { type FlowSelection, type FlowStore, gapsOf, type LoadedFlows } from "../flow-store.ts";
import type { LiveFleet } from "../live-fleet.ts";

const CSV_HEADER = [
  "source",
  "destination",
  "peer addresses",
  "port",
  "verdict",
  "rule",
  "connections",
  "open",
  "last seen",
  "note",
];
const VERDICTS: Readonly<Record<string, FlowVerdictText>> = {
  ALLOWED: "allowed",
  ALWAYS_ACCEPTED: "always accepted",
};
const UNKNOWN_NOTES = { inbound: "no interface recorded", outbound: "no name recorded" };
const NOTES: Readonly<Record<string, string>> = {
  UNANSWERED: "unanswered",
  EPHEMERAL: "past ephemeral port",
};

/** The data sources of the Flows screen. */
export interface FlowSources {
  readonly flows: FlowStore;
  readonly live: LiveFleet;
  readonly fleetView: FleetView;
}

/** The parsed filters. `selection` is undefined if one of them is invalid. */
interface FlowFilter {
  readonly selection: FlowSelection | undefined;
  readonly isWanted: FlowMatcher;
  readonly problems: FlowFilterProblems;
}

/** Parses the screen's filters. */
export function readFlowFilter(params: FlowParams): FlowFilter {
  const problems: FlowFilterProblems = {};
  const read = <Value>(name: "selector" | "peer" | "port", parse: (text: string) => Value) => {
    try {
      return parse(params[name]);
    } catch (error) {
      problems[name] = messageOf(error);
      return undefined;
    }
  };
  read("selector", parseBoundedSelector);
  const [isPeer, isPort] = [read("peer", peerMatcher), read("port", portMatcher)];
  const windowMs = parseDuration(params.since);
  if (windowMs === undefined) problems.since = "write a time such as 90m, 24h or 7d";
  const { selector, workload, outbound, onlyNotAllowed } = params;
  const isValid = windowMs !== undefined && Object.keys(problems).length === 0;
  return {
    selection: isValid
      ? { windowMs, selector: selector.trim(), workload, outbound, onlyNotAllowed }
      : undefined,
    isWanted: (flow) => isPeer?.(flow) === true && isPort?.(flow) === true,
    problems,
  };
}

/** Returns a cache key for the flows that the filters select, and keeps them loading. */
export function flowStamp(flows: FlowStore, params: FlowParams): string {
  const { selection } = readFlowFilter(params);
  return selection === undefined ? "invalid" : flows.stamp(selection);
}

/** The number of rows of each workload. Only the rows of the page on screen are built. */
const rowCounts = new WeakMap<
  LoadedFlows,
  { readonly filter: string; readonly counts: number[] }
>();

/** Returns one page of rows, in the CLI's order. Undefined while loading. Throws DataUnavailableError. */
export function flowListAnswer(
  sources: FlowSources,
  ask: FlowQueries["flowList"]["ask"],
): FlowListAnswer | undefined {
  const { selection, isWanted, problems } = readFlowFilter(ask);
  if (selection === undefined)
    return { problems, page: 1, rows: [], total: 0, isComplete: true, gaps: gapsOf([]) };
  const loaded = sources.flows.read(selection);
  if (loaded === undefined) return undefined;
  const counts = countRows(loaded, JSON.stringify([ask.peer, ask.port]), isWanted);
  const total = counts.reduce((sum, each) => sum + each, 0);
  const lastPage = Math.max(1, Math.ceil(total / FLOWS_PER_PAGE));
  const page = loaded.isComplete ? Math.min(ask.page, lastPage) : ask.page;
  const rows: FlowTableRow[] = [];
  let skip = (page - 1) * FLOWS_PER_PAGE;
  for (const [at, count] of counts.entries()) {
    if (rows.length === FLOWS_PER_PAGE) break;
    if (skip < count) {
      const own = tableRows(sources, loaded, loaded.workloads[at] ?? "", isWanted);
      rows.push(...own.slice(skip, skip + FLOWS_PER_PAGE - rows.length));
    }
    skip = Math.max(0, skip - count);
  }
  return {
    problems,
    page,
    rows,
    total,
    isComplete: loaded.isComplete,
    gaps: gapsOf(loaded.missing),
  };
}

function countRows(loaded: LoadedFlows, filter: string, isWanted: FlowMatcher): readonly number[] {
  const known = rowCounts.get(loaded);
  const counts = known?.filter === filter ? known.counts : [];
  rowCounts.set(loaded, { filter, counts });
  for (const workload of loaded.workloads.slice(counts.length)) {
    counts.push(new Set(flowsOf(loaded, workload, isWanted).map(flowRowKey)).size);
  }
  return counts;
}

function flowsOf(
  { table, span }: LoadedFlows,
  workload: string,
  isWanted: FlowMatcher,
): ObservedFlow[] {
  return [...table.flowsTo(workload, span)].filter(isWanted);
}

/** Returns the rows of one workload's flows. */
export function tableRows(
  sources: FlowSources,
  loaded: LoadedFlows,
  workload: string,
  isWanted: FlowMatcher,
): FlowTableRow[] {
  const { live, fleetView } = sources;
  const names = fleetView.cached("rule-names", `${live.configuration.stamp}`, () => {
    const known = live.configuration.value;
    return known === undefined ? new Map<string, string>() : ruleNames(known.configuration);
  });
  const flows = flowsOf(loaded, workload, isWanted);
  const peers = new Set(flows.filter(({ source }) => source.party.workload !== "").map(flowRowKey));
  const { direction } = loaded.table;
  const denial = denialText(sources, workload);
  return toFlowRows(workload, direction, flows, names).map((row: FlowRow) => {
    const peer = direction === "inbound" ? row.from : row.to;
    const key = rowKey(peer, row.target, row.names);
    const unknown = row.verdict === "UNKNOWN" ? UNKNOWN_NOTES[direction] : "";
    const isNotAllowed = row.verdict === "NOT_ALLOWED";
    return {
      id: `${workload} ${key}`,
      from: row.from,
      to: row.to,
      isPeerWorkload: peers.has(key),
      ...(row.names && { names: row.names }),
      addresses: row.addresses,
      port: row.protocol ?? row.target,
      verdict: isNotAllowed ? denial : (VERDICTS[row.verdict] ?? "unknown"),
      isNotAllowed,
      rule: row.deniedBy ?? row.allowedBy ?? "",
      connections: row.connections,
      open: row.open,
      lastUnixMs: Date.parse(row.last),
      note: [unknown, NOTES[row.answer]].filter(Boolean).join(", "),
    };
  });
}

/** The record holds the rules' verdict and no mode, so the workload's current mode decides. */
function denialText({ live, fleetView }: FlowSources, workload: string): FlowVerdictText {
  if (live.isReading || !fleetView.areStatesKnown) return "not allowed";
  const modes = fleetView.cached(
    "modes",
    fleetView.stamp,
    () => new Map(fleetView.members?.map(({ id, mode }) => [id, mode])),
  );
  const mode = modes.get(workload) ?? "";
  if (mode === "") return "not allowed";
  const isOpen =
    mode !== "enforced" ||
    hasFileBackend(fleetView.statusOf(workload)) ||
    hasNeverEnforced(fleetView.estate?.records.get(workload), fleetView.statusOf(workload));
  return isOpen ? "would be denied" : "denied";
}

/** Returns every row as CSV, or undefined until all flows have arrived. Throws DataUnavailableError. */
export function flowCsvAnswer(
  sources: FlowSources,
  ask: FlowParams,
): FlowQueries["flowCsv"]["answer"] | undefined {
  const { selection, isWanted } = readFlowFilter(ask);
  const loaded = selection && sources.flows.read(selection);
  if (loaded?.isComplete !== true || sources.live.isReading) return undefined;
  const parts = loaded.workloads.map((workload) =>
    tableRows(sources, loaded, workload, isWanted)
      .map(({ from, to, addresses, port, verdict, rule, connections, open, lastUnixMs, note }) =>
        csvLine([
          from,
          to,
          addresses.join(" "),
          port,
          verdict,
          rule,
          `${connections}`,
          `${open}`,
          new Date(lastUnixMs).toISOString(),
          note,
        ]),
      )
      .join(""),
  );
  return {
    name: loaded.missing.length === 0 ? "flows.csv" : "flows-with-gaps.csv",
    file: new Blob([csvLine(CSV_HEADER), ...parts], { type: "text/csv" }),
  };
}
