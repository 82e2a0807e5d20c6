import { create, type MessageInitShape } from "@bufbuild/protobuf";
import {
  EnforcementMode,
  GetPolicyResponseSchema,
  ListStatusResponseSchema,
  ListWorkloadsResponseSchema,
  Presence,
  type WorkloadRecordSchema,
  WorkloadSource,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import type { Operator } from "../operator.ts";
import { Triage } from "./triage.ts";

const POD = { source: WorkloadSource.KUBERNETES, enforced: true, addresses: ["10.0.0.1"] };
const RECORDS: MessageInitShape<typeof WorkloadRecordSchema>[] = [
  { id: "node", leased: true, keys: ["key"] },
  { id: "revoked", leased: true, presence: Presence.EXPIRED },
  { ...POD, id: "running", host: "node" },
  { ...POD, id: "starting", host: "node", addresses: [] },
  { ...POD, id: "unscheduled", addresses: [] },
  { ...POD, id: "on-revoked", host: "revoked" },
  { ...POD, id: "on-unjoined", node: "other" },
  { id: "weakened", leased: true, keys: ["key"] },
  { id: "laptop", leased: true, keys: ["key"] },
];

/** Answers as a control plane whose gateway has forgotten every session. */
async function call(
  verb: string,
  body: { filter: { ids: string[] }; ids: string[]; workload: string; version: bigint },
) {
  if (verb === "workload.list") {
    const workloads = RECORDS.filter(({ id = "" }) => body.filter.ids.includes(id));
    return create(ListWorkloadsResponseSchema, { workloads });
  }
  if (verb === "status.list") {
    const workloads = body.ids.map((workload) => ({ workload, headVersion: 4n }));
    return create(ListStatusResponseSchema, { workloads });
  }
  const isWeak =
    body.workload === "laptop" || (body.workload === "weakened" && body.version !== 1n);
  const mode = isWeak ? EnforcementMode.VISIBILITY : EnforcementMode.ENFORCED;
  return create(GetPolicyResponseSchema, { policy: { mode } });
}

it.each([
  ["running", { pending: [{ detail: "" }] }],
  ["starting", {}],
  ["unscheduled", {}],
  ["deleted", {}],
  ["on-revoked", { pending: [{ detail: "its host revoked is revoked" }] }],
  ["on-unjoined", { pending: [{ obstacle: { kind: "no-agent" } }] }],
  ["weakened", { pending: [{ detail: "" }] }],
  ["laptop", { unenforced: [{ workload: "laptop" }] }],
])("sorts the offline workload %s", async (workload, expected) => {
  const triage = new Triage({ call } as unknown as Operator);
  const sorted = await triage.sort([{ workload, reason: "offline", detail: "" }], 0n, {
    isPatient: true,
    nowMs: 0,
  });
  expect(sorted).toMatchObject({ pending: [], unenforced: [], ...expected });
});
