/** Returns the current time in fractional Unix milliseconds, comparable across local processes. */
export function unixMs(): number {
  return performance.timeOrigin + performance.now();
}

/** Median and 99th percentile of durations. */
export function percentiles(durations: readonly number[]): { p50: number; p99: number } {
  const sorted = [...durations].sort((a, b) => a - b);
  const at = (share: number) =>
    sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0;
  return { p50: at(0.5), p99: at(0.99) };
}
