import { defineConfig } from "vitest/config";
import { IS_FULL_TIER } from "../../support/tier.ts";

// Installs the host packages on copies of this machine that run a real systemd. Needs root.
export default defineConfig({
  test: {
    root: new URL("../../..", import.meta.url).pathname,
    include: ["test/release/install/**/*.test.ts"],
    exclude: IS_FULL_TIER ? [] : ["**/three-servers.test.ts", "**/grow.test.ts"],
    // Each file has its own machines, and spends much of its time waiting for them.
    maxWorkers: 2,
    environment: "node",
    globalSetup: ["test/support/temporary-folder.ts", "test/release/install/global-setup.ts"],
    testTimeout: 300_000,
    hookTimeout: 300_000,
    // The tests build on each other, so the first failure is the one that matters.
    bail: 1,
  },
});
