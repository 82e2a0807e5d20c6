import { defineClusterSuite } from "../vitest.config.ts";

// Needs a cluster with RINGWALL_CLUSTER_CNI=flannel. It runs the guide, the seeded test and the files here.
export default defineClusterSuite("{flannel/*,suggest,churn}");
