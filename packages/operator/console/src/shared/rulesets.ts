import type { LastCommit } from "@ringwall/client";

/** A ruleset in the list. */
export interface RulesetRow {
  readonly name: string;
  readonly description: string;
  /** `admin`, `ordinary`, `baseline` or `default`. */
  readonly tier: string;
  readonly isEnabled: boolean;
  readonly scope: string;
  /** The number of workloads in its scope. */
  readonly workloads: number;
  /** The numbers of its rules. Undefined for a direction that it does not list. */
  readonly inbound: number | undefined;
  readonly outbound: number | undefined;
  /** One text for each rule that expires, such as `sql (until T)`. */
  readonly deadlines: readonly string[];
}

/** The first rulesets that match a filter, in the order of their tiers. */
export interface RulesetsAnswer {
  readonly rows: readonly RulesetRow[];
  readonly total: number;
}

/** A ruleset, with the first workloads in its scope. */
export interface RulesetAnswer extends RulesetRow {
  readonly members: readonly { readonly id: string; readonly mode: string }[];
  /** The YAML of the rule that was asked for. Undefined if the ruleset has no such rule. */
  readonly ruleText: string | undefined;
  /** The workload that this ruleset quarantines. Otherwise empty. */
  readonly quarantined: string;
}

/** The queries of the Rules screen. Those that call a service are separate, so they can fail alone. */
export interface RulesetQueries {
  readonly rulesets: { readonly ask: { readonly filter: string }; readonly answer: RulesetsAnswer };
  readonly ruleset: {
    readonly ask: { readonly name: string; readonly rule: string };
    readonly answer: RulesetAnswer;
  };
  /** `path` and `owner` are absent for a ruleset that stands for a cluster's policy. */
  readonly rulesetSource: {
    readonly ask: { readonly name: string };
    readonly answer: { readonly text: string; readonly path?: string; readonly owner?: string };
  };
  readonly lastCommit: { readonly ask: { readonly name: string }; readonly answer: LastCommit };
}
