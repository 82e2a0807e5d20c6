import { defineSuite } from "../../support/suite-config.ts";

// Tests the console in a real browser against a whole control plane.
export default defineSuite({
  include: ["test/system/console/**/*.test.ts"],
  testTimeout: 150_000,
  hookTimeout: 240_000,
  // Allow for slow responses on a busy machine.
  expect: { poll: { timeout: 30_000 } },
  maxWorkers: 2,
});
