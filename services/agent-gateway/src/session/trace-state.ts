/** Tracing state for the delivery of one VERSIONS record to the agents that it affects. */
export interface ChangeTrace {
  /** Traceparent of the log record; undefined if it was not traced. */
  readonly parent: string | undefined;
  /** Traceparent of the `deliver` span; undefined if the record was not traced. */
  readonly trace: string | undefined;
  /** The record's commit id in hex; empty if there is none. */
  readonly commit: string;
  readonly sequence: number;
  /** Monotonic and wall-clock time at which the gateway read the record. */
  readonly sinceMs: number;
  readonly seenUnixMs: number;
  /** Wall-clock time at which the record was stored. The delivery's spans start here. */
  readonly sinceUnixMs: number;
  /** Wall-clock time at which the causing commit was stored; 0 if no commit caused the change. */
  readonly commitUnixMs: number;
  /**
   * Number of outstanding pushes and queued sessions. The `deliver` span ends when it reaches 0.
   */
  open: number;
  acked: number;
}

/** The span of a push for a host's guests. Its parent is the first traced change that it delivers. */
export interface GuestPushSpan extends DueChange {
  readonly trace: string;
  readonly host: string;
  readonly guests: number;
}

/** The newest change due to an agent, with span links to the older changes coalesced into it. */
export interface DueChange {
  readonly change: ChangeTrace;
  readonly links: readonly string[];
}
