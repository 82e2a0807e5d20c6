import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { connectionVerdict } from "@ringwall/analysis";
import { parseConnectionTarget, reachNote } from "@ringwall/client";
import { PolicyTree } from "@ringwall/policy";
import {
  AgentState,
  encodeReason,
  StatusReason,
  WorkloadRecordSchema,
  WorkloadSource,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { createTestFleet } from "../testing/test-fleet.ts";
import { progressAnswer } from "./dashboard.ts";
import { connectionAnswer } from "./explain.ts";
import { cellAnswer } from "./matrix.ts";

type Status = MessageInitShape<typeof WorkloadStatusSchema>;

/** Two nodes, a database, a pod and a host-network pod, all enforced. Only nodes may call `db`. */
function fleet(podStatus: Status = {}) {
  const { live, fleetView } = createTestFleet({});
  const pod = { source: WorkloadSource.KUBERNETES, namespace: "shop", node: "node-1" };
  const records = [
    { id: "node-1", labels: { role: "node" }, addresses: ["10.0.0.1"], leased: true },
    { id: "node-2", labels: { role: "node" }, addresses: ["10.0.0.2"], leased: true },
    { id: "db", labels: { role: "db" }, addresses: ["10.0.0.3"], leased: true },
    { ...pod, id: "shop_web", host: "node-1", addresses: ["10.4.0.1"], attributes: { pod: "web" } },
    { ...pod, id: "shop_proxy", hostNetwork: true },
  ].map((each) => create(WorkloadRecordSchema, { ...each, enforced: true }));
  live.workloads.set({ byId: new Map(records.map((each) => [each.id, each])), isWhole: true });
  const rules = [
    { peers: [{ workloads: { role: ["node"] } }], entries: [{ protocol: "tcp", ports: ["5432"] }] },
  ];
  const empty = new PolicyTree().effective();
  const configuration = {
    ...empty.configuration,
    rulesets: [{ name: "db", scope: { role: ["db"] }, rules }],
  };
  live.configuration.set({
    ...empty,
    configuration,
    authored: configuration,
    tree: { head: undefined, environment: "", files: [] },
  });
  const status = (workload: string, more: Status) => {
    const synced = { workload, state: AgentState.SYNCED, session: 1n, ackedVersion: 1n };
    return [workload, Object.assign(create(WorkloadStatusSchema, synced), more)] as const;
  };
  const facts = { always_accept: "tcp/22" };
  const hosts = ["node-1", "node-2", "db"].map((id) => status(id, { facts }));
  live.states.set(new Map([...hosts, status("shop_web", { host: "node-1", ...podStatus })]));
  const verdict = (from: string, to: string, target: string) => {
    const query = { from, to, ...parseConnectionTarget(target) };
    return (
      fleetView.ruled && connectionVerdict(fleetView.ruled.configuration, fleetView.model, query)
    );
  };
  return {
    fleetView,
    verdict,
    note: () =>
      reachNote(fleetView.estate.configuration, fleetView.model, {
        id: "shop_web",
        mode: "enforced",
      }),
  };
}

describe("a connection to an enforced pod", () => {
  it("is denied without caveats, also on its node's always-accept port", () => {
    const { fleetView, verdict, note } = fleet();
    expect(verdict("node-2", "shop_web", "22/tcp")).toMatchObject({
      allowed: false,
      alwaysAccept: false,
      notes: [],
    });
    expect(
      connectionAnswer(fleetView, { from: "db", to: "shop/web", target: "80/tcp" })?.verdict,
    ).toBe("denied");
    expect(note()).toBe("Its host always reaches it. All other traffic is denied.");
  });

  it.each(["node-1", "10.0.0.1", "shop_proxy", "shop_web"])(
    "passes from %s, which is on its host",
    (from) => {
      expect(fleet().verdict(from, "shop_web", "80/tcp")).toMatchObject({
        allowed: true,
        by: "own-host",
      });
    },
  );

  it("passes if the host reports that the pod's rules are not in force", () => {
    const { verdict, note } = fleet({
      state: AgentState.DEGRADED,
      ...encodeReason(StatusReason.NOT_ENFORCED, "no address"),
    });
    expect(verdict("db", "shop_web", "80/tcp")).toMatchObject({ allowed: true, by: "no-agent" });
    expect(note()).toBe("All other traffic is allowed too: no address.");
  });

  it("is not counted as enforced while the pod's rules are not in force", () => {
    const { fleetView } = fleet(encodeReason(StatusReason.NOT_ENFORCED, "no address"));
    const cell = cellAnswer(fleetView, {
      by: "id",
      callers: "",
      called: "",
      from: "db",
      to: "shop_web",
    });
    expect(cell?.called.open).toBe(1);
    expect(cell?.alwaysAccept.join()).toMatch(/may not be filtered.*shop_web/);
    expect(progressAnswer(fleetView, "role")?.applications[0]).toMatchObject({
      workloads: 2,
      enforced: 1,
      unfiltered: 1,
    });
  });

  it.each([1n, 0n])("may pass while the host is offline (session %s)", (session) => {
    const { fleetView, verdict, note } = fleet({ state: AgentState.OFFLINE, session });
    const ask = { from: "db", to: "shop_web", target: "80/tcp" };
    expect(connectionAnswer(fleetView, ask)?.verdict).toBe("uncertain");
    expect(verdict("db", "shop_web", "80/tcp")).toMatchObject({ allowed: false, mayPass: true });
    expect(note()).toContain("may not be in force");
  });
});

describe("a connection from a pod to a host", () => {
  it("may pass through source NAT if the host allows the pod's node", () => {
    const { verdict } = fleet();
    const masqueraded = verdict("shop_web", "db", "5432/tcp");
    expect(masqueraded).toMatchObject({ allowed: false, mayPass: true });
    expect(masqueraded?.notes.join()).toContain("source NAT");
    expect(verdict("shop_web", "db", "80/tcp")).toMatchObject({ allowed: false, notes: [] });
  });

  it("counts as its node's if the pod is on the node's network", () => {
    const { fleetView, verdict } = fleet();
    expect(verdict("shop_proxy", "db", "5432/tcp")).toMatchObject({ by: "rule" });
    expect(verdict("db", "shop_proxy", "22/tcp")).toMatchObject({ by: "always-accept" });
    const cell = { by: "id", callers: "", called: "", from: "db", to: "shop_proxy" };
    expect(cellAnswer(fleetView, cell)?.alwaysAccept.join()).toContain("22/tcp");
    expect(fleetView.members?.find(({ id }) => id === "shop_proxy")?.state).toBe("SYNCED");
  });
});
