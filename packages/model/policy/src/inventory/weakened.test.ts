import { describe, expect, it } from "vitest";
import type { InventorySpec, WorkloadSpec } from "../model.ts";
import { modeChange } from "./weakened.ts";

const BASELINE: InventorySpec = {
  name: "baseline",
  selector: { env: ["prod"] },
  mode: "visibility",
};
const DATABASES: InventorySpec = {
  name: "databases",
  selector: { role: ["database"] },
  mode: "enforced",
};
const OWN: InventorySpec = { name: "db-1", workload: "db-1" };

function workload(labels: Readonly<Record<string, string>>, enforced = true): WorkloadSpec {
  const rest = { addresses: [], rows: [], outbounds: [], presence: "live" } as const;
  return { id: "db-1", labels, enforced, ...rest };
}

const DATABASE = workload({ env: "prod", role: "database" });
/** The database without its role label: only the baseline unit matches it. */
const STRIPPED = workload({ env: "prod" });

function change(before: InventorySpec[], after: InventorySpec[], of = DATABASE) {
  const configuration = (inventory: InventorySpec[]) => ({
    rulesets: [],
    services: [],
    addressGroups: [],
    routes: [],
    inventory,
  });
  const { weakened, kept } = modeChange(configuration(before), configuration(after), [of]);
  return weakened.length > 0 ? "weakened" : kept.length > 0 ? "kept" : "nothing";
}

describe("an inventory change for an enforced workload", () => {
  const both = [BASELINE, DATABASES];

  it("weakens it when a unit explicitly sets a weaker mode", () => {
    expect(change(both, [BASELINE, { ...DATABASES, mode: "simulation" }])).toBe("weakened");
    expect(change(both, [...both, { ...OWN, mode: "visibility" }])).toBe("weakened");
  });

  it("weakens it when a new label makes a unit with a weaker mode match", () => {
    const caches: InventorySpec = {
      name: "caches",
      selector: { role: ["cache"] },
      mode: "visibility",
    };
    const relabelled = { ...OWN, labels: { role: "cache" } };
    expect(change([...both, caches], [...both, caches, relabelled])).toBe("weakened");
  });

  it("keeps it enforced when the enforcing unit is removed, has no mode or stops matching", () => {
    expect(change(both, [BASELINE])).toBe("kept");
    const { mode: _, ...silent } = DATABASES;
    expect(change(both, [BASELINE, silent])).toBe("kept");
    expect(change(both, [BASELINE, { ...DATABASES, selector: { role: ["db"] } }])).toBe("kept");
    expect(change([BASELINE, { ...OWN, mode: "enforced" }], [BASELINE])).toBe("kept");
  });

  it("does not weaken one that had already lost its labels, unless its own unit does", () => {
    const weaker = { ...DATABASES, mode: "visibility" as const };
    const wide: InventorySpec = { ...BASELINE, name: "all" };
    expect(change(both, [BASELINE, weaker], STRIPPED)).toBe("nothing");
    expect(change(both, [...both, wide], STRIPPED)).toBe("nothing");
    expect(change(both, [...both, { ...OWN, mode: "visibility" }], STRIPPED)).toBe("weakened");
  });

  it("has no effect on a workload that was not enforced", () => {
    const plain = workload({ env: "prod" }, false);
    expect(change([], [BASELINE], plain)).toBe("nothing");
  });
});
