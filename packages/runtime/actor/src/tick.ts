/** Periodic timers fire on multiples of this, so that an idle process wakes once for all of them. */
const TICK_MS = 1000;
/** Node may fire a timer this early. */
const EARLY_MS = 2;

interface Waiter {
  readonly call: () => void;
  readonly keepsAlive: boolean;
}

interface Tick {
  readonly timer: NodeJS.Timeout;
  readonly waiters: Set<Waiter>;
}

/** The awaited ticks, by their time. A tick has one timer, so its messages share a socket write. */
const ticks = new Map<number, Tick>();

/**
 * Returns the time of the last tick within `periodMs`. It never rounds up, so no lease is renewed
 * and no deadline is checked later than asked. A period that divides the tick, such as 500 ms, also
 * fires between ticks. One that neither divides it nor is a multiple of it stays as it is.
 */
export function lastTickWithin(periodMs: number, nowMs: number): number {
  const stepMs = Math.min(periodMs, TICK_MS);
  if (periodMs % stepMs !== 0 || TICK_MS % stepMs !== 0) return nowMs + periodMs;
  return Math.floor((nowMs + EARLY_MS + periodMs) / stepMs) * stepMs;
}

/** Like `setTimeout`, but on the last tick within `periodMs`. Returns a function that cancels it. */
export function afterTick(periodMs: number, call: () => void, keepsAlive = true): () => void {
  const nowMs = performance.now();
  const dueMs = lastTickWithin(periodMs, nowMs);
  const delayMs = Math.min(Math.ceil(dueMs - nowMs), periodMs);
  const tick: Tick = ticks.get(dueMs) ?? {
    timer: setTimeout(fire, delayMs, dueMs).unref(),
    waiters: new Set(),
  };
  ticks.set(dueMs, tick);
  const { timer, waiters } = tick;
  const waiter = { call, keepsAlive };
  waiters.add(waiter);
  if (keepsAlive) timer.ref();
  return () => {
    waiters.delete(waiter);
    if (![...waiters].some((each) => each.keepsAlive)) timer.unref();
    if (waiters.size > 0 || ticks.get(dueMs) !== tick) return;
    clearTimeout(timer);
    ticks.delete(dueMs);
  };
}

function fire(dueMs: number): void {
  const waiters = ticks.get(dueMs)?.waiters ?? [];
  ticks.delete(dueMs);
  for (const { call } of waiters) call();
}

/**
 * Like `setInterval`, but on the process's tick, and without keeping the process alive. Returns a
 * function that stops it. Reducers use `Context.every` instead.
 */
export function repeatOnTick(periodMs: number, call: () => void): () => void {
  const repeat = (): void => {
    cancel = afterTick(periodMs, repeat, false);
    call();
  };
  let cancel = afterTick(periodMs, repeat, false);
  return () => cancel();
}
