/** Which rules decide a connection at each of its ends, in words. */
import {
  type ConnectionVerdict,
  closedText,
  type Denial,
  formerHoldersText,
  type OutboundExplanation,
  type RuleVerdict,
  ruleLabel,
  ruleTitle,
  throughText,
} from "@ringwall/analysis";
import { containsCidr } from "@ringwall/policy";

/** A rule that matched a connection. */
export interface MatchedRule extends Pick<RuleVerdict, "expires"> {
  readonly name: string;
  /** What people call it. It differs from `name` for a policy of the cluster. */
  readonly title: string;
  /** `allow`, `deny` or `pass`. */
  readonly action: string;
  /** Empty for an ordinary rule. */
  readonly tier: string;
  readonly peers: string;
  readonly entries: string;
  /** The addresses of the other end that it covers. Absent for a rule with domains. */
  readonly covers?: readonly string[];
  /** Names the expired workloads whose addresses the rule still covers. Usually empty. */
  readonly note: string;
}

/** How the rules of one end treat a connection. */
export interface VerdictEnd {
  readonly direction: "inbound" | "outbound";
  readonly workload: string;
  readonly mode: ConnectionVerdict["mode"];
  /** The pass rules, then the rules that decided. */
  readonly rules: readonly MatchedRule[];
  /** Set if no rule decided. `closed` names the rulesets that deny what they do not allow. */
  readonly fallback?: { readonly kind: "allowed" | "denied" | "closed"; readonly text: string };
  /** The names of those rulesets. */
  readonly closedBy: readonly string[];
  /** Addresses of the other end that are denied, although its other addresses are allowed. */
  readonly uncovered: readonly string[];
  readonly nearest:
    | { readonly name: string; readonly title: string; readonly misses: readonly string[] }
    | undefined;
}

interface EndRules extends Pick<VerdictEnd, "workload" | "mode" | "uncovered"> {
  readonly rules: readonly RuleVerdict[];
  readonly passedBy?: readonly RuleVerdict[] | undefined;
  readonly deniedBy?: Denial | undefined;
  readonly nearest?: RuleVerdict | undefined;
}

/** Returns the source if it has outbound rules, then the destination `to` if it is a workload. */
export function verdictEnds(verdict: ConnectionVerdict, to: string): VerdictEnd[] {
  const { outbound, destination = to, inboundDeniedBy: deniedBy } = verdict;
  const ends: VerdictEnd[] = [];
  if (outbound !== undefined)
    ends.push(endOf("outbound", { ...outbound, uncovered: deniedParts(outbound) }));
  if (destination !== null)
    ends.push(endOf("inbound", { ...verdict, workload: destination, deniedBy }));
  return ends;
}

function endOf(direction: VerdictEnd["direction"], end: EndRules): VerdictEnd {
  const { workload, mode, uncovered, passedBy = [], deniedBy, nearest } = end;
  const deciding = [...end.rules, ...(deniedBy?.rule === undefined ? [] : [deniedBy.rule])];
  const isUndecided = deciding.length === 0;
  return {
    direction,
    workload,
    mode,
    rules: [...passedBy, ...deciding].map(matchedRule),
    ...(isUndecided && { fallback: fallbackOf(direction, deniedBy) }),
    closedBy: isUndecided ? (deniedBy?.closedBy ?? []) : [],
    uncovered,
    nearest: nearest && {
      name: ruleLabel(nearest),
      title: ruleTitle(nearest),
      misses: nearest.misses.map((miss) => miss.reason),
    },
  };
}

function fallbackOf(
  direction: VerdictEnd["direction"],
  deniedBy: Denial | undefined,
): NonNullable<VerdictEnd["fallback"]> {
  if (deniedBy !== undefined)
    return { kind: "closed", text: `no rule allows it, and ${closedText(deniedBy)}` };
  return direction === "inbound"
    ? { kind: "denied", text: "no rule allows it" }
    : { kind: "allowed", text: "allowed by default" };
}

function matchedRule(rule: RuleVerdict): MatchedRule {
  const { action = "allow", tier = "", entries, covers, formerHolders } = rule;
  const { peers } = rule.policy ?? rule;
  return {
    name: ruleLabel(rule),
    title: ruleTitle(rule),
    action,
    tier,
    peers: peers.join(", "),
    entries: entries.join(", ") + throughText(rule.interfaces),
    ...(rule.expires && { expires: rule.expires }),
    ...(!rule.domains && { covers }),
    note: formerHolders === undefined ? "" : formerHoldersText(formerHolders),
  };
}

/** Names the denied destinations. A prefix that contains an allowed one is denied only around it. */
function deniedParts({ uncovered, rules }: OutboundExplanation): string[] {
  const allowed = rules.flatMap(({ covers }) => covers);
  return uncovered.map((part) =>
    allowed.some((inner) => containsCidr(part, inner)) ? `the rest of ${part}` : part,
  );
}
