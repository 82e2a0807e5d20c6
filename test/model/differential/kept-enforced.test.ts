import { Engine } from "@ringwall/engine";
import { flush } from "@ringwall/engine/testing";
import { type Configuration, effectiveWorkloads, type WorkloadSpec } from "@ringwall/policy";
import { HistoryGenerator } from "@ringwall/testkit";
import { expect, it } from "vitest";

it("the engine's list of workloads that stay enforced equals a full scan after every change", {
  tags: "core",
}, () => {
  let kept = 0;
  for (let seed = 1; seed <= 20; seed += 1) {
    const history = new HistoryGenerator(seed, {
      quarantines: seed % 2 === 0,
      containers: seed % 3 === 0,
    });
    const engine = new Engine();
    const workloads = new Map<string, WorkloadSpec>();
    let configuration: Configuration | undefined;
    for (let step = 0; step < 40; step += 1) {
      const changes = step === 0 ? history.begin() : [history.next(), history.next()];
      for (const change of changes) {
        if (change.kind === "configuration") configuration = change.configuration;
        else if (change.kind === "removal") workloads.delete(change.id);
        else workloads.set(change.workload.id, change.workload);
      }
      flush(engine, changes);
      const scanned = effectiveWorkloads(configuration ?? expect.fail(), workloads.values())
        .filter(({ modeOrigin }) => modeOrigin.kind === "kept")
        .map(({ workload, declaredMode }) => ({ id: workload.id, declaredMode }));
      expect(new Set(engine.keptEnforced.values()), `seed ${seed}`).toEqual(new Set(scanned));
      kept += scanned.length;
    }
  }
  expect(kept).toBeGreaterThan(0);
});
