// Loses each stream in each way and prints the outcomes: `node test/model/simulation/losses/main.ts
// [SEED]`.
import { simulateHosts } from "../host/simulated-host.ts";
import { patchSources } from "../patch-sources.ts";
import { partitionsPatch, READ_ONCE } from "../patches.ts";

// Sources are patched at load time, so product code must not be imported before this call.
patchSources([partitionsPatch(4), READ_ONCE]);
simulateHosts();
const { lose } = await import("./lose.ts");
const { LOSSES, lossName } = await import("./losses.ts");

const seed = Number(process.argv[2] ?? 7);
for (const loss of LOSSES) {
  let outcome: string;
  try {
    outcome = await lose(seed, loss);
  } catch (error) {
    outcome = error instanceof Error ? error.message : String(error);
  }
  process.stdout.write(`${lossName(loss)}: ${outcome}\n`);
}
