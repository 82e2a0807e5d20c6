import { basename } from "node:path";
import type { ViteUserConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { defineSuite } from "../../../support/suite-config.ts";

/** Agents report flows once a minute, so that test runs late. The others disturb all that follow. */
const LAST = [
  "outside-host.test.ts",
  "commands.test.ts",
  "boot-gate.test.ts",
  "boot-gate-faults.test.ts",
  "nodes.test.ts",
  "overlay.test.ts",
  "route-outages.test.ts",
  "backup.test.ts",
  "churn.test.ts",
  "recovery.test.ts",
  "uninstall.test.ts",
  "reinstall.test.ts",
];

class Sequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification) => LAST.indexOf(basename(moduleId));
    return files.toSorted((a, b) => rank(a) - rank(b) || a.moduleId.localeCompare(b.moduleId));
  }
}

/** Returns a suite that installs Ringwall on the cluster that KUBECONFIG names, and runs these files. */
export function defineClusterSuite(
  files: string,
  options: { bail?: number; globalSetup?: string[] } = {},
): ViteUserConfig {
  return defineSuite({
    include: [`test/release/kubernetes/cluster/${files}.test.ts`],
    globalSetup: ["test/release/kubernetes/cluster/global-setup.ts"],
    fileParallelism: false,
    isolate: false,
    sequence: { sequencer: Sequencer },
    testTimeout: 300_000,
    hookTimeout: 300_000,
    ...options,
  });
}

export default defineClusterSuite("*");
