/**
 * Applies filters to recorded flows. The flow-keeper selects only by labels and ids, so the other
 * conditions are applied to its answer, which also covers deleted pods and containers.
 */
import { type ObservedFlow, protocolOf, recordedPort, type Source } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { formatSelector, hasPositiveTerm, matches, type SelectorSpec } from "@ringwall/labels";
import type { FlowRecord } from "@ringwall/wire";
import { parseConnectionTarget } from "../explain/connection-query.ts";
import type { FilterableWorkload, FilterWord } from "./filter-terms.ts";
import {
  FIELDS,
  keyOf,
  matchesFilter,
  parseFilter,
  testsKey,
  type WorkloadFilter,
} from "./workload-filter.ts";

/** A test for recorded flows. */
export type FlowMatcher = (flow: ObservedFlow) => boolean;

/** The filters for the two ends of flows, as typed. Blank text matches everything. */
export interface FlowEnds {
  /** A filter for the workloads that recorded the flows. */
  readonly selector: string;
  /** The id of the workload that recorded them. */
  readonly workload: string;
  /** A filter for the remote end. */
  readonly peer: string;
}

interface MatchOptions {
  /** Also matches a deleted workload that fails only on facts that were deleted with it. */
  readonly keepsUndecided?: boolean;
}

/** The labels of the workloads that flow records name, by id. Some may have been deleted since. */
export type RecordedLabels = Map<string, Readonly<Record<string, string>>>;

const PORT_MAX = 65_535;
/** The ids in one request must leave room in a NATS message of 1 MB. */
const MAX_ID_BYTES = 768 * 1024;
/** The bytes that encode an id's field number and length. */
const ID_OVERHEAD = 3;
/** `flows db-1` asks about one workload, and must not include the flows of `db-10`. */
const ONE_END = { areIdsExact: true } as const;

/** Adds the workloads at both ends of a record's flows. */
export function addRecordedLabels(known: RecordedLabels, record: FlowRecord): void {
  known.set(record.workload, record.labels);
  for (const { workload, labels } of record.parties) {
    if (workload !== "" && !known.has(workload)) known.set(workload, labels);
  }
}

/** Returns the registered workloads, followed by the deleted ones that the records name. */
export function withRecordedWorkloads(
  fleet: readonly FilterableWorkload[],
  recorded: RecordedLabels,
): FilterableWorkload[] {
  const ids = new Set(fleet.map(({ id }) => id));
  const deleted = [...recorded].filter(([id]) => !ids.has(id));
  return [...fleet, ...deleted.map(([id, labels]) => deletedWorkload(id, labels))];
}

function deletedWorkload(id: string, labels: FilterableWorkload["labels"]): FilterableWorkload {
  return { id, labels, mode: "", state: "", isDeleted: true };
}

/** Returns a filter without the terms that only a registered workload can satisfy. */
function withoutLiveTerms(
  filter: WorkloadFilter,
  fleet: readonly FilterableWorkload[],
  { hasAddress }: { readonly hasAddress: boolean },
): WorkloadFilter {
  const nodes = new Set(fleet.map(({ node }) => node));
  const isLive = (word: FilterWord) =>
    word.kind === "address" ? !hasAddress : word.kind === "part" && nodes.has(word.id);
  const kept = Object.entries(filter.selector).filter(
    ([key]) => !FIELDS.includes(keyOf(key)) || filter.shadowed.includes(keyOf(key)),
  );
  return {
    ...filter,
    selector: Object.fromEntries(kept),
    terms: filter.terms.filter(({ isNegated, words }) => isNegated || !words.some(isLive)),
  };
}

/** Splits the terms with `=` into those that the flow-keeper can apply, and the others. */
function splitSelector(selector: SelectorSpec): { labels: SelectorSpec; rest: SelectorSpec } {
  const pick = (isField: boolean) =>
    Object.fromEntries(
      Object.entries(selector).filter(([key]) => FIELDS.includes(keyOf(key)) === isField),
    );
  const labels = pick(false);
  return hasPositiveTerm(labels) ? { labels, rest: pick(true) } : { labels: {}, rest: selector };
}

/** Returns the `FlowQuery.selector` for a filter. Throws OperatorError `usage`. */
export function recorderSelector(text: string): string {
  return formatSelector(splitSelector(parseFilter(text, []).selector).labels);
}

/** True if `recorderSelector` is only part of the filter. Throws OperatorError `usage`. */
export function recorderNeedsFleet(text: string): boolean {
  const { selector, terms } = parseFilter(text, []);
  return terms.length > 0 || Object.keys(splitSelector(selector).rest).length > 0;
}

/** True if a flow does not hold all that `peerMatcher` needs. Throws OperatorError `usage`. */
export function peerNeedsFleet(text: string): boolean {
  const filter = parseFilter(text, []);
  const words = filter.terms.flatMap((term) => term.words);
  return words.some(({ kind }) => kind === "part") || FIELDS.some((key) => testsKey(filter, key));
}

/** Tests the workloads that `recorderSelector` selected. Throws OperatorError `usage`. */
export function recorderMatcher(
  text: string,
  fleet: readonly FilterableWorkload[],
  { keepsUndecided = false }: MatchOptions = {},
): (id: string) => boolean {
  if (!recorderNeedsFleet(text)) return () => true;
  const parsed = parseFilter(text, fleet, ONE_END);
  const filter = { ...parsed, selector: splitSelector(parsed.selector).rest };
  const forDeleted = keepsUndecided
    ? withoutLiveTerms(filter, fleet, { hasAddress: false })
    : filter;
  const byId = new Map(fleet.map((workload) => [workload.id, workload]));
  return (id) => {
    const workload = byId.get(id) ?? deletedWorkload(id, {});
    return matchesFilter(workload.isDeleted ? forDeleted : filter, workload);
  };
}

/** True if one request to the flow-keeper can carry all of these workload ids. */
export function idsFitInRequest(ids: readonly string[]): boolean {
  return ids.reduce((bytes, id) => bytes + id.length + ID_OVERHEAD, 0) <= MAX_ID_BYTES;
}

/**
 * Returns the flow-keeper's filter for groups of flows, or undefined if no workload matches. Throws
 * OperatorError `usage`, also if the ids do not fit in a request.
 */
export function flowGroupFilter(
  text: string,
  fleet: readonly FilterableWorkload[],
): { readonly selector: string; readonly ids: string[] } | undefined {
  const selector = recorderSelector(text);
  if (!recorderNeedsFleet(text)) return { selector, ids: [] };
  const wanted = splitSelector(parseFilter(text, []).selector).labels;
  const ids = fleet
    .filter(({ labels }) => selector === "" || matches(wanted, labels))
    .map(({ id }) => id)
    .filter(recorderMatcher(text, fleet));
  if (!idsFitInRequest(ids)) {
    const many = ids.length.toLocaleString("en");
    throw new OperatorError("usage", `${many} workloads are too many to group; narrow the filter`, {
      hint: "a filter of just labels, such as env=prod, has no such limit",
    });
  }
  // The service reads an empty list as "all workloads".
  return ids.length === 0 ? undefined : { selector, ids };
}

/**
 * Matches flows by their remote end, with the labels of its verdict and the address that it had. A word also
 * matches a destination's domain name, and `group:NAME` an address group. Throws OperatorError `usage`.
 */
export function peerMatcher(
  text: string,
  fleet: readonly FilterableWorkload[],
  { keepsUndecided = false }: MatchOptions = {},
): FlowMatcher {
  if (text.trim() === "") return () => true;
  const filter = parseFilter(text, fleet, ONE_END);
  const forDeleted = keepsUndecided
    ? withoutLiveTerms(filter, fleet, { hasAddress: true })
    : filter;
  const byId = new Map(fleet.map((workload) => [workload.id, workload]));
  const isPeer = ({ cidr, party: { workload: id, labels, addressGroup }, names = [] }: Source) => {
    const now = byId.get(id) ?? { id, mode: "", state: "", isDeleted: id !== "" };
    return matchesFilter(now.isDeleted ? forDeleted : filter, {
      ...now,
      labels,
      addresses: [cidr],
      addressGroup,
      names,
    });
  };
  // Flows share their sources, so each source is tested once.
  const known = new WeakMap<Source, boolean>();
  return ({ source }) => {
    const result = known.get(source) ?? isPeer(source);
    known.set(source, result);
    return result;
  };
}

/**
 * Returns the filters for the denials that a list of one direction leaves out. A connection that its
 * source drops never reaches the destination, so only one end records it. The first entry keeps each
 * filter on its end. If only the recording workloads are filtered, the second has their own denials.
 */
export function otherDirectionEnds(ends: FlowEnds): FlowEnds[] {
  const own = `${ends.selector} ${ends.workload}`.trim();
  const swapped = { selector: ends.peer, workload: "", peer: own };
  return own !== "" && ends.peer.trim() === "" ? [swapped, ends] : [swapped];
}

/**
 * Matches flows by destination port: `443` for any protocol, `53/udp` or `icmp`. Blank text matches
 * every flow. Throws OperatorError `usage`.
 */
export function portMatcher(text: string): FlowMatcher {
  const wanted = text.trim();
  if (wanted === "") return () => true;
  if (/^\d+$/.test(wanted) && Number(wanted) <= PORT_MAX) {
    return ({ protocol, port }) => recordedPort(protocol, port) === Number(wanted);
  }
  const target = parseConnectionTarget(wanted);
  return ({ protocol, port }) =>
    protocolOf(protocol) === target.protocol &&
    (recordedPort(protocol, port) ?? target.port) === target.port;
}
