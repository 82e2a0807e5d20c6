import { readFileSync } from "node:fs";
import { OperatorError } from "@ringwall/basics";
import { describe, expect, it } from "vitest";
import { readEstateFile } from "./read-estate.ts";

const SHOP = new URL("../../../../../examples/shop/estate.yaml", import.meta.url);

describe("readEstateFile", () => {
  it("reads the shop: both families, both environments, one workload without an address", () => {
    const workloads = readEstateFile(readFileSync(SHOP, "utf8"), "estate.yaml");
    expect(workloads.length).toBeGreaterThanOrEqual(14);
    expect(new Set(workloads.map(({ labels }) => labels.env))).toEqual(
      new Set(["prod", "staging"]),
    );
    expect(workloads.filter(({ addresses }) => addresses.length === 0)).toHaveLength(1);
    const addresses = workloads.flatMap((workload) => workload.addresses);
    expect(addresses.some((address) => address.includes(":"))).toBe(true);
    expect(addresses.some((address) => address.includes("."))).toBe(true);
  });

  it("accepts as a guest's host only a listed workload that is not a guest", () => {
    const read = (host: string) =>
      readEstateFile(`workloads: [{id: a, host: ${host}}, {id: b, host: c}, {id: c}]`, "e.yaml");
    expect(read("c").map(({ host }) => host)).toEqual(["c", "c", undefined]);
    for (const host of ["a", "b", "nobody", "[]"]) expect(() => read(host)).toThrow(/: 1 finding$/);
  });

  it("refuses deep nesting", () => {
    expect(() => readEstateFile(`workloads: ${"[".repeat(100_000)}`, "e.yaml")).toThrow(
      "e.yaml:1: maps and lists are nested deeper than 128 levels",
    );
  });

  it("reports all validation errors at once, with their lines", () => {
    const text =
      "workloads:\n  - id: a\n    labels: { x: [] }\n    extra: 2\n  - id: A B\n  - id: a\n";
    try {
      readEstateFile(text, "e.yaml");
      expect.unreachable();
    } catch (error) {
      expect(error).toBeInstanceOf(OperatorError);
      const findings = error instanceof OperatorError ? (error.details.findings ?? []) : [];
      expect(findings.map(({ line, rule, path }) => `${line} ${rule} ${path}`)).toEqual([
        "4 key-unknown workloads[0].extra",
        "3 type workloads[0].labels.x",
        "5 workload-id workloads[1].id",
        "6 duplicate-name workloads[2].id",
      ]);
    }
  });
});
