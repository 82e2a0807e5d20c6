/** True under `.ci/run --full`, which adds the long tests to the core of every suite. */
export const IS_FULL_TIER: boolean = process.env.RINGWALL_TEST_TIER === "full";
