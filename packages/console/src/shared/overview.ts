/** Workload counts by state or mode. */
export type Counts = Readonly<Record<string, number>>;

/** Rollout progress of the latest commit. */
export interface LatestRollout {
  readonly sequence: number;
  readonly author: string;
  readonly message: string;
  readonly timeUnixMs: number;
  /** Undefined if unknown. */
  readonly progress:
    | {
        /** True if every online host has the commit. */
        readonly done: boolean;
        /** Number of affected hosts. `acked` counts those that have acknowledged the commit. */
        readonly agents: number;
        readonly acked: number;
        /** Affected hosts that are offline and have not acknowledged it. */
        readonly offline: number;
      }
    | undefined;
}

/** Kinds of issue, most severe first. */
export const ISSUE_KINDS = [
  "held",
  "server",
  "pods-held",
  "degraded",
  "not-enforcing",
  "agent-held",
  "unknown",
  "frozen",
  "waiting",
  "refused-row",
  "kept",
  "unmatched",
] as const;

/** An issue that needs an operator's attention. */
export interface Issue {
  readonly kind: (typeof ISSUE_KINDS)[number];
  /** What the issue is about, such as a workload id or a document path. */
  readonly subject: string;
  /** True if `subject` is a workload. */
  readonly isWorkload: boolean;
  /** Description from the component that reported the issue. */
  readonly caption: string;
  /** CLI arguments, without `ringwall`, that show details or fix the issue. */
  readonly command: string;
}

/** Data for the overview screen. */
export interface OverviewAnswer {
  /** Number of registered workloads. Undefined while the registrar is unreachable. */
  readonly total: number | undefined;
  /** True during the initial load, when missing data may still arrive. */
  readonly isReading: boolean;
  /** Undefined if agent states are unknown. */
  readonly states: Counts | undefined;
  /** Undefined if the registry or the configuration is unknown. */
  readonly modes: Counts | undefined;
  /** How many workloads in enforced mode may not be filtered. */
  readonly unfiltered: number;
  /** Undefined if there is no commit or it is unknown. `isEmpty` is true in the first case. */
  readonly arrival: LatestRollout | undefined;
  readonly isEmpty: boolean;
  readonly needs: readonly Issue[];
  /** Number of issues omitted from `needs`. */
  readonly moreNeeds: number;
  /** Data that could not be read, with the reasons. */
  readonly notKnown: readonly { readonly what: string; readonly why: string }[];
}
