import { create } from "@bufbuild/protobuf";
import { assembleConfiguration, readDocuments } from "@ringwall/policy";
import {
  AgentState,
  Protocol,
  StatusReason,
  WorkloadRecordSchema,
  WorkloadSource,
  type WorkloadStatus,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import { connectionVerdict } from "../fleet/connection-verdict.ts";
import { FleetModel } from "../fleet/fleet-model.ts";
import { liveTestFindings, testFindings } from "./test-findings.ts";

/** Only the destination denies port 1, only the source port 2, and both deny port 3. */
const PORTS = [1, 2, 3];
const POLICY = `kind: Ruleset
name: db
scope: role=db
rules: [{ peers: [{ cidr: 10.0.0.0/8 }], entries: [tcp/2] }]
---
kind: Ruleset
name: web
scope: role=web
outbound: [{ peers: [{ cidr: 10.0.0.0/8 }], entries: [tcp/1] }]
---
kind: ConnectionTests
name: closed
tests: [{ from: role=web, to: role=db, denied: [1/tcp, 2/tcp, 3/tcp] }]
`;
const tree = assembleConfiguration(readDocuments(POLICY, "policy.yaml").documents);
const FACTS = { always_accept: "", always_send: "", kernel: "6.1.0" };

type State = Partial<WorkloadStatus> & { readonly isEnforced?: false };

const ENFORCING: Readonly<Record<string, State>> = {
  synced: {},
  "getting a policy": { state: AgentState.PENDING },
  example: { facts: { ...FACTS, backend: "file", example: "yes" } },
};
const UNENFORCED: Readonly<Record<string, State>> = {
  "visibility mode": { isEnforced: false },
  "no agent": { state: AgentState.OFFLINE, session: 0n, ackedVersion: 0n },
  "no policy": { state: AgentState.PENDING, ackedVersion: 0n },
  "file backend": { facts: { ...FACTS, backend: "file" } },
  unsupported: { agentVersion: "0.7.0" },
  frozen: { state: AgentState.DEGRADED, reason: StatusReason.AGENT_TOO_OLD },
  offline: { state: AgentState.OFFLINE },
  degraded: { state: AgentState.DEGRADED },
  held: { state: AgentState.HELD },
  delayed: { state: AgentState.PENDING, detail: "out of memory" },
};

function modelOf(states: Readonly<Record<string, State>>, ...more: readonly object[]): FleetModel {
  const all = Object.entries(states);
  const records = all.map(([id, { isEnforced = true }], at) => ({
    id,
    addresses: [`10.0.0.${at + 1}`],
    labels: { role: id.replace(/-.*/, "") },
    enforced: isEnforced,
  }));
  const synced = { state: AgentState.SYNCED, session: 1n, headVersion: 1n, ackedVersion: 1n };
  return new FleetModel(
    [...records, ...more].map((record) => create(WorkloadRecordSchema, record)),
    all.map(([workload, state]) => ({
      ...create(WorkloadStatusSchema, { ...synced, workload, facts: FACTS }),
      ...state,
    })),
  );
}

it("a denial fails exactly if explain says that the connection can pass", () => {
  const states = Object.entries({ ...ENFORCING, ...UNENFORCED });
  for (const [source, web] of states) {
    for (const [destination, db] of states) {
      const model = modelOf({ web, db });
      const [isSent, isAccepted] = [source in UNENFORCED, destination in UNENFORCED];
      const { findings } = liveTestFindings(tree, model);
      const open = [isAccepted, isSent, isSent && isAccepted];
      const explained = PORTS.map((port) => {
        const query = { from: "web", to: "db", port, protocol: Protocol.TCP };
        const { allowed, mayPass = false } = connectionVerdict(tree.configuration, model, query);
        return allowed || mayPass;
      });
      const failed = PORTS.map((_, at) => findings.some(({ path }) => path.endsWith(`[${at}]`)));
      expect({ failed, explained }, `${source} to ${destination}`).toEqual({
        failed: open,
        explained: open,
      });
      expect(testFindings(tree, model.workloads, undefined, model)).toEqual([]);
    }
  }
});

it("says why, and names only the workloads on which a denial depends", () => {
  const watched = { isEnforced: false } as const;
  const model = modelOf({ web: {}, "db-1": watched, "db-2": {}, "db-3": watched, other: watched });
  expect(liveTestFindings(tree, model)).toMatchObject({
    findings: [
      {
        message:
          "1/tcp may pass from web to db-1 and 1 more: db-1 is in visibility mode; the test passes once 2 workloads enforce their rules",
      },
    ],
    unenforced: ["db-1", "db-3"],
  });
});

it("ignores a pod that has not started", () => {
  const pod = { id: "db-pending", source: WorkloadSource.KUBERNETES, labels: { role: "db" } };
  expect(liveTestFindings(tree, modelOf({ web: {}, db: {} }, pod)).findings).toEqual([]);
});
