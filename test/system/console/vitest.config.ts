import { defineConfig } from "vitest/config";
import { omitFromCore } from "../../support/tier.ts";

// Tests the console in a real browser against a whole control plane.
export default defineConfig({
  test: {
    root: new URL("../../..", import.meta.url).pathname,
    include: ["test/system/console/**/*.test.ts"],
    exclude: omitFromCore(["**/{flows,keyboard,map,outages}.test.ts"]),
    environment: "node",
    globalSetup: "test/support/temporary-folder.ts",
    testTimeout: 150_000,
    hookTimeout: 240_000,
    // Allow for slow responses on a busy machine.
    expect: { poll: { timeout: 30_000 } },
    maxWorkers: 2,
  },
});
