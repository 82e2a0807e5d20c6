/**
 * The seed of every random choice in a test. It is fixed, so that the core fails only because of a
 * change. `.ci/run --full` draws a new one for each run, and prints it.
 */
export const SEED: number = Number(process.env.RINGWALL_TEST_SEED || 1);

if (!Number.isSafeInteger(SEED) || SEED < 0)
  throw new Error(`RINGWALL_TEST_SEED is "${process.env.RINGWALL_TEST_SEED}", not a whole number`);
