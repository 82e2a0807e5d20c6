/** The matches and the kernel timers by which a rule ends without the agent. The README explains them. */
import { type DynamicSet, elementCommands, type Term, toScript } from "@ringwall/nftables";
import { type DecisionRule, remainingMs, type TimeBounds } from "@ringwall/rendered";
import { RuleAction } from "@ringwall/wire";

type TimedRule = Pick<DecisionRule, "action" | "expiresUnixS">;

/** The sets of timers. A pass rule ends like an allow rule. */
export const TIMER_SETS = { allow: "allow_timers", deny: "deny_timers" } as const;

/** The end of some of a table's rules. */
export interface Deadline {
  readonly action: RuleAction;
  readonly expiresUnixS: number;
  /** The set in which its timer has the key `expiresUnixS`. */
  readonly set: string;
}

/** A table's distinct deadlines, by set and time. */
export type Deadlines = ReadonlyMap<string, Deadline>;

/** The kernel rounds a timeout down to its ticks, and an element with a timeout of 0 stays forever. */
const SHORTEST_MS = 50;
const DAY_MS = 86_400_000;
const LONGEST_MS = 36_500 * DAY_MS;

const DECLARATIONS: readonly DynamicSet[] = Object.values(TIMER_SETS).map((name) => ({
  name,
  declaration: `set ${name} { typeof meta mark; flags timeout; }`,
}));

/** Returns alternative matches for the time in which a rule applies. Without a deadline, there is one, which is empty. */
export function deadlineTerms({ action, expiresUnixS }: TimedRule): Term[][] {
  if (!expiresUnixS) return [[]];
  const clock: Term = { kind: "before", unixS: expiresUnixS };
  const timer: Term = { kind: "member", set: setOf(action), key: expiresUnixS };
  return action === RuleAction.DENY ? [[clock], [timer]] : [[clock, timer]];
}

/** Returns the deadlines of some rules. */
export function deadlinesOf(rules: Iterable<TimedRule>): Deadlines {
  const deadlines = new Map<string, Deadline>();
  for (const { action, expiresUnixS } of rules) {
    if (!expiresUnixS) continue;
    const set = setOf(action);
    deadlines.set(`${set} ${expiresUnixS}`, { action, expiresUnixS, set });
  }
  return deadlines;
}

/** Returns the sets that a table with these deadlines needs. */
export function timerSets(deadlines: Deadlines): readonly DynamicSet[] {
  return deadlines.size > 0 ? DECLARATIONS : [];
}

/** Returns the commands that start a timer for each deadline that has not passed. */
export function startTimers(table: string, deadlines: Iterable<Deadline>, now: TimeBounds): string {
  const running = Array.from(deadlines).filter((each) => remainingMs(each, now) > 0);
  const element = (each: Deadline): string =>
    `${each.expiresUnixS} timeout ${formatTimeout(remainingMs(each, now))}`;
  return toScript(
    [...Map.groupBy(running, ({ set }) => set)].flatMap(([set, some]) =>
      elementCommands("add", table, set, some.map(element)),
    ),
  );
}

/** Like `startTimers`, and removes all others. Old kernels keep an existing element's timeout. */
export function replaceTimers(
  table: string,
  deadlines: Iterable<Deadline>,
  now: TimeBounds,
): string {
  const flushes = DECLARATIONS.map(({ name }) => `flush set ${table} ${name}`);
  return toScript(flushes) + startTimers(table, deadlines, now);
}

function setOf(action: RuleAction): string {
  return action === RuleAction.DENY ? TIMER_SETS.deny : TIMER_SETS.allow;
}

/** nft limits the digits of each unit. */
function formatTimeout(durationMs: number): string {
  const ms = Math.ceil(Math.min(Math.max(durationMs, SHORTEST_MS), LONGEST_MS));
  return `${Math.floor(ms / DAY_MS)}d${Math.floor((ms % DAY_MS) / 1000)}s${ms % 1000}ms`;
}
