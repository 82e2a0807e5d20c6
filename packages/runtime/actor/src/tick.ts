/** Periodic timers fire on multiples of this, so that an idle process wakes once for all of them. */
const TICK_MS = 1000;
/** Node may fire a timer this early. */
const EARLY_MS = 2;

/**
 * Returns the delay until the last tick within `periodMs`. It never rounds up, so no lease is renewed
 * and no deadline is checked later than asked. A period that divides the tick, such as 500 ms, also
 * fires between ticks. One that neither divides it nor is a multiple of it stays as it is.
 */
export function delayToTick(periodMs: number, nowMs: number): number {
  const stepMs = Math.min(periodMs, TICK_MS);
  if (periodMs % stepMs !== 0 || TICK_MS % stepMs !== 0) return periodMs;
  const dueMs = Math.floor((nowMs + EARLY_MS + periodMs) / stepMs) * stepMs;
  return Math.min(Math.ceil(dueMs - nowMs), periodMs);
}

/**
 * Like `setInterval`, but on the process's tick, and without keeping the process alive. Returns a
 * function that stops it. Reducers use `Context.every` instead.
 */
export function repeatOnTick(periodMs: number, call: () => void): () => void {
  const schedule = (): NodeJS.Timeout =>
    setTimeout(
      () => {
        timer = schedule();
        call();
      },
      delayToTick(periodMs, performance.now()),
    ).unref();
  let timer = schedule();
  return () => clearTimeout(timer);
}
