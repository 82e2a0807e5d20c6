/**
 * Allowed growth in the second half of a run: `SHARE` of the value or `LEAST_MIB`, whichever is
 * larger.
 */
const SHARE = 0.05;
const LEAST_MIB = 3;

/** Minimum number of samples for a verdict: two for each eighth of the run. */
export const FEWEST_SAMPLES = 16;

/** The trend of a measurement in the second half of a run. */
export interface Trend {
  /** Lower quartile of the third quarter. */
  readonly third: number;
  /** Lower quartile of the fourth quarter, or of its second half if that is higher. */
  readonly fourth: number;
  readonly grows: boolean;
}

/**
 * Detects unbounded growth by comparing the last quarter of the samples with the third, by which
 * time caches are full. Uses lower quartiles, because a leak is in every sample and transient
 * buffers are only in some. The last eighth is also evaluated alone, so that a late jump is not
 * hidden. Values up to the third quarter's median do not count as growth.
 */
export function trendOf(figures: readonly number[]): Trend {
  if (figures.length < FEWEST_SAMPLES) {
    throw new RangeError(`${figures.length} samples; ${FEWEST_SAMPLES} are needed for a verdict`);
  }
  const [half, threeQuarters, sevenEighths] = [0.5, 0.75, 0.875].map((part) =>
    Math.floor(figures.length * part),
  );
  const before = figures.slice(half, threeQuarters);
  const third = quantile(before, 0.25);
  const fourth = Math.max(
    quantile(figures.slice(threeQuarters), 0.25),
    quantile(figures.slice(sevenEighths), 0.25),
  );
  const most = Math.max(third + LEAST_MIB, third * (1 + SHARE), quantile(before, 0.5));
  return { third, fourth, grows: fourth > most };
}

function quantile(figures: readonly number[], part: number): number {
  const sorted = [...figures].sort((a, b) => a - b);
  return sorted[Math.floor(sorted.length * part)] ?? 0;
}
