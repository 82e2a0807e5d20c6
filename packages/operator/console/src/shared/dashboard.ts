/** The window of the overview's flow panels. It is the default window of `ringwall mode`. */
export const SUMMARY_DAYS = 7;

/** A set of workloads that share some label values. */
export interface LabelGroup {
  /** The label values, for display. */
  readonly name: string;
  /** Matches exactly the group. Empty if its workloads have none of the labels. */
  readonly selector: string;
  readonly workloads: number;
}

/** An application's workloads by mode. */
export interface ApplicationProgress extends LabelGroup {
  readonly enforced: number;
  /** Guests in enforced mode whose rules may not be in force. `enforced` leaves them out. */
  readonly unfiltered: number;
  readonly simulation: number;
  readonly visibility: number;
}

/** Progress towards enforcement. It needs no flow data. */
export interface ProgressAnswer {
  /** The label key that names an application. */
  readonly by: string;
  /** The label keys that `by` may be. */
  readonly keys: readonly string[];
  /** Those with the most workloads left to enforce come first. */
  readonly applications: readonly ApplicationProgress[];
  /** Number of applications, including unlisted ones. */
  readonly count: number;
}

/** A flow, with the filters that find it on the Flows screen. */
export interface NamedFlow {
  readonly from: string;
  readonly to: string;
  readonly port: string;
  readonly connections: number;
  readonly lastUnixMs: number;
  /** The workload that recorded the flow. */
  readonly workload: string;
  /** The other end: a workload id or a prefix. */
  readonly peer: string;
  readonly isOutbound: boolean;
}

/** Whether a group can be enforced without denying an observed flow. */
export interface GroupVerdict extends LabelGroup {
  readonly verdict: "safe" | "unsafe" | "unknown";
  /** Number of flows that enforcing would deny. `broken` has the most connections. */
  readonly brokenCount: number;
  readonly broken: NamedFlow | undefined;
  /** Number of workloads with gaps. `gap` describes one. */
  readonly missingCount: number;
  readonly gap: string;
}

/** The connections of one UTC day that no rule allowed. */
export interface DayOfDenials {
  readonly unixMs: number;
  readonly denied: number;
  readonly wouldBeDenied: number;
  /** Number of workloads with gaps on that day. */
  readonly missing: number;
}

/** The overview's data that comes from observed flows. Counts include unlisted entries. */
export interface SummaryAnswer {
  readonly computedUnixMs: number;
  readonly groups: readonly GroupVerdict[];
  readonly groupCount: number;
  readonly safeCount: number;
  readonly days: readonly DayOfDenials[];
  readonly topDenied: readonly (NamedFlow & { readonly isEnforced: boolean })[];
  /** Rules that no flow used although the flow data is complete. */
  readonly unused: readonly {
    readonly id: string;
    readonly name: string;
    readonly isOutbound: boolean;
    readonly workloads: number;
  }[];
  readonly unusedCount: number;
  /** Number of rules that no recorded flow used, but whose workloads have gaps. */
  readonly unknownCount: number;
  /** Number of workloads with gaps. */
  readonly missingCount: number;
  /** When the installation began, if that was within the window. */
  readonly installedUnixMs: number | undefined;
}
