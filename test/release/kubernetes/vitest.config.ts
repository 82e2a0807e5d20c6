import { defineSuite } from "../../support/suite-config.ts";

// Validates the chart and deploy/kubernetes without a cluster.
export default defineSuite({
  include: ["test/release/kubernetes/chart/*.test.ts"],
  // One process loads the modules once, and installs Helm once if the machine lacks it.
  fileParallelism: false,
  isolate: false,
  testTimeout: 300_000,
  hookTimeout: 300_000,
});
