import { defineClusterSuite } from "../vitest.config.ts";

// This test changes the installation's profile and volumes, so it gets a cluster of its own.
export default defineClusterSuite("grow/*", { bail: 1 });
