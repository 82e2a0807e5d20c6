/** Finds the rules whose end the history does not have yet. */
import { create } from "@bufbuild/protobuf";
import {
  authoredRuleId,
  type Configuration,
  documentPath,
  type ExpiringRule,
  expiringRules,
  expiringRulesOf,
  grantIdOf,
} from "@ringwall/policy";
import { deadlineText } from "@ringwall/rendered";
import type { CommitEntry } from "@ringwall/streams";
import { type Ending, EndingSchema } from "@ringwall/wire";

const MAX_TEXT_LENGTH = 200;

/** The rules whose end was found in the history. A rule that is written again is another object. */
const recorded = new WeakSet<ExpiringRule>();

/**
 * Returns the rules that need a commit once their deadline has passed, the earliest first. A grant needs one
 * until it is deleted. Any other rule needs one if the head is older than its deadline, because the renderer goes
 * by the head's time. It also needs one if somebody else's commit came first, or nothing would record its end.
 */
export function rulesToEnd(
  configuration: Configuration,
  commits: readonly CommitEntry[],
): ExpiringRule[] {
  const headMs = Number(commits.at(-1)?.timeUnixMs ?? 0n);
  return expiringRules(configuration).filter((each) => {
    const { ruleset, rule, expiresUnixS } = each;
    if (grantIdOf(ruleset) !== undefined) return each === expiringRulesOf(ruleset).at(-1);
    if (ruleset.enabled === false || rule.enabled === false) return false;
    return expiresUnixS * 1000 > headMs || !isRecorded(each, commits);
  });
}

/** A rule that was written after its deadline has never applied, so it has no end. */
function isRecorded(rule: ExpiringRule, commits: readonly CommitEntry[]): boolean {
  if (recorded.has(rule)) return true;
  const [id, path] = [endingOf(rule).id, documentPath("Ruleset", rule.ruleset.name)];
  const isEarlier = ({ timeUnixMs }: CommitEntry) => timeUnixMs < rule.expiresUnixS * 1000;
  const last = commits.findLast(
    (commit) =>
      isEarlier(commit) ||
      commit.endings.some((each) => each.id === id) ||
      commit.change.puts.some((file) => file.path === path),
  );
  if (last === undefined || isEarlier(last)) return false;
  recorded.add(rule);
  return true;
}

/** Describes the end of a rule. Both rulesets of a grant have the same id. */
export function endingOf({ ruleset, rule, list, position, expiresUnixS }: ExpiringRule): Ending {
  const grant = grantIdOf(ruleset);
  const at = `ended at ${deadlineText(expiresUnixS)}`;
  if (grant !== undefined) {
    const why = ruleset.description === undefined ? "" : `: ${ruleset.description}`;
    return ending(`grant.${grant}`, `grant ${grant} ${at}${why}`);
  }
  const name = `${rule.action ?? "allow"} rule ${rule.name ?? `${list}[${position}]`}`;
  const id = authoredRuleId(ruleset.name, rule, list);
  return ending(id, `${name} of ruleset ${ruleset.name} ${at}`);
}

function ending(id: string, text: string): Ending {
  const line = text.replace(/\s+/g, " ").slice(0, MAX_TEXT_LENGTH).toWellFormed();
  return create(EndingSchema, { id, text: line });
}
