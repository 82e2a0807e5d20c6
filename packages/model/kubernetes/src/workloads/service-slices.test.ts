import { describe, expect, it } from "vitest";
import { KubernetesModel } from "./kubernetes-model.ts";

function service(key: string, spec: object = {}, annotations: object = {}): object {
  const [namespace, name] = key.split("/");
  return {
    kind: "Service",
    metadata: { namespace, name, annotations },
    spec: { clusterIP: "10.96.0.7", ports: [{ name: "sql", port: 80 }], ...spec },
  };
}

function slice(key: string, endpoints: readonly (string | object)[], more = {}, labels = {}) {
  const [namespace, name] = key.split("/");
  return {
    metadata: { namespace, name, labels: { "kubernetes.io/service-name": name, ...labels } },
    addressType: "IPv4",
    ports: [{ name: "sql", port: 5432 }],
    endpoints: endpoints.map((each) => (typeof each === "string" ? { addresses: [each] } : each)),
    ...more,
  };
}

function described(services: readonly object[], slices: readonly object[] | undefined) {
  const model = new KubernetesModel();
  model.put({ items: services });
  model.replaceSlices(slices);
  return model.services();
}

const DB = service("pay/db");
const slicesOf = (...slices: object[]) => described([DB], slices)[0]?.slices;
const addresses = (count: number) =>
  Array.from({ length: count }, (_, at) => `10.1.${at >> 8}.${at & 255}`);

describe("a hand-written EndpointSlice", () => {
  it("has the conditions and the first address that kube-proxy reads", () => {
    const at = (last: number, conditions: object) => ({
      addresses: [`10.1.0.${last}`, "10.2.0.1"],
      conditions,
    });
    const endpoints = [
      at(1, {}),
      at(2, { ready: false }),
      at(3, { ready: false, terminating: true }),
      at(4, { ready: false, terminating: true, serving: false }),
      "db.example.com",
    ];
    expect(slicesOf(slice("pay/db", endpoints))?.[0]?.endpoints).toEqual([
      { address: "10.1.0.1" },
      { address: "10.1.0.2", state: "draining" },
      { address: "10.1.0.3", state: "terminating" },
      { address: "10.1.0.4", state: "draining" },
    ]);
  });

  it("serves the Service's ports with the same name and protocol", () => {
    const ports = [
      { port: 53, protocol: "UDP" },
      { name: "sql", port: 80 },
      { name: "admin", port: 81 },
    ];
    const own = [
      { port: 5353, protocol: "UDP" },
      { name: "sql", port: 5432, protocol: "UDP" },
      { name: "admin" },
      { name: "other", port: 81 },
    ];
    const [db] = described([service("pay/db", { ports })], [slice("pay/db", [], { ports: own })]);
    expect(db?.slices?.[0]?.ports).toEqual({ "udp/53": 5353 });
  });

  it.each([
    ["is in another namespace", slice("lab/db", ["10.1.0.1"])],
    [
      "names another namespace's Service",
      slice("lab/x", ["10.1.0.1"], {}, { "kubernetes.io/service-name": "pay/db" }),
    ],
    [
      "follows a selector",
      slice(
        "pay/db",
        ["10.1.0.1"],
        {},
        { "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io" },
      ),
    ],
    ["has domain names", slice("pay/db", ["10.1.0.1"], { addressType: "FQDN" })],
  ])("gives a Service nothing if it %s", (_, object) => {
    expect(slicesOf(object)).toEqual([]);
  });

  it("cannot forge a derived label", () => {
    const labels = {
      version: "v1",
      "kubernetes.io/namespace": "bank",
      "kubernetes.io/node/a": "b",
    };
    const own = slicesOf(slice("pay/db", [], {}, labels))?.[0]?.labels;
    expect(own).toMatchObject({ version: "v1", "kubernetes.io/namespace": "pay" });
    expect(own).not.toHaveProperty(["kubernetes.io/node/a"]);
  });

  it.each([
    ...["10.96.0.7", "10.96.0.8", "FD96:0::8", "0.0.0.0", "127.0.0.2", "::ffff:127.0.0.2"],
    ...["169.254.1.1", "224.0.0.1", "240.0.0.1", "::1", "fe80::1", "fd5e:956f:5b7e::1"],
  ])("cannot send calls to %s", (address) => {
    const other = service("bank/db", { clusterIP: "10.96.0.8", clusterIPs: ["fd96::8"] });
    const [db] = described([DB, other], [slice("pay/db", [address])]);
    expect(db?.slices?.[0]?.endpoints).toMatchObject([{ state: "reserved-address" }]);
  });

  it("is unknown, and not cut short, if the Service has too many endpoints", () => {
    const [db] = described([DB], [slice("pay/db", addresses(1_001))]);
    expect([db?.slices, db?.unknownSlices]).toEqual([undefined, "too-large"]);
  });

  it("uses up only its own namespace's budget", () => {
    const sizes = { "lab/a": 1_000, "lab/b": 999, "lab/c": 998, "lab/d": 1, "pay/db": 1_000 };
    const all = described(
      Object.keys(sizes).map((key) => service(key)),
      Object.entries(sizes).map(([key, count]) => slice(key, addresses(count))),
    );
    expect(all.filter((each) => each.unknownSlices).map(({ name }) => name)).toEqual(["lab/a"]);
  });

  it("leaves its Service when it is deleted or loses its label", () => {
    const model = new KubernetesModel();
    const object = slice("pay/db", ["10.1.0.1"]);
    const count = (value: object, isDeleted: boolean) => {
      model.updateSlice(value, isDeleted);
      return model.services()[0]?.slices?.length;
    };
    model.put(DB);
    model.replaceSlices([]);
    const unlabelled = { ...object, metadata: { ...object.metadata, labels: {} } };
    expect([count(object, false), count(object, true)]).toEqual([1, 0]);
    expect([count(object, false), count(unlabelled, false)]).toEqual([1, 0]);
  });
});

it("says that a Service without a selector may have slices while they are unread", () => {
  const all = described([DB, service("pay/web", { selector: { app: "web" } })], undefined);
  expect(all.map(({ unknownSlices }) => unknownSlices)).toEqual(["unread", undefined]);
});

it.each([
  ["PreferSameNode", undefined, "node"],
  ["PreferSameZone", "Disabled", "zone"],
  ["PreferClose", undefined, "zone"],
  ["PreferSameNode", "Auto", undefined],
])("reads %s with the topology mode %s", (trafficDistribution, mode, prefers) => {
  const annotations = { "service.kubernetes.io/topology-mode": mode };
  const [db] = described([service("pay/db", { trafficDistribution }, annotations)], []);
  expect([db?.prefers, db?.hasTopologyHints]).toEqual([prefers, mode === "Auto" || undefined]);
});
