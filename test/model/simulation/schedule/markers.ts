/** Seeds from this one on cut services off until a removal marker has expired. */
export const FIRST_MARKER_SEED = 2_100_000_000;

/** How long a removal marker lasts in the simulator. */
export const MARKER_LIFE_MS = 60_000;

/** How long a service is cut off to miss a marker. */
export const MARKER_OUTAGE_MS = MARKER_LIFE_MS + 5000;
