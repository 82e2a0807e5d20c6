import { defineSuite } from "../../support/suite-config.ts";

// Installs the host packages on copies of this machine that run a real systemd. Needs root.
export default defineSuite({
  include: ["test/release/install/**/*.test.ts"],
  // Each file has its own machines, and spends much of its time waiting for them.
  maxWorkers: 2,
  globalSetup: ["test/release/install/global-setup.ts"],
  testTimeout: 300_000,
  hookTimeout: 300_000,
  // The tests build on each other, so the first failure is the one that matters.
  bail: 1,
});
