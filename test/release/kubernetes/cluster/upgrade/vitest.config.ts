import { defineClusterSuite } from "../vitest.config.ts";

// These tests install the previous release themselves, so they get a cluster of their own.
export default defineClusterSuite("upgrade/*", { globalSetup: [] });
