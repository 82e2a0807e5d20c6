// Replaces Node's clocks and timers in the code that ends rules. Unlike those of time.ts, its timers fire.
import { runningProcess } from "./hosts.ts";

export { performance } from "./time.ts";

interface Timer {
  isCancelled: boolean;
  unref(): Timer;
}

const HostDate = { now: () => runningProcess().wallMs() };

export { HostDate as Date };

export function setTimeout(call: () => void, delayMs: number): Timer {
  const timer: Timer = { isCancelled: false, unref: () => timer };
  void runningProcess().wait(() => timer.isCancelled || call(), delayMs);
  return timer;
}

export function clearTimeout(timer: Timer | undefined): void {
  if (timer !== undefined) timer.isCancelled = true;
}
