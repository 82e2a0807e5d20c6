import { Engine } from "@ringwall/engine";
import { crowdedEstate, type Estate, namespacedEstate, selectingEstate } from "@ringwall/testkit";
import { collectGarbage, report, threadCpu } from "../harness.ts";
import { withOrderedRules } from "./ordered-rules.ts";

const MEGABYTE = 1_000_000;

/** Measures the engine's initial build of a whole fleet and prints one line. */
export function measureBuild(name: string): void {
  const estate = withOrderedRules(estateOf(name));
  collectGarbage();
  const inputs = process.memoryUsage().rss;
  const engine = new Engine();
  const startCpu = threadCpu();
  const { changes, milliseconds, worst } = build(engine, estate, performance.now());
  const cpu = (threadCpu() - startCpu) / 1_000;
  const peak = process.resourceUsage().maxRSS * 1024;
  const bodies = new Set<string>();
  let refused = 0;
  for (const { to, workloads } of changes.steps) {
    if (to.kind === "body") bodies.add(to.digest);
    else refused += workloads.length;
  }
  const sets = new Set<string>();
  for (const body of bodies) {
    for (const { digest } of engine.objectsOf(body).slice(1)) sets.add(digest);
  }
  const { labelSets, selectors } = engine.sizes();
  report({
    bench: "render",
    case: `build ${name}`,
    unit: "ms",
    workloads: estate.workloads.length,
    rulesets: estate.configuration.rulesets.length,
    time: Math.round(milliseconds),
    cpu: Math.round(cpu),
    longestSlice: Number(worst.toFixed(1)),
    peakMb: Math.round(peak / MEGABYTE),
    inputsMb: Math.round(inputs / MEGABYTE),
    bodies: bodies.size,
    refused,
    peerSets: sets.size,
    labelSets,
    selectors,
  });
}

function build(engine: Engine, { configuration, workloads }: Estate, start: number) {
  // Record by record, as a renderer reads them.
  for (const workload of workloads) engine.apply([{ kind: "workload", workload }]);
  engine.apply([{ kind: "configuration", configuration }]);
  engine.begin();
  let worst = 0;
  for (;;) {
    const began = performance.now();
    const changes = engine.work();
    const now = performance.now();
    worst = Math.max(worst, now - began);
    if (changes !== undefined) return { changes, milliseconds: now - start, worst };
  }
}

function estateOf(name: string): Estate {
  switch (name) {
    case "a":
      return namespacedEstate({
        seed: 1,
        namespaces: 25_000,
        workloadsPerNamespace: 4,
        rulesetsPerNamespace: 3,
      });
    case "b":
      return selectingEstate({ seed: 1, workloads: 250_000, rulesets: 10_000, inScope: 200 });
    case "c-refused":
      return crowdedEstate({ workloads: 10_000, rulesets: 10_000, groups: 1 });
    case "c-shared":
      return crowdedEstate({ workloads: 10_000, rulesets: 10_000, groups: 100 });
    default:
      throw new Error(`no such estate: ${name}`);
  }
}
