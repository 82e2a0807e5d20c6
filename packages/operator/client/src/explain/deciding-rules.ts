import {
  type ConnectionVerdict,
  podsText,
  policyTitle,
  ruleLabel,
  toPolicyRule,
} from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { formatSelector } from "@ringwall/labels";
import type { Configuration } from "@ringwall/policy";
import { manifestText } from "@ringwall/text-formats";
import type { FleetSnapshot } from "../fleet/fleet.ts";
import type { Operator } from "../operator.ts";
import { type LastCommit, readLastCommit } from "./last-commit.ts";
import { ruleText } from "./ruleset-source.ts";

/** The rule to look at for one end that denies a connection. */
export interface DecidingRule {
  readonly end: "source" | "destination";
  /** `denies`: this deny rule decided. `nearest`: no rule allows it, and this one comes closest. */
  readonly role: "denies" | "nearest";
  /** `<ruleset>/<rule>`. */
  readonly name: string;
  readonly ruleset: string;
  readonly scope: string;
  /** The rule as YAML. */
  readonly text: string;
  /** Present if the ruleset stands for a policy of the cluster. */
  readonly policy?: {
    /** Such as `NetworkPolicy shop/db`. */
    readonly title: string;
    /** The pods that it selects, in words. */
    readonly pods: string;
    /** The rule of a NetworkPolicy as YAML, with its namespaces and named ports resolved. Else `text`. */
    readonly text: string;
  };
}

/** Returns the deny rule, or else the nearest rule, of each end that denies a connection. */
export function decidingRules(
  { rulesets }: Configuration,
  verdict: ConnectionVerdict,
): DecidingRule[] {
  const ends = [
    ["source", verdict.outbound?.deniedBy?.rule, verdict.outbound?.nearest],
    ["destination", verdict.inboundDeniedBy?.rule, verdict.nearest],
  ] as const;
  return ends.flatMap(([end, denying, nearest]) => {
    const rule = denying ?? nearest;
    const ruleset = rulesets.find(({ name }) => name === rule?.ruleset);
    if (rule === undefined || ruleset === undefined) return [];
    const list = rule.list ?? "rules";
    const text = ruleText(ruleset, list, rule.position);
    const title = policyTitle(ruleset);
    const spec = ruleset[list]?.[rule.position];
    const native = title && spec && toPolicyRule(ruleset, list, spec);
    return {
      end,
      role: denying ? "denies" : "nearest",
      name: ruleLabel(rule),
      ruleset: ruleset.name,
      scope: formatSelector(ruleset.scope),
      text,
      ...(title && {
        policy: {
          title,
          pods: podsText(ruleset.scope),
          text: native ? manifestText([[native]]) : text,
        },
      }),
    };
  });
}

/** A deciding rule with its ruleset's last commit, which is null if the history cannot be read. */
export interface CommittedRule extends DecidingRule {
  readonly lastCommit: LastCommit | null;
}

/** Returns the distinct deciding rules of some verdicts. */
export async function readDecidingRules(
  operator: Operator,
  { configuration, tree }: FleetSnapshot,
  verdicts: readonly ConnectionVerdict[],
): Promise<CommittedRule[]> {
  const rules = verdicts.flatMap((verdict) => decidingRules(configuration, verdict));
  const commits = new Map<string, Promise<LastCommit | null>>();
  const lastCommitOf = (ruleset: string): Promise<LastCommit | null> => {
    const commit =
      commits.get(ruleset) ??
      readLastCommit(operator, tree, ruleset).catch((error: unknown) => {
        if (error instanceof OperatorError && error.code !== "interrupted") return null;
        throw error;
      });
    commits.set(ruleset, commit);
    return commit;
  };
  return Promise.all(
    Array.from(new Map(rules.map((rule) => [rule.name, rule])).values(), async (rule) => ({
      ...rule,
      lastCommit: await lastCommitOf(rule.ruleset),
    })),
  );
}
