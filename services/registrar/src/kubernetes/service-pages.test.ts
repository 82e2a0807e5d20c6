import { KubernetesModel } from "@ringwall/kubernetes";
import { readClusterServices } from "@ringwall/policy";
import { describe, expect, it } from "vitest";
import { policyIndex } from "./policy-store.ts";
import { servicePages } from "./service-pages.ts";

function service(key: string, spec: object = {}, labels: object = {}) {
  const [namespace, name] = key.split("/");
  return {
    kind: "Service",
    metadata: { namespace, name, uid: key, labels },
    spec: { clusterIP: "10.96.0.7", ports: [{ port: 80 }], ...spec },
  };
}

function pagesOf(objects: readonly object[]) {
  const model = new KubernetesModel();
  for (const object of objects) model.put(object);
  return servicePages(model.services());
}

const stored = (object: object) => JSON.parse(pagesOf([object])[0]?.text ?? "")[0];

describe("the stored Services", () => {
  it("take one new page for one change, in any order", () => {
    const all = Array.from({ length: 500 }, (_, at) => service(`shop/s${at}`));
    const before = new Set(pagesOf(all).map(({ digest }) => digest));
    const changed = all.with(7, service("shop/s7", { clusterIP: "10.96.0.8" })).reverse();
    expect(pagesOf(changed).filter(({ digest }) => !before.has(digest))).toHaveLength(1);
  });

  it("say what a preview warns of", () => {
    const spec = { clusterIP: "None", sessionAffinity: "ClientIP", internalTrafficPolicy: "Local" };
    expect(stored(service("shop/pay", spec))).toEqual({
      name: "shop/pay",
      addresses: [],
      ports: ["tcp/80"],
      hasSessionAffinity: true,
      hasLocalTrafficPolicy: true,
    });
  });

  it("lose their slices, and say so, before a page overflows", () => {
    const endpoints = Array.from({ length: 1_000 }, () => ({ address: "10.1.0.1" }));
    const slices = [{ name: "a", labels: {}, ports: {}, endpoints }];
    const pages = servicePages(
      Array.from({ length: 500 }, (_, at) => ({
        name: `n${at}/a`,
        addresses: [],
        ports: [],
        slices,
      })),
    );
    const all: Record<string, unknown>[] = pages.flatMap(({ text }) => JSON.parse(text));
    expect(all).toHaveLength(500);
    expect(new Set(all.map((each) => each.unknownSlices ?? each.slices !== undefined))).toEqual(
      new Set([true, "too-large"]),
    );
    expect(Math.max(...pages.map(({ text }) => text.length))).toBeLessThan(384 * 1024);
  });

  it("have unread slices if they lack a selector and an older registrar stored them", () => {
    const pages = servicePages(
      ["a/db", "a/web"].map((name) => ({ name, addresses: [], ports: [] })),
    );
    const index = policyIndex({
      selectorlessServices: { "10.96.0.7": "a/db" },
      servicePages: { digests: pages.map(({ digest }) => digest) },
    });
    const rulesets = new Map(pages.map((page) => [page.digest, page]));
    const found = readClusterServices({ index, rulesets }, ["a/db", "a/web"]);
    expect(found.map(({ unknownSlices }) => unknownSlices)).toEqual(["unread", undefined]);
  });

  const DNS = { ports: [{ port: 53, protocol: "UDP" }] };
  it.each([
    ["api-server", service("default/kubernetes")],
    ["dns", service("kube-system/rke2-coredns-rke2-coredns", DNS)],
    ["dns", service("dns/resolver", DNS, { "k8s-app": "coredns" })],
    ["ringwall", service("any/nats", {}, { "app.kubernetes.io/part-of": "ringwall" })],
    [undefined, service("shop/dns", DNS)],
  ])("mark an essential one as %s", (essential, object) => {
    expect(stored(object).essential).toBe(essential);
  });
});
