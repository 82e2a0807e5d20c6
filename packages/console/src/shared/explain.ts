/** A rule that allows a connection. */
export interface AllowingRule {
  readonly name: string;
  readonly peers: string;
  readonly entries: string;
}

/** The verdict for one connection, with its explanation. */
export interface ConnectionAnswer {
  readonly verdict: "allowed" | "passes" | "denied";
  readonly mode: string;
  readonly reason: string;
  readonly rules: readonly AllowingRule[];
  /** Source addresses that no rule allows, although the source's other addresses are allowed. */
  readonly uncovered: readonly string[];
  /** Notes on how the destination's agent deviates from the rules. */
  readonly notes: readonly string[];
  readonly nearest: { readonly name: string; readonly misses: readonly string[] } | undefined;
}

/** A route that was considered for a caller. */
export interface RouteCandidate {
  readonly name: string;
  readonly isSelected: boolean;
  readonly rank: string;
  readonly reason: string;
}

/** How a service is routed for one caller. */
export interface RouteAnswer {
  /** Empty for the implicit route. */
  readonly selected: string;
  readonly isDeclared: boolean;
  readonly shares: readonly {
    readonly tags: string;
    readonly percent: number;
    readonly endpoints: number;
  }[];
  readonly candidates: readonly RouteCandidate[];
}

/** The queries of the Explain screen. */
export interface ExplainQueries {
  readonly connection: {
    readonly ask: { readonly from: string; readonly to: string; readonly target: string };
    readonly answer: ConnectionAnswer;
  };
  readonly route: {
    readonly ask: { readonly workload: string; readonly service: string };
    readonly answer: RouteAnswer;
  };
}
