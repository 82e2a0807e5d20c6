import { defineConfig } from "vitest/config";
import cluster from "../vitest.config.ts";

// This test changes the installation's profile and volumes, so it gets a cluster of its own.
export default defineConfig({
  test: { ...cluster.test, include: ["test/release/kubernetes/cluster/grow/*.test.ts"], bail: 1 },
});
