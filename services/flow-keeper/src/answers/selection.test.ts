import { create } from "@bufbuild/protobuf";
import { assembleConfiguration, readDocuments } from "@ringwall/policy";
import { WorkloadFilterSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { selectWorkloads } from "./selection.ts";

it("selects a deleted guest by the labels that the inventory gives it", () => {
  const text = "kind: Inventory\nname: jobs\nselector: { app: job }\nlabels: { role: web }\n";
  const { configuration } = assembleConfiguration(readDocuments(text, "jobs.yaml").documents);
  const deleted = [{ id: "job-1", labels: { app: "job", role: "batch" } }];
  const select = (selector: string) =>
    selectWorkloads(configuration, [], create(WorkloadFilterSchema, { selector }), deleted);
  expect(select("role=web")).toEqual([{ id: "job-1", labels: { app: "job", role: "web" } }]);
  expect(select("role=batch")).toEqual([]);
});
