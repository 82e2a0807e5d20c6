import { defineConfig } from "vitest/config";

// These tests send real packets and are timing-sensitive, so files run one at a time.
export default defineConfig({
  test: {
    root: new URL("../../..", import.meta.url).pathname,
    include: ["test/system/kernel/**/*.test.ts"],
    environment: "node",
    globalSetup: "test/support/temporary-folder.ts",
    testTimeout: 120_000,
    hookTimeout: 120_000,
    maxWorkers: 1,
    fileParallelism: false,
  },
});
