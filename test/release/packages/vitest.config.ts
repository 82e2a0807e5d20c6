import { defineSuite } from "../../support/suite-config.ts";

// Uses the release outside the checkout, as users would.
export default defineSuite({
  include: ["test/release/packages/installed/*.test.ts"],
  globalSetup: ["test/release/packages/installed/global-setup.ts"],
  maxWorkers: 2,
  // An installation from Git builds the whole package.
  testTimeout: 900_000,
  hookTimeout: 300_000,
});
