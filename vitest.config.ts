import { defineConfig } from "vitest/config";

const ALL = [
  "{packages,services}/*/src/**/*.test.ts",
  "test/{model,project,resilience,vectors}/**/*.test.ts",
  "test/release/{compatibility,packages}/**/*.test.ts",
  "test/release/kubernetes/*.test.ts",
  "test/system/e2e/**/*.test.ts",
];

/** Tests that `npm test` leaves to `.ci/run slow`. It keeps one end-to-end run: shop.test.ts. */
const SLOW = [
  "test/{resilience,model/simulation,release/compatibility}/**/*.test.ts",
  "test/system/e2e/!(shop).test.ts",
  "test/model/differential/{differential,rebuild,refusals}.test.ts",
  "test/release/packages/oldest-node.test.ts",
  "services/*/src/**/*.{sim,simulation,process}.test.ts",
  "services/*/src/main.test.ts",
  "services/registrar/src/sources/kubernetes-estate.test.ts",
  "services/version-keeper/src/content/garbage-collector.integration.test.ts",
  "packages/bus/src/{slots,run-together}.test.ts",
  "packages/declared/src/fs/folder-swap.test.ts",
  "packages/analysis/src/flows/evidence.test.ts",
  "packages/lock-file/src/lock-file.test.ts",
  "packages/analysis/src/connections/connection-matrix.test.ts",
];

/** Packages without servers or global state. Their tests share a worker, which loads each module once. */
const PURE = [
  "packages/{actor,addresses,analysis,byte-order,config-tree,declared}/src/**/*.test.ts",
  "packages/{endpointmeta,engine,labels,policy}/src/**/*.test.ts",
  "packages/{rendered,routes,sources,streams,wire}/src/**/*.test.ts",
];

const COMMON = { environment: "node", testTimeout: 150_000, hookTimeout: 150_000 };

export default defineConfig({
  test: {
    globalSetup: "test/support/temporary-folder.ts",
    maxWorkers: 2,
    projects: [
      { test: { ...COMMON, name: "pure", include: PURE, exclude: SLOW, isolate: false } },
      { test: { ...COMMON, name: "quick", include: ALL, exclude: [...PURE, ...SLOW] } },
      { test: { ...COMMON, name: "slow", include: SLOW } },
    ],
  },
});
