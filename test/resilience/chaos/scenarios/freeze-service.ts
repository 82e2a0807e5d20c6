import type { ServiceName } from "@ringwall/keys";
import type { Scenario } from "../scenario.ts";

/** Suspends one instance with SIGSTOP, then resumes it, possibly after its leases have moved. */
export function freezeService(service: ServiceName): Scenario {
  return {
    name: `freeze-${service}`,
    fault: `SIGSTOP of one of two instances of ${service}, which wakes later and goes on`,
    async run(trial) {
      await trial.load(1000);
      const process = await trial.activeInstance(service);
      const sinceMs = performance.now();
      process.freeze();
      await trial.pass(500);
      const toHeadMs = await trial.settle(sinceMs);
      await trial.load(500);
      process.thaw();
      await trial.pass(trial.ms({ ci: 1500, full: 5000 }));
      await trial.settle(performance.now());
      return { toHeadMs };
    },
  };
}
