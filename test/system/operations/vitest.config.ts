import { defineSuite } from "../../support/suite-config.ts";

// Operational tests on a whole control plane: restore drills, the quickstart, traces and metrics.
export default defineSuite({
  include: ["test/system/operations/**/*.test.ts", "test/system/telemetry/**/*.test.ts"],
  testTimeout: 150_000,
  hookTimeout: 150_000,
  // Alerts, expiries and rollbacks spend much of their time waiting.
  maxWorkers: 3,
});
