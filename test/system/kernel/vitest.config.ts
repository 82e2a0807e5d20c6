import { defineSuite } from "../../support/suite-config.ts";
import { slowestFirst } from "../../support/vitest/slowest-first.ts";

const SLOWEST = [
  "limited-restart",
  "sequences",
  "routing/seeded",
  "routing/database",
  "enforced-stays",
  "restore",
  "routing/health",
  "verdicts",
  "packet-verdicts",
  "unprotected",
  "guests-file",
  "locked-out",
  "domain-names/paths",
  "host-faults",
];

export default defineSuite({
  include: ["test/system/kernel/**/*.test.ts"],
  testTimeout: 120_000,
  hookTimeout: 300_000,
  // The tests mostly wait, for an agent's timers or for packets that must not arrive.
  maxWorkers: 4,
  // A worker imports the harness only once. So a file must close its labs and restore its spies.
  isolate: false,
  sequence: { sequencer: slowestFirst(SLOWEST) },
});
