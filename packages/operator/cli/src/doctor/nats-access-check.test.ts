import { create } from "@bufbuild/protobuf";
import { kubernetesRulesets } from "@ringwall/kubernetes/policies";
import { WorkloadRecordSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { natsAccessCheck } from "./nats-access-check.ts";

const record = (id, address, labels, host = "") =>
  create(WorkloadRecordSchema, {
    id,
    host,
    node: host,
    addresses: [address],
    labels,
  });
const NODE = { "kubernetes.io/role/node": "true" };
const part = (name) => ({ "kubernetes.io/namespace": "rw", "app.kubernetes.io/name": name });
const RECORDS = [
  record("node1", "10.0.0.1", NODE),
  record("node2", "10.0.0.2", NODE),
  record("rw_nats-0", "10.1.1.1", part("nats"), "node1"),
  record("rw_registrar-0", "10.1.2.1", part("registrar"), "node2"),
];
const [PODS, NODES] = [{ podSelector: {} }, { ipBlock: { cidr: "10.0.0.0/24" } }];

it.each([
  ["enforced", { ingress: [{ from: [PODS, NODES] }] }, /^allowed for the services and 2 nodes$/],
  ["enforced", { ingress: [{ from: [PODS] }] }, /^denied for node2 by k8s.rw.p$/],
  ["simulation", {}, /^denied for node2, rw_registrar-0 by k8s.rw.p$/],
  ["enforced", { policyTypes: ["Egress"] }, /^denied for rw_registrar-0 by k8s.rw.p$/],
  ["visibility", {}, /^allowed/],
])("judges access to NATS in %s mode under %j", (mode, spec, found) => {
  const { rulesets } = kubernetesRulesets({
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { namespace: "rw", name: "p" },
    spec: { podSelector: {}, ...spec },
  });
  const inventory = [{ name: "pods", selector: { "kubernetes.io/namespace": ["rw"] }, mode }];
  const configuration = { rulesets, inventory, services: [], addressGroups: [], routes: [] };
  expect(natsAccessCheck(configuration, RECORDS, "rw").found).toMatch(found);
});
