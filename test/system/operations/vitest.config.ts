import { defineConfig } from "vitest/config";
import { omitFromCore } from "../../support/tier.ts";

// Operational tests on a whole control plane: restore drills, the quickstart, traces and metrics.
export default defineConfig({
  test: {
    root: new URL("../../..", import.meta.url).pathname,
    include: ["test/system/operations/**/*.test.ts", "test/system/telemetry/**/*.test.ts"],
    exclude: omitFromCore([
      "**/{ansible-inventory,completion,interruption,mistakes,rotations,taken-back}.test.ts",
      "test/system/operations/{always-accept,guides,plan-flows,status-cost,tour}.test.ts",
    ]),
    environment: "node",
    globalSetup: "test/support/temporary-folder.ts",
    testTimeout: 150_000,
    hookTimeout: 150_000,
    // Alerts, expiries and rollbacks spend much of their time waiting.
    maxWorkers: 3,
  },
});
