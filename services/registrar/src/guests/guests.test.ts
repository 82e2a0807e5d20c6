import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { nodeReport } from "@ringwall/kubernetes";
import { HEADER } from "@ringwall/streams";
import {
  AdmitWorkloadRequestSchema,
  EnrolWorkloadRequestSchema,
  NodeRole,
  Presence,
  PresenceMarkSchema,
  ReportWorkloadRequestSchema,
  type WorkloadRecord,
  WorkloadRecordSchema,
  WorkloadSource,
} from "@ringwall/wire";
import { beforeEach, describe, expect, it } from "vitest";
import { writeContext } from "../testing/write-context.ts";
import { applyOperation, type Operation } from "../writes/operation.ts";
import { recordOf } from "../writes/written-workload.ts";

type Report = MessageInitShape<typeof ReportWorkloadRequestSchema>;
type Admission = MessageInitShape<typeof AdmitWorkloadRequestSchema>;
type Enrolment = MessageInitShape<typeof EnrolWorkloadRequestSchema>;

const { AGENT, KUBERNETES, OPERATOR } = WorkloadSource;

let records: Map<string, WorkloadRecord>;
beforeEach(() => {
  records = new Map();
});

/** Applies an operation to `records`, and returns the refusal's code or "ok". */
function write(id: string, operation: Operation): string {
  const current = { record: records.get(id), sequence: 1 };
  const result = applyOperation(current, operation, writeContext(records));
  if (result.kind === "refused") return result.code;
  if (result.record === undefined) records.delete(id);
  else records.set(id, result.record);
  return "ok";
}

function report(id: string, init: Report): string {
  return write(id, {
    kind: "report",
    request: { ...create(ReportWorkloadRequestSchema, init), id },
  });
}

function admit(id: string, init: Admission = {}): string {
  return write(id, { kind: "admit", request: { ...create(AdmitWorkloadRequestSchema, init), id } });
}

function join(id: string, init: Enrolment = {}): string {
  const request = create(EnrolWorkloadRequestSchema, init);
  return write(id, { kind: "enrol", request: { ...request, id, key: request.key || `key-${id}` } });
}

function joinNode(id: string, labels: Record<string, string> = {}): string {
  return join(id, { vouched: true, exact: true, namespace: "nodes", labels });
}

function reportPod(id: string, hostNetwork = false): string {
  return report(id, { source: KUBERNETES, host: "node-1", instance: "uid-1", hostNetwork });
}

function reportNode(labels: Record<string, string>): string {
  const report = nodeReport({
    metadata: { name: "node-1", labels },
    spec: { podCIDRs: ["10.4.0.0/24"] },
  });
  return report === undefined ? "unreadable" : write("node-1", { kind: "node", report });
}

function reconciled(id: string): WorkloadRecord | undefined {
  write(id, { kind: "reconcile" });
  return records.get(id);
}

function headers(id: string): unknown {
  const written = { id, record: records.get(id), payload: new Uint8Array(), jobs: [], results: [] };
  return recordOf(written, "", undefined).headers;
}

describe("an admitted guest", () => {
  beforeEach(() => {
    join("kvm", { subnets: ["10.1.0.0/16"] });
    join("other");
    admit("vm", { host: "kvm" });
  });

  it("gets addresses from its own host only, within the host's subnets", () => {
    const addresses = ["10.1.0.5", "10.2.0.5"];
    expect(report("vm", { source: AGENT, speaker: "key-other", addresses })).toBe("conflict");
    expect(report("vm", { source: AGENT, addresses })).toBe("conflict");
    expect(report("vm", { source: AGENT, speaker: "key-kvm", addresses })).toBe("ok");
    expect(records.get("vm")).toMatchObject({ addresses: ["10.1.0.5"], leased: false, keys: [] });
  });

  it("loses the addresses that its former host reported when it moves", () => {
    report("vm", { source: AGENT, speaker: "key-kvm", addresses: ["10.1.0.5"] });
    admit("vm", { host: "other" });
    expect(records.get("vm")).toMatchObject({ host: "other", addresses: [] });
  });

  it("keeps its host in the headers through other writes", () => {
    report("vm", { source: OPERATOR, addresses: ["10.1.0.5", "fd00::5"] });
    write("vm", { kind: "enforced", enforced: true });
    admit("vm", { labels: { app: "db" } });
    expect(headers("vm")).toMatchObject({
      [HEADER.host]: "kvm",
      [HEADER.guestAddresses]: "10.1.0.5,fd00::5",
    });
  });

  it("can't be taken over by a join, a pod or an agent's report", () => {
    expect(join("vm", { exact: true })).toBe("id-taken");
    expect(reportPod("vm")).toBe("id-taken");
    report("other", { source: AGENT, speaker: "key-other", host: "kvm", instance: "x" });
    expect(records.get("other")).toMatchObject({ host: "", instance: "" });
  });

  it.each([
    ["a host that is a guest", "new", "vm", "conflict"],
    ["a host that does not exist", "new", "nobody", "not_found"],
    ["itself as its host", "new", "new", "invalid"],
    ["an agent of its own", "other", "kvm", "conflict"],
  ])("is refused with %s", (_title, id, host, code) => {
    expect(admit(id, { host })).toBe(code);
    expect(report(id, { source: OPERATOR, host })).toBe(code);
  });

  it("is refused if it has guests, or too many addresses for a header", () => {
    write("kvm", { kind: "revoke" });
    expect(admit("kvm", { host: "other" })).toBe("conflict");
    const addresses = Array.from({ length: 65 }, (_, at) => `10.1.0.${at + 1}`);
    expect(report("vm", { source: OPERATOR, addresses })).toBe("too_large");
  });

  it("expires with its revoked host, keeps its addresses for deny rules, and returns with it", () => {
    report("vm", { source: AGENT, speaker: "key-kvm", addresses: ["10.1.0.5"] });
    expect(write("vm", { kind: "revoke" })).toBe("conflict");
    write("kvm", { kind: "revoke" });
    expect(report("vm", { source: AGENT, speaker: "key-kvm" })).toBe("conflict");
    expect(reconciled("vm")).toMatchObject({ presence: Presence.EXPIRED, addresses: ["10.1.0.5"] });
    join("kvm", { exact: true, key: "new" });
    expect(reconciled("vm")?.presence).toBe(Presence.LIVE);
  });

  it("does not go to a host that takes its deregistered host's name with a pattern", () => {
    write("kvm", { kind: "deregister" });
    expect(reconciled("vm")?.presence).toBe(Presence.EXPIRED);
    expect(join("kvm")).toBe("id-taken");
    expect(join("kvm", { exact: true })).toBe("ok");
  });
});

describe("a pod", () => {
  it("becomes a guest when its node joins, and stops being one when the node is removed", () => {
    reportPod("shop_web");
    expect(headers("shop_web")).not.toHaveProperty(HEADER.host);
    expect(headers("shop_web")).toHaveProperty(HEADER.guestInstance, "uid-1");
    joinNode("node-1");
    reconciled("shop_web");
    expect(headers("shop_web")).toMatchObject({
      [HEADER.host]: "node-1",
      [HEADER.guestInstance]: "uid-1",
    });
    write("node-1", { kind: "deregister" });
    expect(reconciled("shop_web")?.host).toBe("");
  });

  it.each([
    ["chose the node's name with a pattern", { namespace: "nodes" }],
    ["is outside the nodes' namespace", { namespace: "shop", exact: true }],
  ])("is not the guest of a host that %s", (_title, enrolment) => {
    join("node-1", enrolment);
    reportPod("shop_web");
    reconciled("node-1");
    expect(reconciled("shop_web")?.host).toBe("");
    expect(reportNode({})).toBe("not_found");
  });

  it("is the guest of a node that joined before roles were recorded", () => {
    records.set(
      "node-1",
      create(WorkloadRecordSchema, { id: "node-1", namespace: "nodes", keys: ["key"] }),
    );
    // Naming a host in `spec.nodeName` proves nothing until a kubelet has started the pod.
    reportPod("shop_web");
    expect(reconciled("node-1")?.nodeRole).toBe(NodeRole.UNSPECIFIED);
    report("shop_web", { source: KUBERNETES, host: "node-1", addresses: ["10.4.0.2"] });
    expect(reconciled("node-1")?.nodeRole).toBe(NodeRole.NODE);
    expect(reconciled("shop_web")?.host).toBe("node-1");
  });

  it("is not a guest on its node's network", () => {
    admit("node-1", { node: true });
    reportPod("shop_web", true);
    expect(headers("shop_web")).toEqual({
      [HEADER.type]: expect.any(String),
      [HEADER.hostNetwork]: "1",
    });
  });

  it("takes no addresses from its node, and no key from a join", () => {
    joinNode("node-1");
    reportPod("shop_web");
    report("shop_web", { source: AGENT, speaker: "key-node-1", addresses: ["10.0.0.1"] });
    expect(records.get("shop_web")?.addresses).toEqual([]);
    expect(join("shop_web", { exact: true })).toBe("id-taken");
  });

  it("neither replaces nor removes a host with its id", () => {
    join("shop_web");
    expect(reportPod("shop_web")).toBe("id-taken");
    write("shop_web", { kind: "deregister", podOnly: true });
    expect(records.get("shop_web")).toMatchObject({ source: AGENT, keys: ["key-shop_web"] });
  });

  it("is refused with an instance that would corrupt a header", () => {
    expect(report("shop_web", { source: KUBERNETES, instance: "a\r\nRw-Keys: b" })).toBe("invalid");
  });
});

describe("a node", () => {
  it("gets its Kubernetes labels under a prefix, and keeps them through other writes", () => {
    joinNode("node-1", { app: "node" });
    reportNode({ app: "db", old: "x" });
    reportNode({ app: "db", "node-role.kubernetes.io/control-plane": "" });
    report("node-1", { source: AGENT, speaker: "key-node-1", addresses: ["10.0.0.1"] });
    admit("node-1", { labels: { app: "worker" } });
    expect(records.get("node-1")?.labels).toEqual({
      app: "worker",
      "kubernetes.io/node/app": "db",
      "kubernetes.io/node/node-role.kubernetes.io/control-plane": "true",
      "kubernetes.io/role/node": "true",
    });
    expect(headers("node-1")).toMatchObject({
      [HEADER.keys]: "key-node-1",
      [HEADER.guestNetworks]: "10.4.0.0/24",
    });
    expect(admit("node-1", { labels: { "kubernetes.io/node/app": "x" } })).toBe("conflict");
  });

  it("keeps its own labels and its zone when the cluster's labels do not all fit", () => {
    joinNode("node-1", { rack: "7" });
    const features = Array.from({ length: 100 }, (_, at) => [`feature-${at}`, "true"]);
    reportNode({ ...Object.fromEntries(features), "topology.kubernetes.io/zone": "a" });
    const labels = records.get("node-1")?.labels ?? {};
    expect(Object.keys(labels)).toHaveLength(64);
    expect(labels).toMatchObject({
      rack: "7",
      "kubernetes.io/node/topology.kubernetes.io/zone": "a",
    });
  });
});

describe("a deleted node", () => {
  const remove = (id = "node-1") => write(id, { kind: "node-deleted" });
  const describeAgent = (attributes: Record<string, string>) =>
    report("node-1", { source: AGENT, attributes });

  it("is removed at once if its agent can join again", () => {
    joinNode("node-1");
    describeAgent({ rejoins: "true", pods: "nri" });
    expect([remove(), records.size]).toEqual(["ok", 0]);
  });

  it.each<Record<string, string>>([{}, { rejoins: "true", pods: "registry" }])(
    "with the attributes %j stays until its agent is silent",
    (attributes) => {
      joinNode("node-1");
      describeAgent(attributes);
      expect(remove()).toBe("conflict");
      const mark = create(PresenceMarkSchema, { revision: 1n, presence: Presence.STALE });
      write("node-1", { kind: "presence", mark });
      expect([remove(), records.size]).toEqual(["ok", 0]);
    },
  );

  it("stays revoked", () => {
    joinNode("node-1");
    write("node-1", { kind: "revoke" });
    expect([remove(), joinNode("node-1")]).toEqual(["refused", "key-revoked"]);
  });

  it("is never a host, a node that the cluster has not had, or the host of a VM", () => {
    admit("host", { namespace: "nodes", labels: { "kubernetes.io/role/node": "true" } });
    admit("future", { node: true });
    admit("hypervisor", { node: true, namespace: "nodes" });
    admit("vm", { host: "hypervisor" });
    for (const id of ["host", "future", "hypervisor"]) expect(remove(id)).toBe("refused");
  });

  it("comes back with its labels and pod CIDRs in one write", () => {
    const node = {
      id: "node-1",
      labels: { "kubernetes.io/node/zone": "a" },
      guestNetworks: ["10.4.0.0/24"],
    };
    join("node-1", { vouched: true, exact: true, node });
    expect(records.get("node-1")).toMatchObject(node);
  });
});

describe("the addresses that a node reports for its pod", () => {
  const claim = (addresses: string[], init: Pick<Report, "speaker" | "instance"> = {}) =>
    report("pod", { source: AGENT, speaker: "key-node-1", instance: "uid-1", addresses, ...init });
  const publish = (addresses: string[], id = "pod", instance = "uid-1") =>
    report(id, { source: KUBERNETES, host: "node-1", instance, addresses });
  const addresses = () => reconciled("pod")?.addresses;
  beforeEach(() => {
    joinNode("node-1");
    reportNode({});
    publish([]);
  });

  it("count until the cluster publishes some", () => {
    claim(["10.4.0.5"]);
    publish([]);
    expect(addresses()).toEqual(["10.4.0.5"]);
    claim(["10.4.0.6"]);
    expect(addresses()).toEqual(["10.4.0.6"]);
    publish(["10.4.0.7"]);
    claim(["10.4.0.6"]);
    claim([]);
    expect(addresses()).toEqual(["10.4.0.7"]);
    publish([]);
    expect(addresses()).toEqual([]);
  });

  it.each<[string, () => unknown]>([
    ["the sandbox stops", () => claim([])],
    ["another pod takes the name", () => publish([], "pod", "uid-2")],
    ["the cluster publishes one for another pod", () => publish(["10.4.0.5"], "other")],
    ["the node is revoked", () => write("node-1", { kind: "revoke" })],
  ])("end when %s", (_name, event) => {
    claim(["10.4.0.5"]);
    expect(addresses()).toEqual(["10.4.0.5"]);
    event();
    expect(addresses()).toEqual([]);
  });

  it("are refused from another node, for another UID, outside the pod CIDRs and in bulk", () => {
    joinNode("node-2");
    expect(claim(["10.4.0.5"], { speaker: "key-node-2" })).toBe("conflict");
    expect(claim(["10.4.0.5"], { instance: "uid-0" })).toBe("refused");
    expect(claim(["10.4.1.5"])).toBe("refused");
    expect(claim(["10.4.0.5", "fd00::5"])).toBe("refused");
    expect(claim(["10.4.0.5", "10.4.0.6"])).toBe("refused");
    expect(addresses()).toEqual([]);
  });

  it("wait for their former holder to go", () => {
    publish(["10.4.0.5"], "former");
    expect([claim(["::ffff:10.4.0.5"]), addresses()]).toEqual(["conflict", []]);
    write("former", { kind: "deregister" });
    expect([claim(["10.4.0.5"]), addresses()]).toEqual(["ok", ["10.4.0.5"]]);
  });

  it("may lie in the token's subnets if the network plugin ignores the pod CIDRs", () => {
    join("node-1", {
      vouched: true,
      exact: true,
      namespace: "nodes",
      key: "new",
      subnets: ["172.16.0.0/16"],
    });
    publish(["172.16.0.1"], "other");
    expect(claim(["172.17.0.2"], { speaker: "new" })).toBe("refused");
    expect(claim(["172.16.0.2"], { speaker: "new" })).toBe("ok");
  });
});
