import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { fromBinary } from "@bufbuild/protobuf";
import { KubernetesModel } from "@ringwall/kubernetes";
import { workloadSpec } from "@ringwall/policy";
import { names } from "@ringwall/streams";
import { WorkloadRecordSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { storedRecord } from "../testing/stored.ts";
import { Registry } from "./registry.ts";

const PODS = 4000;
const NAMES = names();

setFlagsFromString("--expose-gc");
const collectGarbage: () => void = runInNewContext("gc");

/** Returns the live bytes that each call of `add` leaves, after as many calls to warm up. */
function bytesPerPod(add: (index: number) => unknown): number {
  const kept: unknown[] = [];
  const [before = 0, after = 0] = [0, PODS].map((first) => {
    for (let index = first; index < first + PODS; index += 1) kept.push(add(index));
    collectGarbage();
    return process.memoryUsage().heapUsed;
  });
  return (after - before) / PODS;
}

const addressOf = (index: number) => `10.0.${index >> 8}.${index & 255}`;

function storedPod(index: number) {
  return storedRecord(NAMES, index + 1, {
    id: `web-${index}`,
    host: "node-1",
    labels: { app: "web" },
    addresses: [addressOf(index)],
    rows: [{ service: "shop/web", port: 443, ports: [443], portClasses: { 443: 1 } }],
    clusterPorts: [{ service: "shop/web", addresses: ["10.96.0.9"], port: 443 }],
  });
}

it("keeps a pod that was read from REGISTRY in under 1.5 KB", () => {
  const registry = new Registry(NAMES);
  expect(bytesPerPod((index) => void registry.apply(storedPod(index)))).toBeLessThan(1500);
});

it("keeps a pod in the form that the other services use in under 400 bytes", () => {
  const read = (index: number) =>
    workloadSpec(fromBinary(WorkloadRecordSchema, storedPod(index).payload));
  expect(bytesPerPod(read)).toBeLessThan(400);
});

it("keeps a pod that was read from Kubernetes in under 2.5 KB", () => {
  const model = new KubernetesModel();
  const add = (index: number) => {
    model.put({
      kind: "Pod",
      metadata: { namespace: "shop", name: `web-${index}`, uid: `uid-${index}` },
      spec: { nodeName: "node-1", containers: [{ ports: [{ containerPort: 443 }] }] },
      status: { podIP: addressOf(index) },
    });
    model.takeChanges();
  };
  expect(bytesPerPod(add)).toBeLessThan(2500);
});
