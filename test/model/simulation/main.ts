// Simulates a control plane: `.ci/run simulation -- --help`.
import { simulateHosts } from "./host/simulated-host.ts";
import { HELP, readOptions } from "./options.ts";
import { patchSources } from "./patch-sources.ts";
import {
  partitionsPatch,
  READ_ONCE,
  SHORT_MARKERS,
  SHORT_TOMBSTONES,
  SMALL_RECORDS,
} from "./patches.ts";
import { FIRST_RETURN_SEED } from "./schedule/returns.ts";

if (process.argv.includes("--help")) {
  process.stdout.write(HELP);
} else {
  const options = readOptions(process.argv.slice(2));
  if (options.workers > 1 || options.corpus) {
    const { runWorkers } = await import("./workers.ts");
    process.exitCode = await runWorkers(options);
  } else {
    // Sources are patched at load time, so product code must not be imported before this call.
    patchSources([
      partitionsPatch(options.partitions),
      SMALL_RECORDS,
      READ_ONCE,
      SHORT_MARKERS,
      ...(options.seeds.every((seed) => seed >= FIRST_RETURN_SEED) ? SHORT_TOMBSTONES : []),
      ...(options.mutation?.patches ?? []),
    ]);
    simulateHosts();
    const { runSeeds } = await import("./run-seeds.ts");
    process.exitCode = await runSeeds(options);
  }
}
