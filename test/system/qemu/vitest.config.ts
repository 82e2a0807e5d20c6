import { defineConfig } from "vitest/config";

export default defineConfig({
  test: {
    root: new URL("../../..", import.meta.url).pathname,
    globalSetup: "test/support/temporary-folder.ts",
    include: ["test/system/qemu/*.test.ts"],
    testTimeout: 600_000,
    hookTimeout: 600_000,
  },
});
