import { PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics, setFlagsFromString } from "node:v8";

/** How far the heap may grow beyond its live data before the next full collection. */
const GROWTH_PERCENT = 50;

/** Below this size, more frequent collections would cost CPU time and save little memory. */
const LARGE_HEAP_BYTES = 64 * 2 ** 20;

/**
 * Limits the garbage in this process's heap once that is large. By default, V8 lets a busy heap
 * grow to four times its live data. NODE_OPTIONS does not accept the flag, but V8 reads it after
 * each full collection, so it can be set at run time: see `GrowingFactor` in V8's
 * src/heap/heap-controller.cc. A value on Node's command line takes precedence.
 */
export function limitHeapGrowth(): void {
  if (process.execArgv.some((flag) => /^--heap[-_]growing[-_]percent/.test(flag))) return;
  const observer = new PerformanceObserver(() => {
    if (getHeapStatistics().used_heap_size < LARGE_HEAP_BYTES) return;
    setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT}`);
    observer.disconnect();
  });
  observer.observe({ type: "gc" });
}
