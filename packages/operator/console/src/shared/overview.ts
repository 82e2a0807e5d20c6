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

/** An issue that needs an operator's attention. */
export interface Issue {
  readonly kind: string;
  /** The heading of its kind. */
  readonly title: string;
  readonly tone: "bad" | "warn" | "quiet";
  /** What the issue is about, such as a workload id or a document path. */
  readonly subject: string;
  /** The screen that shows the subject, if there is one. */
  readonly link:
    | { readonly view: "workloads" | "services"; readonly id: string }
    | { readonly view: "workloads"; readonly filter: string }
    | undefined;
  /** Description from the component that reported the issue. */
  readonly caption: string;
  /** Further lines, such as the cause or the remedy. */
  readonly details: readonly string[];
  /** CLI arguments, without `ringwall`, that show details or fix the issue. */
  readonly command: string;
}

/** Data for the overview screen. */
export interface OverviewAnswer {
  /** Number of registered workloads. Undefined while the registrar is unreachable. */
  readonly total: number | undefined;
  /** True during the initial load, when missing data may still arrive. */
  readonly isReading: boolean;
  /** True until every source of issues has answered or failed. */
  readonly areIssuesLoading: boolean;
  /** Undefined if agent states are unknown. */
  readonly states: Counts | undefined;
  /** Undefined if the registry or the configuration is unknown. */
  readonly modes: Counts | undefined;
  /** How many workloads in enforced mode may not be filtered. */
  readonly unfiltered: number;
  /** Undefined if there is no commit or it is unknown. `isEmpty` is true in the first case. */
  readonly arrival: LatestRollout | undefined;
  readonly isEmpty: boolean;
  /** The most urgent come first. */
  readonly needs: readonly Issue[];
  /** Number of issues omitted from `needs`. */
  readonly moreNeeds: number;
  /** Data that could not be read, with the reasons. */
  readonly notKnown: readonly { readonly what: string; readonly why: string }[];
}
