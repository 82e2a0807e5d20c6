import { create } from "@bufbuild/protobuf";
import { FleetModel } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { assembleConfiguration, readDocuments } from "@ringwall/policy";
import { WorkloadRecordSchema, WorkloadStatusSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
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

const allow = (peer, port) =>
  `{ kind: Ruleset, name: p${port}, scope: role=db, rules: [{ peers: [${peer}], ports: [${port}] }] }`;
const office = (cidr) => `{ kind: AddressGroup, name: office, cidrs: [${cidr}] }`;
const label = (role) =>
  `{ kind: Inventory, name: jump, workload: jump, labels: { role: ${role} } }`;
const DENY =
  "{ kind: Ruleset, name: no, tier: admin, scope: role=db, rules: [{ action: deny, peers: [role=web], entries: [any] }] }";
const [BASTION, OFFICE] = [allow("role=bastion", 22), allow("{ addressGroup: office }", 22)];

function side(documents) {
  const read = readDocuments(documents.join("\n---\n"), "db.yaml");
  expect(read.findings).toEqual([]);
  return assembleConfiguration(read.documents).configuration;
}

describe.each([
  ["no registrar answers", "transport", "workload.list"],
  ["the fleet is too large", "refused", "analysis"],
])("if %s", (cause, code, failing) => {
  const fail = () => Promise.reject(new OperatorError(code, cause));

  it.each([
    ["the first rule for SSH", [], [BASTION], "22/tcp"],
    ["a deny rule", [], [DENY], "22, 2222/tcp"],
    ["a rule for a port that an agent reports", [], [allow("role=web", 2222)], "2222/tcp"],
    ["a new prefix", [OFFICE, office("10.0.0.0/8")], [OFFICE, office("10.1.0.0/16")], "22/tcp"],
    ["a new label", [BASTION, label("bastion")], [BASTION, label("web")], "22/tcp"],
    ["a new label while SSH is open", [label("bastion")], [label("web")], undefined],
    ["a rule for another port", [BASTION], [BASTION, allow("role=web", 443)], undefined],
    ["deleting the last rule for SSH", [BASTION], [], undefined],
  ])("the documents decide about %s", async (_, before, after, ports) => {
    const found = await previewLockOuts({
      change: { puts: [{ path: "policy/ruleset/db/ruleset.yaml" }], removals: [] },
      operator: {
        nowMs: Date.now,
        call: async (name) => (name === failing ? fail() : { result: { case: "ok" } }),
      },
      documents: async () => ({ before: side(before), after: side(after) }),
      withWorkloads: fail,
      statuses: async () => [{ facts: { always_accept: "", fallback: "tcp/2222" } }],
    });
    expect(found).toEqual(ports ? [{ ports, workloads: [], cause }] : []);
  });
});
