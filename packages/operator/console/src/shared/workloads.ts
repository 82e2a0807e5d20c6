import type { RouteAnswer } from "./explain.ts";

/** One workload in a list. */
export interface WorkloadRow {
  readonly id: string;
  readonly labels: readonly (readonly [key: string, value: string])[];
  readonly addresses: readonly string[];
  readonly mode: string;
  readonly isQuarantined: boolean;
  /** True for a guest whose rules may not be in force. */
  readonly isUnfiltered: boolean;
  /** True if its agent only writes rules to a file. False for the example, which has one notice. */
  readonly isNotEnforcing: boolean;
  /** Undefined if unknown. */
  readonly state: string | undefined;
  readonly detail: string;
  readonly version: number;
  readonly acked: number;
  /** Time of the agent's latest message, refreshed every minute. 0 if unknown. */
  readonly seenUnixMs: number;
  /** Empty if unknown. */
  readonly agentVersion: string;
}

/** Returns the mode to display, which is `enforced` only if the rules are in force. */
export function shownMode({
  mode,
  isUnfiltered,
  isNotEnforcing,
}: Pick<WorkloadRow, "mode" | "isUnfiltered" | "isNotEnforcing">): string {
  if (mode !== "enforced") return mode;
  if (isNotEnforcing) return "not enforcing";
  return isUnfiltered ? "unfiltered" : mode;
}

/** One page of the workload list. */
export interface WorkloadsAnswer {
  readonly total: number;
  /** True during the initial load, when missing data may still arrive. */
  readonly isReading: boolean;
  readonly matched: number;
  /** True if some ids do not fit beside the labels, as those of containers and pods. */
  readonly hasLongIds: boolean;
  /** Counts of matching workloads by state. Undefined if states are unknown. */
  readonly states: Readonly<Record<string, number>> | undefined;
  /** The filter's parse error, or empty. On error, the list uses the filter's valid prefix. */
  readonly filterProblem: string;
  /** Index of the first row. */
  readonly from: number;
  readonly rows: readonly WorkloadRow[];
}

/** A rule that is in force for a workload. */
export interface RuleRow {
  readonly name: string;
  /** `admin`, `ordinary` or `baseline`. */
  readonly tier: string;
  /** `allow`, `deny` or `pass`. */
  readonly action: string;
  /** True for the rule by which ordinary rulesets deny what they do not allow. */
  readonly isClosing: boolean;
  /** The document that defines the rule. Empty if the current configuration lacks the rule. */
  readonly document: string;
  /** The peers as written in the document. */
  readonly peers: readonly string[];
  /** The domain patterns among them, if there are any. */
  readonly domains?: readonly string[];
  readonly ports: string;
  /** `until T` or `ended at T`, if it expires. */
  readonly deadline?: string;
  /** The first workloads that the rule matches. `moreCallers` counts the rest. */
  readonly callers: readonly string[];
  readonly moreCallers: number;
  /** Matched prefixes that belong to no workload. */
  readonly prefixes: readonly string[];
}

/** How one outbound service of a workload is routed. */
export interface RouteRow extends RouteAnswer {
  readonly service: string;
  /** The virtual addresses and ClusterIPs at which the route takes calls. */
  readonly addresses: readonly string[];
}

/** A workload's routes. `more` counts those that are not listed. */
export interface WorkloadRoutes {
  readonly rows: readonly RouteRow[];
  readonly more: number;
}

/** One version of a workload's policy. */
export interface VersionRow {
  readonly version: number;
  readonly timeUnixMs: number;
  readonly commit: number;
  readonly changes: readonly string[];
  readonly note: string;
}

/** Data for the workload detail screen. */
export interface WorkloadAnswer {
  readonly row: WorkloadRow;
  /** The host of a guest or of a host-network pod. Else empty. */
  readonly host: string;
  readonly labels: readonly {
    readonly key: string;
    readonly value: string;
    readonly source: string;
  }[];
  readonly modeSource: string;
  /** For a host that stays enforced despite the inventory, what the inventory says. Else empty. */
  readonly keptThough: string;
  /** Describes who can connect without a rule. Empty if the mode is unknown. */
  readonly reachNote: string;
  /** Describes what the workload can send despite its outbound rules. */
  readonly sendNote: string;
  /** Says whether a quarantine is in force. Empty without one. */
  readonly quarantine: string;
  /** Says that a guest's host is quarantined or masquerades it. Otherwise empty. */
  readonly hostNote: string;
  readonly services: readonly { readonly service: string; readonly ports: string }[];
  readonly facts: readonly (readonly [name: string, value: string])[];
  /** Inbound rules, in evaluation order. */
  readonly rules: Loadable<readonly RuleRow[]>;
  readonly outbound: Loadable<readonly RuleRow[]>;
  readonly routes: Loadable<WorkloadRoutes>;
  readonly versions: Loadable<readonly VersionRow[]>;
}

/** A value that may be loading, loaded or failed. */
export type Loadable<Value> =
  | { readonly state: "loading" }
  | { readonly state: "known"; readonly value: Value }
  | { readonly state: "problem"; readonly problem: import("./queries.ts").Problem };
