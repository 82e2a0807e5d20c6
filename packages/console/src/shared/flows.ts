/** The gaps in the flow data of some workloads. */
export interface FlowGaps {
  /** Number of workloads with gaps. */
  readonly workloads: number;
  /** Number of gaps, including those that `listed` omits. */
  readonly total: number;
  readonly listed: readonly {
    readonly workload: string;
    readonly reason: string;
    readonly fromUnixMs: number;
    readonly untilUnixMs: number;
  }[];
}
