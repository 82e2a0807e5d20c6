import { create } from "@bufbuild/protobuf";
import type { Check } from "@ringwall/host-setup/check";
import {
  AgentState,
  ContainerNoteKind,
  GuestGapKind,
  WorkloadRecordSchema,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import { expect, it } from "vitest";
import { guestChecks } from "./guest-checks.ts";

const lines = (checks: readonly Check[]) =>
  checks.map(({ verdict, subject, found }) => `${verdict} ${subject}: ${found}`);

it("doctor names nodes without NRI or pod CIDRs", () => {
  const host = (workload: string, facts: Record<string, string>) =>
    create(WorkloadStatusSchema, { workload, facts });
  const statuses = [
    host("n1", { guests: "nri" }),
    host("n2", { guests: "nri", guest_networks: "10.2.0.0/24" }),
    host("n3", { guests: "nri" }),
    host("calico", { guests: "nri", guest_networks: "unused" }),
    host("n4", { guests: "registry" }),
  ];
  const records = [create(WorkloadRecordSchema, { id: "n1", guestNetworks: ["10.1.0.0/24"] })];
  expect(lines(guestChecks(statuses, records))).toEqual([
    "warn nodes without NRI: n4",
    "warn unknown pod CIDRs: n3, calico",
  ]);
  expect(lines(guestChecks(statuses.slice(0, 2), records))).toEqual([
    "ok pod addresses: from NRI on 2 nodes",
  ]);
  expect(guestChecks([host("web", { backend: "nftables" })], [])).toEqual([]);
});

it("doctor names a guest that another host lists while its own is offline", () => {
  const guest = create(WorkloadStatusSchema, {
    workload: "vm",
    host: "hv-1",
    state: AgentState.OFFLINE,
  });
  const host = create(WorkloadStatusSchema, {
    workload: "hv-2",
    state: AgentState.SYNCED,
    foreignGuests: [{ workload: "vm" }],
  });
  expect(lines(guestChecks([guest, host], []))).toEqual(["warn moved guests: vm"]);
  expect(guestChecks([guest, { ...host, state: AgentState.OFFLINE }], [])).toEqual([]);
});

it("doctor says why each guest counts as masqueraded", () => {
  const statuses = Object.entries({ a: "a rule", b: "unreadable", c: "a rule" }).map(
    ([workload, detail]) =>
      create(WorkloadStatusSchema, {
        workload,
        host: "hv",
        guestGaps: [{ kind: GuestGapKind.MASQUERADED, detail }],
      }),
  );
  const checks = guestChecks(statuses, []);
  expect(lines(checks)).toEqual(["warn masqueraded guests: a, c", "warn masqueraded guests: b"]);
  expect(checks[1]?.todo).toContain("unreadable");
});

it("doctor names the containers that no rules protect, on connected hosts", () => {
  const host = (workload: string, kind: ContainerNoteKind, state: AgentState = AgentState.SYNCED) =>
    create(WorkloadStatusSchema, {
      workload,
      state,
      containerNotes: [{ kind, names: ["a"], count: 3 }],
    });
  const statuses = [
    ...["h1", "h2", "h3", "h4"].map((id) => host(id, ContainerNoteKind.NOT_ADMITTED)),
    host("h5", ContainerNoteKind.IPV6_PORT),
    host("h6", ContainerNoteKind.ROOTLESS, AgentState.OFFLINE),
  ];
  expect(lines(guestChecks(statuses, []))).toEqual([
    "warn not admitted: h1: a and 2 more; h2: a and 2 more; h3: a and 2 more; and on 1 more host",
    "warn IPv6 ports: h5: a and 2 more",
  ]);
});
