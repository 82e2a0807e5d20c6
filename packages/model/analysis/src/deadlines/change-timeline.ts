/** Follows the effect of a change through the deadlines of the rules that it touches. */
import {
  authoredRuleId,
  authoredRules,
  type Configuration,
  diffLists,
  type ExpiringRule,
  type RulesetSpec,
} from "@ringwall/policy";
import { deadlineText } from "@ringwall/rendered/decide";
import type { ConnectionChanges } from "../connections/connection-changes.ts";
import { hasChanges, subtractChanges } from "../connections/once-enforced.ts";
import { originLabel } from "../explain/explanation.ts";
import { deadlinesOf, temporaryRules, withRulesEnded } from "./later-rules.ts";
import { type RuleDeadline, ruleDeadline } from "./rule-deadline.ts";

/** Each deadline costs a comparison of the whole fleet. */
export const TIMELINE_DEADLINES_MAX = 12;

/** A rule whose deadline a change sets, moves or removes. */
export interface DeadlineChange extends RuleDeadline {
  /** `<ruleset>/<rule>`. */
  readonly rule: string;
  /** Absent for a new rule. */
  readonly was?: RuleDeadline;
}

/** Connections that differ only later from what they would be without the change. */
export interface LaterChanges extends ConnectionChanges {
  /** Absent if they differ once the temporary rules that the change leaves alone have ended. */
  readonly from?: string;
}

/** What a change does over time. The entries of `opens` and `closes` have `until` if they end. */
export interface ChangeTimeline extends ConnectionChanges {
  readonly deadlines?: readonly DeadlineChange[];
  readonly later?: readonly LaterChanges[];
  /** Present if there are too many deadlines to follow, so that `until` and `later` are missing. */
  readonly isLaterUnknown?: true;
}

/** The time from one deadline to the next. */
interface Period extends Pick<LaterChanges, "from"> {
  readonly changes: ConnectionChanges;
  /** What `changes` would be if only the rules after the change had ended at `from`. */
  readonly ofAfter: ConnectionChanges;
}

type Sides = readonly [before: Configuration, after: Configuration];

/**
 * Adds time to the result of `compare`. The deadlines of the rulesets that differ are followed one by one. All
 * others are ended at once, so that a thousand grants cost one more comparison and not a thousand.
 */
export function changeTimeline(
  sides: Sides,
  compare: (...sides: Sides) => ConnectionChanges,
): ChangeTimeline {
  const now = compare(...sides);
  const changed = changedRulesets(...sides);
  const deadlines = deadlineChanges(changed);
  const listed = deadlines.length > 0 && { deadlines };
  const names = new Set([...changed.removed, ...changed.added].map(({ name }) => name));
  const isOwn = ({ ruleset }: ExpiringRule) => names.has(ruleset.name);
  const rules = sides.flatMap(temporaryRules);
  const alone = endOnBoth(sides, (rule) => !isOwn(rule));
  const lasting = rules.every(isOwn) ? undefined : compare(...alone);
  // A new label or address can bring a connection under a rule that expires.
  const isBorrowed = names.size === 0 && lasting && hasChanges(subtractChanges(now, lasting));
  const isFollowed = isBorrowed ? () => true : isOwn;
  const times = deadlinesOf(rules.filter(isFollowed));
  if (times.length > TIMELINE_DEADLINES_MAX) return { ...now, ...listed, isLaterUnknown: true };

  const periodsOf = (start: Sides, first: ConnectionChanges): Period[] => {
    let [previous, changes] = [start, first];
    const later = times.map((unixS): Period => {
      const ends = (rule: ExpiringRule) => isFollowed(rule) && rule.expiresUnixS <= unixS;
      const [[was, is], [before, after]] = [previous, endOnBoth(previous, ends)];
      const ofAfter = after === is ? changes : compare(was, after);
      changes = before === was ? ofAfter : compare(before, after);
      previous = [before, after];
      return { changes, ofAfter, from: deadlineText(unixS) };
    });
    return [{ changes: first, ofAfter: first }, ...later];
  };
  const periods = periodsOf(sides, now);
  const [current = now, ...later] = startsOf(periods);
  if (lasting !== undefined && !isBorrowed) {
    const hidden = periodsOf(alone, lasting).map((each, at) => ({
      ...each,
      changes: subtractChanges(each.changes, periods[at]?.changes ?? now),
    }));
    later.push(...startsOf(hidden).map(({ from: _, ...each }) => each));
  }
  const found = later.filter(hasChanges);
  return { ...current, ...listed, ...(found.length > 0 && { later: found }) };
}

function endOnBoth([before, after]: Sides, isChosen: (rule: ExpiringRule) => boolean): Sides {
  return [withRulesEnded(before, isChosen), withRulesEnded(after, isChosen)];
}

/**
 * Keeps in each period the entries that start in it, with the time at which they end. An entry does not end just
 * because it stops being a difference: removing a deny that would have expired opens a connection for good.
 */
function startsOf(periods: readonly Period[]): LaterChanges[] {
  return periods.map(({ changes, from }, at) => {
    const previous = periods[at - 1];
    let differing = previous === undefined ? changes : subtractChanges(changes, previous.changes);
    const settled: ConnectionChanges[] = [];
    for (const next of periods.slice(at + 1)) {
      const gone = subtractChanges(differing, next.changes);
      const ended = subtractChanges(gone, next.ofAfter);
      differing = subtractChanges(differing, gone);
      settled.push(subtractChanges(gone, ended), endingAt(ended, next.from ?? ""));
    }
    return { ...joinChanges([differing, ...settled]), ...(from && { from }) };
  });
}

function endingAt(
  { opens, closes, outbound }: ConnectionChanges,
  until: string,
): ConnectionChanges {
  const mark = <Entry>(entries: readonly Entry[]) => entries.map((each) => ({ ...each, until }));
  return {
    opens: mark(opens),
    closes: mark(closes),
    ...(outbound && { outbound: { opens: mark(outbound.opens), closes: mark(outbound.closes) } }),
  };
}

function joinChanges(all: readonly ConnectionChanges[]): ConnectionChanges {
  const leaving = all.flatMap(({ outbound }) => outbound ?? []);
  const outbound = {
    opens: leaving.flatMap(({ opens }) => opens),
    closes: leaving.flatMap(({ closes }) => closes),
  };
  return {
    opens: all.flatMap(({ opens }) => opens),
    closes: all.flatMap(({ closes }) => closes),
    ...(leaving.length > 0 && { outbound }),
  };
}

type ChangedRulesets = Readonly<Record<"removed" | "added", readonly RulesetSpec[]>>;

/** Compares by content, because the sides of a past commit are parsed separately. */
function changedRulesets(before: Configuration, after: Configuration): ChangedRulesets {
  const { removed, added } = diffLists(before.rulesets, after.rulesets);
  const without = (some: readonly RulesetSpec[], others: readonly RulesetSpec[]) => {
    const texts = new Set(others.map((each) => JSON.stringify(each)));
    return some.filter((each) => !texts.has(JSON.stringify(each)));
  };
  return { removed: without(removed, added), added: without(added, removed) };
}

function deadlineChanges({ removed, added }: ChangedRulesets): DeadlineChange[] {
  const hasDeadline = (spec: RulesetSpec) => authoredRules(spec).some(({ rule }) => rule.expires);
  const timed = new Set([...removed, ...added].filter(hasDeadline).map(({ name }) => name));
  const rulesOf = (rulesets: readonly RulesetSpec[]) =>
    rulesets
      .filter(({ name }) => timed.has(name))
      .flatMap((spec) =>
        authoredRules(spec).map((each) => ({
          id: authoredRuleId(spec.name, each.rule, each.list),
          rule: originLabel({ ...each, ruleset: spec.name }),
          deadline: ruleDeadline(each.rule),
        })),
      );
  const former = new Map(rulesOf(removed).map(({ id, deadline }) => [id, deadline]));
  return rulesOf(added).flatMap(({ id, rule, deadline }) => {
    const was = former.get(id);
    return was?.expires === deadline.expires ? [] : { rule, ...deadline, ...(was && { was }) };
  });
}
