/** What one system measured in one round, by the name of the measure. */
export type Sample = Readonly<Record<string, number>>;

/** One system's samples, in the order of the rounds. */
export interface Samples {
  readonly system: string;
  readonly rounds: readonly Sample[];
}

/** All systems' samples of one case. */
export interface Measurement {
  readonly name: string;
  readonly average: keyof typeof AVERAGES;
  readonly all: readonly Samples[];
}

/** Reduces the values of several rounds to one. */
export type Average = (values: readonly number[]) => number;

export const AVERAGES: Readonly<Record<"mean" | "median", Average>> = { mean, median };

/** Joins the rounds of the measurements that have the same name. */
export function pool(measurements: readonly Measurement[]): readonly Measurement[] {
  const byName = new Map<string, Measurement>();
  for (const next of measurements) {
    const earlier = byName.get(next.name)?.all ?? [];
    const all = next.all.map(({ system, rounds }, index) => ({
      system,
      rounds: [...(earlier[index]?.rounds ?? []), ...rounds],
    }));
    byName.set(next.name, { ...next, all });
  }
  return [...byName.values()];
}

/**
 * Returns a line for each system, and then one for the ratio of each system to each later one. A
 * measure reads "average (lowest to highest)". Ratios are taken within each round, so that a
 * change of the machine's speed between rounds cancels out.
 */
export function summarize(all: readonly Samples[], average: Average): Record<string, string>[] {
  const lines: Record<string, string>[] = [];
  for (const { system, rounds } of all) lines.push({ system, ...describe(rounds, average, 0) });
  for (const [index, own] of all.entries()) {
    for (const other of all.slice(index + 1)) {
      const ratios = ratiosOf(own, other);
      lines.push({ ratio: `${own.system} / ${other.system}`, ...describe(ratios, average, 2) });
    }
  }
  return lines;
}

/** Divides one system's samples by another's, round by round. */
export function ratiosOf(own: Samples, other: Samples): readonly Sample[] {
  return own.rounds.map((sample, round) => divide(sample, other.rounds[round]));
}

export function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const outer = Math.floor((sorted.length - 1) / 2);
  return mean(sorted.slice(outer, sorted.length - outer));
}

function divide(own: Sample, other: Sample = {}): Sample {
  return Object.fromEntries(
    Object.entries(own).map(([measure, value]) => [
      measure,
      value / (other[measure] ?? Number.NaN),
    ]),
  );
}

function describe(rounds: readonly Sample[], average: Average, digits: number) {
  const texts: Record<string, string> = {};
  for (const measure of Object.keys(rounds[0] ?? {})) {
    const values = rounds.map((sample) => sample[measure] ?? Number.NaN);
    const figures = [average(values), Math.min(...values), Math.max(...values)];
    const [typical, lowest, highest] = figures.map((value) => value.toFixed(digits));
    texts[measure] = `${typical} (${lowest} to ${highest})`;
  }
  return texts;
}
