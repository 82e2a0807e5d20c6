import { create } from "@bufbuild/protobuf";
import { FleetModel } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { assembleConfiguration, readDocuments } from "@ringwall/policy";
import { WorkloadRecordSchema, WorkloadStatusSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { assumedExemptions, previewLockOuts } from "./lock-outs.ts";

it("assumes SSH for an agent without a report, and nothing for one that filters nothing", () => {
  const reports = {
    silent: undefined,
    old: { always_accept: "tcp/22" },
    moved: { always_accept: "", fallback: "tcp/2222" },
    file: { always_accept: "", fallback: "tcp/22", backend: "file" },
  };
  const ids = Object.keys(reports);
  const exemptions = assumedExemptions(
    new FleetModel(
      ids.map((id) => create(WorkloadRecordSchema, { id, leased: true })),
      ids.map((id) => create(WorkloadStatusSchema, { workload: id, facts: reports[id] })),
    ),
  );
  const ports = ids.map((id) => exemptions.get(id)?.inbound.fallback[0]?.ports[0].start);
  expect(ports).toEqual([22, undefined, 2222, undefined]);
});

it("goes by the documents while no registrar answers", async () => {
  const side = (port) => {
    const text = `{ kind: Ruleset, name: db, scope: role=db, rules: [{ peers: [role=web], ports: [${port}] }] }`;
    return assembleConfiguration(readDocuments(text, "db.yaml").documents).configuration;
  };
  const preview = (port) =>
    previewLockOuts({
      change: { puts: [{ path: "policy/ruleset/db/ruleset.yaml" }], removals: [] },
      operator: { call: () => Promise.reject(new OperatorError("transport", "no answer")) },
      documents: async () => ({ before: side(80), after: side(port) }),
    });
  expect(await preview(22)).toEqual([{ ports: "22/tcp", workloads: [] }]);
  await expect(preview(443)).rejects.toThrow("no answer");
});
