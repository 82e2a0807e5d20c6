import type { Configuration } from "@ringwall/policy";
import { describe, expect, it } from "vitest";
import { ownUnit } from "./inventory-unit.ts";
import { inventoryPath, type LiveTree } from "./tree.ts";

const EMPTY: Configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
};

function treeOf(...files: readonly ["core" | "environment", string][]): LiveTree {
  return {
    head: undefined,
    environment: "prod",
    files: files.map(([layer, path]) => ({ layer, path, sha256: new Uint8Array(32), size: 1 })),
  };
}

describe("ownUnit", () => {
  it("prefers the environment's copy of the workload's unit", () => {
    const path = inventoryPath("db");
    const configuration = { ...EMPTY, inventory: [{ name: "db", workload: "db-1" }] };
    const tree = treeOf(["core", path], ["environment", path]);
    expect(ownUnit(tree, configuration, "db-1")).toMatchObject({
      name: "db",
      layer: "environment",
    });
    expect(ownUnit(treeOf(["core", path]), configuration, "db-1").layer).toBe("core");
  });

  it("creates a unit in the environment layer under an unused name", () => {
    expect(ownUnit(treeOf(), EMPTY, "db-1")).toMatchObject({
      name: "db-1",
      layer: "environment",
      file: undefined,
    });
    const configuration = { ...EMPTY, inventory: [{ name: "db-1", selector: { a: ["b"] } }] };
    expect(ownUnit(treeOf(), configuration, "db-1").name).toBe("workload-db-1");
  });
});
