import { defineConfig } from "vitest/config";

// Installs the host packages on copies of this machine that run a real systemd. Needs root.
export default defineConfig({
  test: {
    root: new URL("../../..", import.meta.url).pathname,
    include: ["test/release/install/**/*.test.ts"],
    environment: "node",
    globalSetup: ["test/support/temporary-folder.ts", "test/release/install/build-packages.ts"],
    testTimeout: 300_000,
    hookTimeout: 300_000,
    // The tests build on each other, so the first failure is the one that matters.
    bail: 1,
  },
});
