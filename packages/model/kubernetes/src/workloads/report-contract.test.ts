import { create } from "@bufbuild/protobuf";
import { readRow } from "@ringwall/endpointmeta";
import { ReportWorkloadRequestSchema, WorkloadSource } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { kubernetesReports, podWorkloadId } from "../index.ts";

/** The fields of a workload that a pod must carry into its report. */
interface Case {
  readonly name: string;
  readonly namespace: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly addresses: readonly string[];
  readonly services: readonly string[];
  readonly annotations: Readonly<Record<string, string>>;
  readonly draining: boolean;
}

const BASE: Case = {
  name: "web-1",
  namespace: "shop",
  labels: { app: "web", env: "prod" },
  addresses: ["10.1.0.4", "fd00::4"],
  services: ["shop/web"],
  annotations: {
    "config.aether.io/upstreams": "shop/db",
    "endpoint.aether.io/port": "443",
    "endpoint.aether.io/ports": "9000=tcp,9001=udp",
    "endpoint.aether.io/protocol": "http",
    "endpoint.aether.io/weight": "7",
    "metadata.endpoint.aether.io/zone": "a",
  },
  draining: false,
};

const CASES: readonly Case[] = [
  BASE,
  { ...BASE, name: "draining", draining: true },
  { ...BASE, name: "no-address", addresses: [] },
  { ...BASE, name: "one-family", addresses: ["10.1.0.5"] },
  { ...BASE, name: "bad-ports", annotations: { "endpoint.aether.io/ports": "80=grpc" } },
  { ...BASE, name: "weight-zero", annotations: { "endpoint.aether.io/weight": "0" } },
  { ...BASE, name: "no-labels", labels: {} },
];

function podOf(each: Case): unknown {
  return {
    kind: "Pod",
    metadata: {
      name: each.name,
      namespace: each.namespace,
      uid: `uid-${each.name}`,
      labels: each.labels,
      annotations: { ...each.annotations, "kubectl.kubernetes.io/restartedAt": "now" },
    },
    spec: { serviceAccountName: "web", containers: [] },
    status: {
      phase: "Running",
      podIP: each.addresses[0],
      podIPs: each.addresses.map((ip) => ({ ip })),
      conditions: [{ type: "Ready", status: each.draining ? "False" : "True" }],
    },
  };
}

describe("the report of a pod", () => {
  it.each(CASES)("carries every field of the case $name", (each) => {
    const expected = create(ReportWorkloadRequestSchema, {
      id: podWorkloadId(each.namespace, each.name),
      source: WorkloadSource.KUBERNETES,
      namespace: each.namespace,
      labels: {
        ...each.labels,
        "kubernetes.io/namespace": "shop",
        "kubernetes.io/service-account": "web",
      },
      addresses: [...each.addresses],
      services: declares(each) ? [...each.services] : [],
      annotations: { ...each.annotations },
      draining: each.draining,
    });
    const { reports } = kubernetesReports(podOf(each));
    expect(reports.map((report) => ({ ...report, attributes: {} }))).toEqual([expected]);
  });

  it("has annotations that parse to the declared endpoint row", () => {
    const [report] = kubernetesReports(podOf(BASE)).reports;
    const row = readRow(report?.services[0] ?? "", report?.annotations);
    expect(row).toMatchObject({ port: 443, ports: [443, 9000, 9001], weight: 7 });
  });
});

function declares({ annotations }: Case): boolean {
  return Object.keys(annotations).some((key) => key.startsWith("endpoint.aether.io/"));
}
