import { BaseSequencer, type TestSpecification } from "vitest/node";
import { defineSuite } from "../../support/suite-config.ts";

/** The slowest files, in the order in which they start, so that none ends alone. The largest follow. */
const SLOWEST = [
  "limited-restart",
  "sequences",
  "routing/seeded",
  "enforced-stays",
  "restore",
  "routing/health",
  "verdicts",
  "packet-verdicts",
  "unprotected",
  "guests-file",
  "locked-out",
  "domain-names/paths",
  "released-agent",
  "host-faults",
];

class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => {
      const at = SLOWEST.findIndex((name) => moduleId.endsWith(`/kernel/${name}.test.ts`));
      return at < 0 ? SLOWEST.length : at;
    };
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b));
  }
}

export default defineSuite({
  include: ["test/system/kernel/**/*.test.ts"],
  testTimeout: 120_000,
  hookTimeout: 300_000,
  // The tests mostly wait, for an agent's timers or for packets that must not arrive.
  maxWorkers: 4,
  // A worker imports the harness only once. So a file must close its labs and restore its spies.
  isolate: false,
  sequence: { sequencer: SlowestFirst },
});
