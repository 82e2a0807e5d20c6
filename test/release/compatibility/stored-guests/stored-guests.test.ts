import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { GuestFileStore } from "@ringwall/agent";
import { FlowTable } from "@ringwall/analysis";
import { clusterHoldReason, withClusterPolicies } from "@ringwall/policy";
import {
  ClusterRecords,
  names,
  parseRegistryKey,
  readFlowRecord,
  readWorkload,
} from "@ringwall/streams";
import { EnforcementMode, FlowVerdict, NodeRole } from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { GuestJournalFile } from "../../../../packages/host/flow-recorder/src/guests/guest-journal-file.ts";
import { GuestIndex } from "../../../../services/agent-gateway/src/logs/guest-index.ts";
import { decodeRecord, readGolden, unpackFiles } from "./golden-file.ts";

const HOST = "node-1";
const golden = await readGolden();

describe("the state directory of an agent with guests", () => {
  let directory: string;

  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), "ringwall-stored-guests-"));
    await unpackFiles(golden, directory);
  });

  afterEach(() => rm(directory, { recursive: true, force: true }));

  it("opens with each guest's policy", async () => {
    const { saved, isLost, faults } = await new GuestFileStore(HOST, directory).load();
    expect({ isLost, faults }).toEqual({ isLost: false, faults: [] });
    expect(saved.networks).toEqual(["10.4.0.0/24"]);
    const enforced = (peer: string, start: number) => ({
      policy: {
        mode: EnforcementMode.ENFORCED,
        inboundRules: [{ peerCidrs: [peer], ports: [{ start }] }],
      },
    });
    expect(Object.fromEntries(saved.guests)).toMatchObject({
      shop_db: { instance: "uid-1", body: enforced("10.88.0.0/24", 5432) },
      "vm-1": { instance: "", body: enforced("10.4.0.1/32", 80) },
    });
  });

  it("opens with the guests' flows", async () => {
    const { ledger, fault } = await new GuestJournalFile(HOST, directory).load("boot-1");
    expect(fault).toBe("");
    expect(ledger.runs).toMatchObject([
      { identity: { workload: "vm-1", addresses: ["10.88.0.2"] } },
    ]);
    const flows = ledger.runs[0]?.journals.inbound.today?.flows.values() ?? [];
    expect([...flows]).toMatchObject([{ key: { source: "10.4.0.1", protocol: 6, port: 80 } }]);
  });
});

describe("the stored records of guests", () => {
  const registry = golden.registry.map(decodeRecord);
  const workloads = registry.flatMap((record) => {
    const key = parseRegistryKey(names(), record.subject);
    return key?.kind === "workload" ? [[key.id, record] as const] : [];
  });

  it("name each guest's host in their values", () => {
    const values = workloads.map(([id, record]) => [id, readWorkload(id, record)]);
    expect(Object.fromEntries(values)).toMatchObject({
      [HOST]: { host: "", nodeRole: NodeRole.NODE, guestNetworks: ["10.4.0.0/24"] },
      shop_db: { host: HOST, node: HOST, instance: "uid-1", addresses: ["10.4.0.1"] },
      "vm-1": { host: HOST, instance: "", addresses: ["10.88.0.2"] },
    });
  });

  it("name each guest's host in the headers that gateways read", () => {
    const index = new GuestIndex();
    for (const [id, record] of workloads) index.apply(id, record);
    expect([HOST, "shop_db", "vm-1"].map((id) => index.get(id))).toMatchObject([
      undefined,
      { host: HOST, instance: "uid-1", addresses: "10.4.0.1" },
      { host: HOST, instance: "", addresses: "10.88.0.2" },
    ]);
    expect(index.networksOf(HOST)).toBe("10.4.0.0/24");
  });

  it("include the cluster's policies", () => {
    const records = new ClusterRecords(names());
    for (const record of registry) records.apply(record);
    const kubernetesPolicies = [
      { name: "cluster", scope: { "kubernetes.io/namespace": ["shop"] } },
    ];
    const empty = { rulesets: [], services: [], addressGroups: [], routes: [], inventory: [] };
    const merged = withClusterPolicies({ ...empty, kubernetesPolicies }, records);
    expect(clusterHoldReason(merged)).toBeUndefined();
    expect(merged.rulesets[0]).toMatchObject({
      name: "cluster:k8s.shop.db",
      scope: { app: ["db"] },
      rules: [{ peers: [{ cidr: "10.88.0.0/24" }], entries: [{ ports: ["5432"] }] }],
    });
  });

  it("include a guest's flows with its host and run", () => {
    const pages = golden.flows.flatMap((record) => readFlowRecord(decodeRecord(record)) ?? []);
    const [day] = pages.map((record) => new FlowTable().put(record));
    expect(day).toMatchObject({ host: HOST, labels: { app: "web" }, hasEnded: false });
    expect(golden.flows[0]?.subject).toMatch(new RegExp(`\\bvm-1\\b.*\\b${day?.runS}$`));
    expect([...(day?.flows() ?? [])]).toMatchObject([
      { source: { cidr: "10.4.0.1/32" }, port: 80, verdict: FlowVerdict.ALLOWED },
    ]);
  });
});
