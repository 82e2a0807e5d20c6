import { FIRST_MARKER_SEED } from "./markers.ts";

/** Seeds from this one up to `FIRST_MARKER_SEED` have wide sets. Their schedules are those of guests. */
export const FIRST_WIDE_SEED = 2_050_000_000;

/** Returns the number of guests from which a set is wide; undefined for the default, which no fleet here reaches. */
export function wideGuestsOf(seed: number): number | undefined {
  return seed >= FIRST_WIDE_SEED && seed < FIRST_MARKER_SEED ? 1 + (seed % 3) : undefined;
}
