import {
  isJsonObject,
  type LiveTable,
  scriptCommands,
  type TableUpdate,
  tableScript,
} from "@ringwall/nftables";
import { type DeadlineClock, hasEnded, remainingMs, type TimeBounds } from "@ringwall/rendered";
import type { PolicyTable } from "../table/name-demand.ts";
import { type Deadline, replaceTimers, startTimers, TIMER_SETS, timerSets } from "./timers.ts";

/** Timers that may be wrong by more than this are replaced. */
export const TOLERANCE_MS = 300;
/** The same for a listing, which takes time and has whole seconds. */
const LISTING_TOLERANCE_MS = 5_000;

type TimedTable = Pick<PolicyTable, "name" | "deadlines">;

/** Writes the commands for one table's timers, and knows when those in the kernel have become wrong. */
export class TableTimers {
  readonly #clock: DeadlineClock;
  /** The time at which the timers were replaced. Undefined if they may be wrong. */
  #replaced: { readonly at: TimeBounds; readonly runMs: number } | undefined;

  constructor(clock: DeadlineClock) {
    this.#clock = clock;
  }

  /** True if a table's timers must be replaced. */
  areWrong({ deadlines }: TimedTable): boolean {
    if (deadlines.size === 0) return false;
    if (this.#replaced === undefined) return true;
    const [{ at, runMs }, now] = [this.#replaced, this.#clock.read()];
    // Neither the kernel's timers nor `performance.now` count a clock's jump or a suspend.
    const passedMs = performance.now() - runMs;
    const hasJumped = (["earliestMs", "latestMs"] as const).some(
      (bound) => Math.abs(now[bound] - at[bound] - passedMs) > TOLERANCE_MS,
    );
    // A timer that is a little late could admit a connection after the search for those to end.
    const endsByTimerAlone = (each: Deadline): boolean =>
      each.set === TIMER_SETS.allow &&
      hasEnded(each, now) &&
      !hasEnded(each, at) &&
      Date.now() < each.expiresUnixS * 1000;
    return hasJumped || deadlines.values().some(endsByTimerAlone);
  }

  /** Returns the commands that give all of a table's timers their remaining time. */
  replace({ name, deadlines }: TimedTable): string {
    if (deadlines.size === 0) return "";
    this.#replaced = { at: this.#clock.read(), runMs: performance.now() };
    return replaceTimers(name, deadlines.values(), this.#replaced.at);
  }

  /** Returns an incremental update that first starts the timers that `from` lacks. */
  prepare(from: TimedTable, to: TimedTable, update: TableUpdate): TableUpdate {
    if (from.deadlines === to.deadlines) return update;
    const { name, deadlines } = to;
    const added = [...deadlines].flatMap(([key, each]) => (from.deadlines.has(key) ? [] : each));
    if (added.length === 0) return update;
    const script =
      from.deadlines.size === 0
        ? tableScript({ name, dynamicSets: timerSets(deadlines) }) + this.replace(to)
        : startTimers(name, added, this.#clock.read());
    if (script === "") return update;
    const transactions = [scriptCommands(script), ...update.transactions];
    return { ...update, transactions, size: update.size + added.length };
  }

  /** Makes `areWrong` true until the next `replace`. */
  distrust(): void {
    this.#replaced = undefined;
  }

  /** Distrusts the timers if another process has removed or changed one. One that has run out is not missed. */
  compare({ deadlines }: TimedTable, members: LiveTable["members"]): void {
    if (deadlines.size === 0) return;
    const listed = new Map<string, number>();
    for (const set of Object.values(TIMER_SETS)) {
      for (const each of members.get(set) ?? []) {
        const { val = each, expires } =
          isJsonObject(each) && isJsonObject(each.elem) ? each.elem : {};
        const ms = typeof expires === "number" ? expires * 1000 : Number.POSITIVE_INFINITY;
        listed.set(`${set} ${val}`, ms);
      }
    }
    const now = this.#clock.read();
    for (const [key, deadline] of deadlines) {
      const errorMs = (listed.get(key) ?? 0) - Math.max(0, remainingMs(deadline, now));
      if (Math.abs(errorMs) > LISTING_TOLERANCE_MS) this.distrust();
    }
  }
}
