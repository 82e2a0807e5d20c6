import { describe, expect, it } from "vitest";
import { KubernetesModel } from "./kubernetes-model.ts";
import { kubernetesReports } from "./kubernetes-reports.ts";
import { nodeWorkloadId, podWorkloadId } from "./workload-id.ts";

interface PodInit {
  readonly name?: string;
  readonly namespace?: string;
  readonly uid?: string;
  readonly version?: number;
  readonly labels?: Record<string, string>;
  readonly annotations?: Record<string, string>;
  readonly spec?: object;
  readonly status?: object;
  readonly metadata?: object;
}

function pod(init: PodInit = {}): object {
  return {
    kind: "Pod",
    metadata: {
      name: init.name ?? "web-1",
      namespace: init.namespace ?? "shop",
      uid: init.uid ?? `uid-${init.name ?? "web-1"}`,
      resourceVersion: String(init.version ?? 1),
      labels: init.labels ?? { app: "web" },
      annotations: init.annotations ?? {},
      ...init.metadata,
    },
    spec: {
      containers: [{ ports: [{ name: "web", containerPort: 3000 }] }],
      ...init.spec,
    },
    status: {
      phase: "Running",
      podIP: "10.1.0.4",
      podIPs: [{ ip: "10.1.0.4" }, { ip: "fd00::4" }],
      conditions: [{ type: "Ready", status: "True" }],
      ...init.status,
    },
  };
}

function service(name: string, spec: object = {}): object {
  return {
    kind: "Service",
    metadata: { name, namespace: "shop", uid: `svc-${name}`, resourceVersion: "1" },
    spec: { selector: { app: "web" }, ports: [{ port: 80, targetPort: "web" }], ...spec },
  };
}

function one(...objects: object[]) {
  const { reports } = kubernetesReports({ kind: "List", items: objects });
  expect(reports).toHaveLength(1);
  return reports[0];
}

describe("a pod", () => {
  it("is a workload with both families and the labels of its namespace and account", () => {
    expect(one(pod({ spec: { serviceAccountName: "web" } }))).toMatchObject({
      id: "shop_web-1",
      namespace: "shop",
      addresses: ["10.1.0.4", "fd00::4"],
      labels: {
        app: "web",
        "kubernetes.io/namespace": "shop",
        "kubernetes.io/service-account": "web",
      },
      services: [],
      draining: false,
    });
  });

  it.each([
    ["not ready", pod({ status: { conditions: [{ type: "Ready", status: "False" }] } })],
    ["without conditions", pod({ status: { conditions: [] } })],
    ["being deleted", pod({ metadata: { deletionTimestamp: "2026-01-01T00:00:00Z" } })],
  ])("stays a peer and takes no connections while it is %s", (_, value) => {
    expect(one(value)).toMatchObject({ draining: true, addresses: ["10.1.0.4", "fd00::4"] });
  });

  it("is not a workload once it has finished, even if its status still has an address", () => {
    for (const phase of ["Succeeded", "Failed"]) {
      expect(kubernetesReports(pod({ status: { phase } })).reports).toEqual([]);
    }
  });

  it("with hostNetwork serves at the node's address and is not a peer", () => {
    const report = one(pod({ spec: { hostNetwork: true } }), service("web"));
    expect(report).toMatchObject({
      addresses: [],
      serviceAddresses: ["10.1.0.4", "fd00::4"],
      services: ["shop/web"],
    });
  });

  it("serves the service named after its service account if it declares an endpoint", () => {
    const annotations = { "endpoint.aether.io/port": "443" };
    const spec = { serviceAccountName: "api" };
    expect(one(pod({ annotations, spec }))?.services).toEqual(["shop/api"]);
    expect(one(pod({ spec }))?.services).toEqual([]);
    expect(one(pod({ annotations }))?.services).toEqual([]);
  });

  it("keeps only annotations of endpoints and routes", () => {
    const annotations = {
      "endpoint.aether.io/weight": "2",
      "metadata.endpoint.aether.io/zone": "a",
      "config.aether.io/upstreams": "shop/db",
      "kubectl.kubernetes.io/last-applied-configuration": "x".repeat(100_000),
    };
    expect(Object.keys(one(pod({ annotations }))?.annotations ?? {})).toHaveLength(3);
  });

  it("keeps empty values and long keys as digests", () => {
    const labels = { empty: "", [`${"x".repeat(60)}/long`]: "1" };
    const { reports, problems } = kubernetesReports(pod({ labels }));
    expect(reports[0]?.labels).toMatchObject({
      empty: "ringwall-e3b0c44298fc1c149afbf4c8996fb924",
      "kubernetes.io/label/7eb6aa507053a664ea62c0b78ba530d5": "1",
    });
    expect(problems).toEqual([]);
  });

  it("replaces the labels over the limit by a digest, and reports that once", () => {
    const labels = Object.fromEntries(Array.from({ length: 70 }, (_, at) => [`k${at + 10}`, "v"]));
    const problems: unknown[] = [];
    const model = new KubernetesModel({ onProblem: (problem) => problems.push(problem) });
    model.put(pod({ labels }));
    model.put(pod({ labels, version: 2 }));
    const keys = Object.keys(model.reports()[0]?.labels ?? {});
    expect(keys).toHaveLength(64);
    expect(keys).toContain("kubernetes.io/pod/labels");
    expect(problems).toMatchObject([{ object: "shop/web-1", code: "labels-dropped" }]);
    expect(model.problems).toEqual(problems);
  });

  it("cannot forge a derived label or a digest", () => {
    const spec = { hostNetwork: true };
    const real = one(pod({ labels: { empty: "", ["x".repeat(64)]: "1" }, spec }))?.labels ?? {};
    expect(real).toMatchObject({
      "kubernetes.io/port/web.tcp.3000": "true",
      "kubernetes.io/pod/host-network": "true",
    });
    const other = { containers: [], serviceAccountName: "other" };
    const forged = one(pod({ namespace: "lab", labels: real, spec: other }))?.labels ?? {};
    expect(Object.keys(real).filter((key) => forged[key] === real[key])).toEqual([]);
  });

  it.each(["ringwall/forensics", "ringwall/quarantine"])("cannot claim the label %s", (key) => {
    const labels = one(pod({ labels: { app: "web", [key]: "lab-1" } }))?.labels;
    expect(labels).toMatchObject({ app: "web" });
    expect(labels?.[key]).toBeUndefined();
  });

  it("can't claim another namespace by a label", () => {
    const labels = { "kubernetes.io/namespace": "payments" };
    expect(one(pod({ labels }))?.labels["kubernetes.io/namespace"]).toBe("shop");
  });
});

describe("a service", () => {
  it("is served by the pods that its selector matches, on their container ports", () => {
    const dns = { port: 53, targetPort: 5353, protocol: "UDP", name: "dns" };
    const ports = [{ port: 80, targetPort: "web", name: "http-web" }, dns];
    const report = one(pod(), service("web", { ports }), service("admin", { ports: [] }));
    expect(report?.services).toEqual(["shop/admin", "shop/web"]);
    expect(report?.annotations).toEqual({
      "endpoint.aether.io/port": "3000",
      "endpoint.aether.io/ports": "3000=h1,5353=udp",
      "endpoint.aether.io/protocol": "http",
    });
  });

  it("does not override the pod's own port annotations", () => {
    const annotations = { "endpoint.aether.io/port": "9999" };
    expect(one(pod({ annotations }), service("web"))?.annotations).toEqual(annotations);
  });

  it.each([
    ["no selector", { selector: {} }],
    ["another selector", { selector: { app: "db" } }],
    ["an external name", { type: "ExternalName" }],
  ])("with %s is served by no pod", (_, spec) => {
    expect(one(pod(), service("web", spec))?.services).toEqual([]);
  });

  it.each([
    [{ port: 80, protocol: "SCTP" }, undefined],
    [{ port: 80, targetPort: "nobody" }, undefined],
    [{ port: 80, appProtocol: "kubernetes.io/h2c" }, "http"],
    [{ port: 80, name: "grpc-api" }, "http"],
    [{ port: 443, name: "https" }, "tcp"],
    [{ port: 5432, name: "postgres" }, "tcp"],
  ])("%j has the class %s", (port, portClass) => {
    const report = one(pod(), service("web", { ports: [port] }));
    expect(report?.annotations["endpoint.aether.io/protocol"]).toBe(portClass);
  });
});

describe("a watched cluster", () => {
  it("reports changes, and a removal once a pod is deleted or has finished", () => {
    const model = new KubernetesModel();
    model.put(pod());
    model.put(pod({ name: "job-1" }));
    expect(model.takeChanges().reports.map((report) => report.id)).toEqual([
      "shop_job-1",
      "shop_web-1",
    ]);
    expect(model.takeChanges()).toEqual({ reports: [], removes: [] });
    model.put(service("web"));
    expect(model.takeChanges().reports).toHaveLength(2);
    model.put(pod({ name: "job-1", version: 2, status: { phase: "Succeeded" } }));
    model.delete(pod({ version: 3 }));
    expect(model.takeChanges()).toEqual({ reports: [], removes: ["shop_job-1", "shop_web-1"] });
  });

  it("keeps the newest version and never brings back what was deleted", () => {
    const model = new KubernetesModel();
    model.put(pod({ version: 10, labels: { v: "new" } }));
    model.put(pod({ version: 9, labels: { v: "old" } }));
    expect(model.reports()[0]?.labels.v).toBe("new");
    model.delete(pod({ version: 11 }));
    model.put(pod({ version: 10 }));
    expect(model.reports()).toEqual([]);
  });

  it("prefers the newer of two pods with the same name", () => {
    const model = new KubernetesModel();
    const at = (time: string) => ({ creationTimestamp: time });
    model.put(pod({ uid: "b", metadata: at("2026-01-02T00:00:00Z"), labels: { v: "new" } }));
    model.put(pod({ uid: "a", metadata: at("2026-01-01T00:00:00Z"), labels: { v: "old" } }));
    expect(model.reports()[0]?.labels.v).toBe("new");
    model.delete(pod({ uid: "b" }));
    expect(model.takeChanges().reports[0]?.labels.v).toBe("old");
  });

  it("removes objects that are missing from a new list", () => {
    const model = new KubernetesModel();
    model.put(pod());
    model.put(pod({ name: "web-2" }));
    model.put(service("web"));
    model.takeChanges();
    model.replace("pod", [pod()]);
    model.replace("service", []);
    expect(model.takeChanges()).toMatchObject({
      reports: [{ id: "shop_web-1", services: [] }],
      removes: ["shop_web-2"],
    });
  });

  it("accepts lower resource versions from a new list after a cluster restore", () => {
    const model = new KubernetesModel();
    model.put(pod({ version: 20, labels: { v: "later" } }));
    model.put(pod({ name: "web-2", version: 21 }));
    model.delete(pod({ name: "web-2", version: 22 }));
    model.replace("pod", [
      pod({ version: 9, labels: { v: "restored" } }),
      pod({ name: "web-2", version: 8 }),
    ]);
    expect(model.reports()).toMatchObject([{ labels: { v: "restored" } }, { id: "shop_web-2" }]);
  });
});

describe("a document", () => {
  it("may be a typed list whose items do not repeat their kind", () => {
    const { kind: _, ...item } = pod() as { kind: string };
    expect(kubernetesReports({ kind: "PodList", items: [item] }).reports).toHaveLength(1);
  });

  it("never causes an exception: unreadable objects are reported as problems", () => {
    expect(kubernetesReports(7).problems).toMatchObject([{ code: "not-an-object" }]);
    const items = [null, { kind: "Pod" }, { kind: "Service", metadata: 3 }, { kind: "Node" }];
    expect(kubernetesReports({ items }).problems.map(({ object, code }) => [object, code])).toEqual(
      [
        ["document.items[0]", "not-an-object"],
        ["document.items[1]", "no-name"],
        ["document.items[2]", "no-name"],
      ],
    );
    const broken = { kind: "Pod", metadata: { name: "a" }, spec: [], status: { podIPs: "x" } };
    expect(kubernetesReports(broken).reports).toMatchObject([{ id: "default_a", addresses: [] }]);
  });
});

describe("workload ids", () => {
  it("are different for different pods and fit the grammar", () => {
    expect(podWorkloadId("a", "b.c")).toBe("a_b__c");
    const long = podWorkloadId("namespace", "x".repeat(200));
    expect(long).toMatch(/^[a-z0-9_-]{64}$/);
    expect(podWorkloadId("namespace", `${"x".repeat(199)}y`)).not.toBe(long);
  });

  it("are different for different nodes, and never equal a pod's id", () => {
    const ids = [nodeWorkloadId("a.b"), nodeWorkloadId("a-b"), podWorkloadId("a", "b")];
    expect(ids).toEqual(["a__b", "a-b", "a_b"]);
  });
});

describe("replicas", () => {
  const web = service("web", {
    selector: { app: "web" },
    ports: [{ port: 80, targetPort: "web" }],
  });
  const reportOf = (...items: object[]) => {
    const model = new KubernetesModel();
    for (const item of [web, ...items]) model.put(item);
    return model.reports();
  };

  it("share the labels and services of their reports", () => {
    const [first, second] = reportOf(pod(), pod({ name: "web-2" }));
    expect(second?.labels).toBe(first?.labels);
    expect(second?.services).toBe(first?.services);
  });

  it("share their labels and ports, and keep no annotation that Ringwall does not read", () => {
    const weight = { "endpoint.aether.io/weight": "5" };
    const model = new KubernetesModel();
    for (const name of ["web-1", "web-2"])
      model.put(pod({ name, annotations: { ...weight, "example.com/sandbox": name } }));
    const [first, second] = model.pods();
    expect(first?.annotations).toEqual(weight);
    expect(second?.labels).toBe(first?.labels);
    expect(second?.ports).toBe(first?.ports);
  });

  it.each<PodInit>([
    { spec: { nodeName: "other" }, status: { podIP: "10.1.0.5" } },
    { spec: { hostNetwork: true } },
    { spec: { serviceAccountName: "admin" } },
    { spec: { containers: [{ ports: [{ name: "web", containerPort: 4000 }] }] } },
    { status: { conditions: [] } },
    { metadata: { deletionTimestamp: "2026-01-01T00:00:00Z" } },
    { annotations: { "endpoint.aether.io/weight": "5" } },
  ])("get the report that they would get alone if they differ in %j", (difference) => {
    const other = pod({ name: "web-2", ...difference });
    const [, report] = reportOf(pod(), other);
    expect([report]).toEqual(reportOf(other));
    expect([report]).not.toEqual(reportOf(pod({ name: "web-2" })));
  });
});
