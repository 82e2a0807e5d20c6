import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { omitFromCore } from "../../support/tier.ts";

/** Tests that spend most of their time waiting for an agent's timers. Three of them run at once. */
const WAITING = [
  "test/system/kernel/{admitted,agent-command,agent-process,boot-faults,enforced-stays}.test.ts",
  "test/system/kernel/{guests-file,host-faults,late-network,locked-out,lost-carrier}.test.ts",
  "test/system/kernel/{guests-guide,outbound-flows,released-*,sequences,suggested}.test.ts",
  "test/system/kernel/{limited-restart,restore}.test.ts",
  "test/system/kernel/{domain-names,routing}/*.test.ts",
];

/** Tests that only `.ci/run --full` runs. */
const LONG = omitFromCore([
  "test/system/kernel/domain-names/{docker,lifetimes,real-clients,resolved}.test.ts",
  "test/system/kernel/{admitted,announced,demo,limited-restart}.test.ts",
  "test/system/kernel/{guests-guide,name-sequences,released-quarantine,shop-matrix}.test.ts",
  "test/system/kernel/routing/{guide,released-agent}.test.ts",
]);

/** Vitest starts the largest files first. This one is small, but so slow that it would end alone. */
const LONGEST = "/kernel/sequences.test.ts";

class Sequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification) => (moduleId.endsWith(LONGEST) ? 0 : 1);
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b));
  }
}

const COMMON = {
  root: new URL("../../..", import.meta.url).pathname,
  environment: "node",
  testTimeout: 120_000,
  hookTimeout: 300_000,
};

export default defineConfig({
  test: {
    root: COMMON.root,
    globalSetup: "test/support/temporary-folder.ts",
    sequence: { sequencer: Sequencer },
    projects: [
      // These send many packets with short timeouts, so each gets a core of its own.
      {
        test: {
          ...COMMON,
          name: "packets",
          include: ["test/system/kernel/**/*.test.ts"],
          exclude: [...WAITING, ...LONG],
          maxWorkers: 2,
          sequence: { groupOrder: 1 },
        },
      },
      {
        test: {
          ...COMMON,
          name: "agents",
          include: WAITING,
          exclude: LONG,
          maxWorkers: 3,
          sequence: { groupOrder: 2 },
        },
      },
    ],
  },
});
