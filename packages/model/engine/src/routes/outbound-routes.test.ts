import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import { describe, expect, it } from "vitest";
import { renderPolicies } from "../testing/render-policies.ts";

const NONE: Configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
};

function workload(id: string, rest: Partial<WorkloadSpec> = {}): WorkloadSpec {
  return {
    id,
    labels: {},
    addresses: [],
    rows: [],
    outbounds: [],
    presence: "live",
    enforced: false,
    ...rest,
  };
}

describe("outbound routes", () => {
  const api = (id: string, address: string, rest: Partial<WorkloadSpec> = {}, version = "1") =>
    workload(id, {
      addresses: [address],
      rows: [
        {
          service: "shop/api",
          port: 8080,
          ports: [8080, 9090],
          portClasses: { 8080: 1, 9090: 3 },
          weight: 1024,
          metadata: { version },
        },
      ],
      ...rest,
    });
  const caller = workload("web", {
    outbounds: ["shop/api"],
    rows: [
      {
        service: "shop/web",
        port: 80,
        ports: [80],
        portClasses: { 80: 1 },
        weight: 1,
        metadata: {},
      },
    ],
  });
  const canary = {
    namespace: "shop",
    name: "canary",
    sources: [{ service: "shop/web" }],
    destinations: [{ service: "shop/api" }],
    split: [
      { weight: 90, tags: { service: "shop/api", version: "1" } },
      { weight: 10, tags: { service: "shop/api", version: "2" } },
      { weight: 0, tags: { service: "shop/api", version: "3" } },
    ],
  };
  const routesOf = (configuration: Configuration, ...others: WorkloadSpec[]) =>
    renderPolicies(configuration, [caller, ...others]).get("web")?.outboundRoutes ?? [];

  it("splits a service by a route, with addresses of the families that have endpoints", () => {
    const [route, ...rest] = routesOf(
      { ...NONE, routes: [canary] },
      api("a1", "10.0.0.1"),
      api("a2", "fd00::2", {}, "2"),
    );
    expect(rest).toEqual([]);
    expect(route).toMatchObject({
      outbound: "shop/api",
      route: "shop/canary",
      splits: [
        {
          key: "service=shop/api,version=1",
          weight: 90,
          endpoints: ["tcp/10.0.0.1:8080@8080", "udp/10.0.0.1:9090@9090"],
        },
        {
          key: "service=shop/api,version=2",
          weight: 10,
          endpoints: ["tcp/[fd00::2]:8080@8080", "udp/[fd00::2]:9090@9090"],
        },
      ],
      virtualAddressV4: expect.stringMatching(/^2[45]\d\./),
      virtualAddressV6: expect.stringMatching(/^fd/),
    });
  });

  it("routes to the service itself when no route matches, and keeps its IPv4 address without endpoints", () => {
    expect(routesOf(NONE)).toMatchObject([
      {
        outbound: "shop/api",
        route: "",
        splits: [{ key: "service=shop/api", weight: 100, endpoints: [] }],
        virtualAddressV4: "243.122.64.200",
        virtualAddressV6: "",
      },
    ]);
  });

  it("uses only live workloads, usable rows and rows with a weight as endpoints", () => {
    const row = api("x", "10.0.0.9").rows[0];
    if (row === undefined) throw new Error("api has a row");
    const [route] = routesOf(
      NONE,
      api("ok", "10.0.0.1"),
      api("draining", "10.0.0.2", { presence: "draining" }),
      api("stale", "10.0.0.3", { presence: "stale" }),
      api("untyped", "10.0.0.4", { rows: [{ ...row, portClasses: { 8080: 1 } }] }),
      api("weightless", "10.0.0.5", { rows: [{ ...row, weight: 0 }] }),
      api("garbled", "10.0.0.1000"),
    );
    expect(route?.splits[0]?.endpoints).toEqual([
      "tcp/10.0.0.1:8080@8080",
      "udp/10.0.0.1:9090@9090",
    ]);
  });
});
