import type {
  AllowDraft,
  DecidingRule,
  GroupVerdict,
  OpenPorts,
  Outcome,
  VerdictEnd,
} from "@ringwall/client";
import type { RulesetQueries } from "./rulesets.ts";

/** How the rules of one end treat a connection. */
export interface EndAnswer extends Omit<VerdictEnd, "fallback" | "closedBy"> {
  /** What happens if no rule decided. Otherwise empty. */
  readonly fallback: string;
  /** The ordinary rulesets that close this direction, if no rule decided. */
  readonly closedBy: readonly { readonly name: string; readonly policy: string }[];
  /** The deny rule or the nearest rule, if this end denies the connection. */
  readonly deciding: DecidingRule | undefined;
}

/** The verdict for one connection, with its explanation. */
export interface ConnectionAnswer {
  readonly verdict: Outcome;
  /** The end that a deny rule or outbound rules stop it at, or would if enforced. Else empty. */
  readonly deniedAt: string;
  /** Present if the rules allow it only through these interfaces. */
  readonly interfaces?: readonly string[];
  readonly reason: string;
  /** The source if it has outbound rules, then the destination if it is a workload. */
  readonly ends: readonly EndAnswer[];
  /** Notes on how the agents deviate from the rules. */
  readonly notes: readonly string[];
}

/** The connections that get the same verdict by the same rules. */
export interface GroupAnswer {
  readonly verdict: GroupVerdict;
  readonly title: string;
  /** The ends of the connection that `example` explains, if they differ from the title's. */
  readonly caption: string;
  readonly example: ConnectionAnswer | undefined;
  /** Why there is no verdict. Otherwise empty. */
  readonly problem: string;
}

/** The answer to a question about one connection or many. */
export interface ExplainAnswer {
  /** True if both ends name one workload, address or domain. There is one group then. */
  readonly isSingle: boolean;
  readonly verdict: GroupVerdict | "mixed";
  /** Counts the connections by verdict. */
  readonly summary: string;
  readonly groups: readonly GroupAnswer[];
  readonly moreGroups: number;
  /** Set instead of `groups` if the question names no port. */
  readonly open?: OpenPorts;
  readonly notes: readonly string[];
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
  readonly isLeftToKubeProxy: boolean;
  /** Empty for the implicit route, and if the splits' shares differ from port to port. */
  readonly shares: readonly {
    readonly tags: string;
    readonly percent: string;
    readonly endpoints: number;
  }[];
  /** Each workload's share of the calls, with one entry for the ports that are alike. */
  readonly ports: readonly { readonly title: string; readonly endpoints: string }[];
  /** What the route does when an endpoint fails. */
  readonly notes: readonly string[];
  readonly warnings: readonly string[];
  readonly candidates: readonly RouteCandidate[];
}

/** `destination` stands for both workloads and services. */
export type NameKind = "workload" | "service" | "destination";

/** The queries of the Explain screen, and of the rulesets that it links to. */
export interface ExplainQueries extends RulesetQueries {
  readonly connection: {
    readonly ask: { readonly from: string; readonly to: string; readonly target: string };
    readonly answer: ExplainAnswer;
  };
  /** Separate from the verdict, because checking a draft takes longer in a large fleet. */
  readonly draft: {
    readonly ask: ExplainQueries["connection"]["ask"];
    /** Null if the rules deny none of the connections. */
    readonly answer: AllowDraft | null;
  };
  readonly route: {
    readonly ask: { readonly workload: string; readonly service: string };
    readonly answer: RouteAnswer;
  };
  /** Autocompletion: workload ids or service names that contain `text`. */
  readonly names: {
    readonly ask: { readonly text: string; readonly kind: NameKind };
    readonly answer: readonly string[];
  };
}
