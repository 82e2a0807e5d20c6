import { create } from "@bufbuild/protobuf";
import { kubernetesReports } from "@ringwall/kubernetes";
import { endpointState, workloadSpec } from "@ringwall/policy";
import {
  PortClass,
  Presence,
  type ReportWorkloadRequest,
  ReportWorkloadRequestSchema,
  type WorkloadRecord,
  WorkloadSource,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { votedPorts } from "../reads/service-view.ts";
import { evaluateReport } from "../reports/report.ts";
import { Scopes } from "../reports/scopes.ts";
import { podJson } from "../testing/kubernetes-estate.ts";

const { HTTP, TCP, UDP } = PortClass;
const SCOPES = new Scopes();
const POD = { namespace: "shop", name: "a", labels: { app: "a" }, ips: ["10.0.0.1"] };

function service(name: string, ports: readonly object[], spec: object = {}): object {
  return {
    kind: "Service",
    metadata: { name, namespace: "shop", uid: name },
    spec: { selector: { app: "a" }, ports, ...spec },
  };
}

function evaluate(report: ReportWorkloadRequest): ReturnType<typeof evaluateReport> {
  return evaluateReport(report, undefined, { scopes: SCOPES, wallMs: 1, removedFlag: undefined });
}

function register(pod: object, ...services: object[]): WorkloadRecord {
  const [report] = kubernetesReports({ items: [podJson({ ...POD, ...pod }), ...services] }).reports;
  const verdict = report && evaluate(report);
  if (verdict?.kind !== "record") throw new Error("the pod was not registered");
  return { ...verdict.record, clusterPorts: report?.clusterPorts ?? [] };
}

function rowsOf({ rows }: WorkloadRecord): unknown[] {
  return rows.map((row) => [row.service, { ...row.portClasses }, row.weight > 0]);
}

describe("the rows of a pod", () => {
  it("have a port number on both transports, which is no disagreement", () => {
    const ports = [{ port: 53, protocol: "UDP" }, { port: 53 }, { port: 9153 }];
    const record = register({}, service("dns", ports));
    expect(rowsOf(record)).toEqual([
      ["shop/dns", { 53: UDP, 9153: TCP }, true],
      ["shop/dns", { 53: TCP }, true],
    ]);
    const voted = votedPorts([{ record, served: record }], "shop/dns");
    expect(voted.map(({ port, elected, votes }) => [port, elected, votes.length])).toEqual([
      [53, TCP, 1],
      [53, UDP, 1],
      [9153, TCP, 1],
    ]);
  });

  it("have only the ports and classes of their own service", () => {
    const admin = service("admin", [{ port: 9000 }, { port: 80 }]);
    expect(rowsOf(register({}, admin, service("web", [{ port: 80, name: "http" }])))).toEqual([
      ["shop/admin", { 80: TCP, 9000: TCP }, true],
      ["shop/web", { 80: HTTP }, true],
    ]);
  });

  it("get no traffic for a service whose target port the pod lacks", () => {
    const record = register({}, service("web", [{ port: 80, targetPort: "missing" }]));
    expect(record.rows).toMatchObject([{ service: "shop/web", weight: 0 }]);
  });

  it.each([{ ready: false }, { deleting: true }])(
    "get traffic with %j only from services that set publishNotReadyAddresses",
    (state) => {
      const peers = service("peers", [{ port: 7000 }], { publishNotReadyAddresses: true });
      const clients = service("clients", [{ port: 7001 }]);
      const record = register(state, peers, clients);
      expect(record.presence).toBe(Presence.LIVE);
      expect(rowsOf(record)).toEqual([
        ["shop/clients", { 7001: TCP }, false],
        ["shop/peers", { 7000: TCP }, true],
      ]);
      expect(register(state, clients).presence).toBe(Presence.DRAINING);
      expect(register({}, peers, clients).rows.every(({ weight }) => weight > 0)).toBe(true);
    },
  );
});

describe("a pod that is being deleted", () => {
  const web = service("web", [{ port: 80, targetPort: 8080 }], { clusterIP: "10.96.0.7" });
  const peers = service("peers", [{ port: 7000 }], { publishNotReadyAddresses: true });
  const statesOf = (record: WorkloadRecord) => {
    const spec = workloadSpec(record);
    return spec.rows.map((row) => endpointState(spec, row, "10.0.0.1"));
  };

  it("is terminating while it is ready, and an older renderer leaves it out", () => {
    const record = register({ deleting: true }, web);
    expect(statesOf(record)).toEqual(["terminating"]);
    expect(workloadSpec(record).rows[0]?.servicePorts).toMatchObject([
      { servicePort: 80, port: 8080 },
    ]);
    expect([record.presence, record.clusterPorts[0]?.targetPort]).toEqual([Presence.DRAINING, 0]);
  });

  it("is terminating only for the Services that do not publish it", () => {
    expect(statesOf(register({ deleting: true }, peers, web))).toEqual(["healthy", "terminating"]);
  });

  it("serves no more once it is not ready, or with the weight 0", () => {
    expect(statesOf(register({ deleting: true, ready: false }, web))).toEqual(["draining"]);
    const annotations = { "endpoint.aether.io/weight": "0" };
    expect(statesOf(register({ deleting: true, annotations }, web))).toEqual(["weight-zero"]);
  });
});

describe("a report with annotations for single services", () => {
  const large = { "metadata.endpoint.aether.io/x": "x".repeat(200_000) };
  it.each([
    ["shop/other", {}, "is not in services"],
    ["shop/web", large, "bytes of annotations in rows"],
  ])("is refused for an unlisted service or excessive size: %s", (key, annotations, message) => {
    const report = create(ReportWorkloadRequestSchema, {
      id: "a",
      source: WorkloadSource.KUBERNETES,
      services: ["shop/web"],
      serviceAnnotations: Array.from({ length: 100 }, () => ({ service: key, annotations })),
    });
    expect(evaluate(report)).toMatchObject({ message: expect.stringContaining(message) });
  });
});
