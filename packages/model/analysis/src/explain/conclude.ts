/** Turns the verdicts of both ends into one explanation. */
import { type BitSet, EMPTY } from "../connections/bit-set.ts";
import type { ConnectionEnd, EndReport } from "./connection-end.ts";
import type { Path } from "./connection-paths.ts";
import type { ConnectionExplanation, OutboundExplanation } from "./explanation.ts";
import { allowReason, denyReason, reasonFor } from "./reasons.ts";
import type { ResolvedEnd } from "./resolve-ends.ts";

/** The evaluated paths of a connection. An end is undefined if it has no rules to ask. */
interface Evaluation {
  readonly paths: readonly Path[];
  readonly inbound: ConnectionEnd | undefined;
  readonly outbound: ConnectionEnd | undefined;
  readonly source: ResolvedEnd;
  readonly unfiltered: readonly ("source" | "destination")[];
}

type Conclusion = Omit<ConnectionExplanation, "mode" | "addresses">;

/** One end with the rules that decided there. */
interface ReportedEnd {
  readonly end: ConnectionEnd;
  readonly report: EndReport;
}

/** Decides whether a connection passes, and names the end and the rules that are responsible. */
export function conclude(evaluation: Evaluation): Conclusion {
  const { paths, inbound, outbound, unfiltered } = evaluation;
  const filtersIn = isEnforced(inbound) && !unfiltered.includes("destination");
  const filtersOut = isEnforced(outbound) && !unfiltered.includes("source");
  const isStoppedOut = ({ sent }: Path) => filtersOut && sent === EMPTY;
  const isStoppedIn = ({ accepted }: Path) => filtersIn && accepted === EMPTY;
  const passing = paths.filter((path) => !isStoppedOut(path) && !isStoppedIn(path));
  const isAllowed = paths.some((path) => path.isAllowed);
  // Each end may allow only paths that the other denies. The destination is then asked only about
  // those that reach it, so that one of the ends reports a denial.
  const left = passing.length > 0 ? passing : paths.filter((path) => !isStoppedOut(path));
  const relevant = isAllowed || left.length === 0 ? paths : left;
  const arriving = relevant.filter((path) => path.sent !== EMPTY);
  const into =
    inbound &&
    reportOf(inbound, isAllowed || arriving.length === 0 ? relevant : arriving, "sources");
  // If nothing passes, the source's denials count too: an exemption there can open such a path.
  const leaving = passing.length > 0 ? relevant : paths;
  const out = outbound && reportOf(outbound, leaving, "destinations");
  const exempted = [out, into].flatMap((each) => each?.report.exempted ?? []);
  const common = {
    ...(exempted.length > 0 && { exempted }),
    uncovered: [],
    rules: into?.report.rules ?? [],
    ...(into?.report.nearest && { nearest: into.report.nearest }),
    ...(into && into.report.passedBy.length > 0 && { passedBy: into.report.passedBy }),
    ...(into?.report.deniedBy && { inboundDeniedBy: into.report.deniedBy }),
    ...(out && { outbound: explainOutbound(out, leaving) }),
  };
  if (isAllowed) return { ...common, ...concludeAllowed(paths, into, out) };
  const denying = [out, into].filter((each) => each?.report.allowed === EMPTY);
  const isFiltering = (each?: ReportedEnd) => (each === out ? filtersOut : filtersIn);
  const decisive = denying.find(isFiltering) ?? denying[0];
  const deniedBy = decisive?.report.deniedBy;
  const why = decisive === undefined ? "" : whyDenied(evaluation, decisive);
  const denied = { ...common, ...(deniedBy && { deniedBy }) };
  if (passing.length === 0)
    return { ...denied, allowed: false, by: "none", ...reasonFor("denied", why) };
  const reason = reasonFor(`passes in ${decisive?.end.query.local.mode} mode`, why);
  return { ...denied, allowed: true, by: "mode", ...reason };
}

function concludeAllowed(
  paths: readonly Path[],
  into: ReportedEnd | undefined,
  out: ReportedEnd | undefined,
): Pick<Conclusion, "allowed" | "by" | "uncovered" | "deniedBy" | "reason"> {
  const covered = union(paths.map(({ isAllowed, accepted }) => (isAllowed ? accepted : EMPTY)));
  const asked = union(paths.map(({ sources }) => sources));
  const uncovered = into?.end.query.remote.textsOf(asked & ~covered) ?? [];
  const but = uncovered.length === 0 ? "" : `, but not from ${uncovered.join(", ")}`;
  const reasons = [
    ...(into ? [`${allowReason(into.report)}${but}`] : []),
    ...(out ? [`outbound, ${explainOutbound(out, paths).reason}`] : []),
  ];
  const deniedBy = [out, into].find((each) => each?.report.deniedBy?.rule)?.report.deniedBy;
  const reason = reasons.join("; ") || "allowed by default: the source has no outbound rules";
  return { allowed: true, by: "rule", uncovered, ...(deniedBy && { deniedBy }), reason };
}

function whyDenied({ source, outbound }: Evaluation, { end, report }: ReportedEnd): string {
  if (end === outbound) return `at the source, ${denyReason(report)}`;
  const isExpired = source.holders.some(({ workload }) => workload.presence === "expired");
  if (source.addresses.length === 0 || (isExpired && report.deniedBy?.rule === undefined)) {
    return source.holders.some(({ isWithdrawn }) => isWithdrawn)
      ? `no Containers document admits ${source.name}, so it is no rule's peer`
      : `${source.name} has no address that could be a peer`;
  }
  return `${outbound === undefined ? "" : "at the destination, "}${denyReason(report)}`;
}

function explainOutbound(
  { end, report }: ReportedEnd,
  paths: readonly Path[],
): OutboundExplanation {
  const { local, remote } = end.query;
  const { rules, passedBy, deniedBy, nearest } = report;
  const allowed = report.allowed !== EMPTY;
  const asked = union(paths.map(({ destinations }) => destinations));
  const uncovered = allowed ? remote.textsOf(asked & ~report.allowed) : [];
  const but = uncovered.length === 0 ? "" : `, but not to all of ${end.query.remoteName}`;
  return {
    workload: local.workload.id,
    mode: local.mode,
    allowed,
    rules,
    passedBy,
    ...(deniedBy && { deniedBy }),
    ...(nearest && { nearest }),
    uncovered,
    reason: allowed ? `${allowReason(report)}${but}` : denyReason(report),
  };
}

function reportOf(
  end: ConnectionEnd,
  paths: readonly Path[],
  remote: "sources" | "destinations",
): ReportedEnd {
  const probes = paths.map((path) => ({ port: path.span.start, peers: path[remote] }));
  return { end, report: end.report(probes) };
}

function isEnforced(end: ConnectionEnd | undefined): boolean {
  return end?.query.local.mode === "enforced";
}

function union(sets: readonly BitSet[]): BitSet {
  return sets.reduce((all, set) => all | set, EMPTY);
}
