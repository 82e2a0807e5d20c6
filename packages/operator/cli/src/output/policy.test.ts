import { create } from "@bufbuild/protobuf";
import { OutboundRouteSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { Out } from "./out.ts";
import { routeTable } from "./policy.ts";

const sink = { write: () => true };
const out = new Out({ stdout: sink, stderr: sink, json: false, colour: false, environment: {} });

describe("routeTable", () => {
  it("gives the share of a split without endpoints to the others, as hosts do", () => {
    const served = { key: "version=v1", weight: 1, endpoints: ["tcp/10.0.0.1:80@80"] };
    const empty = { key: "version=v9", weight: 1, endpoints: [] };
    const route = create(OutboundRouteSchema, {
      outbound: "shop/api",
      virtualAddressV4: "240.0.0.1",
      splits: [served, empty],
    });
    const [, first, second] = routeTable(out, [route]);
    expect(first).toContain(" 100 %  version=v1");
    expect(second).toContain(" 0 %  version=v9");
  });

  it("moves the endpoints below their split at 80 columns, with whole addresses and ports", () => {
    const terminal = { ...sink, isTTY: true, columns: 80 };
    const options = { stdout: terminal, stderr: sink, json: false, colour: false, environment: {} };
    const endpoints = [
      "tcp/172.30.77.21:8080@80",
      "tcp/172.30.77.21:8080@8080",
      "tcp/[fd00:77::21]:8080@80",
    ];
    const route = create(OutboundRouteSchema, {
      outbound: "shop/api",
      route: "shop/api-canary",
      virtualAddressV4: "240.0.10.1",
      virtualAddressV6: "fd72:7761:6c6c::a01",
      splits: [{ key: "version=v1", weight: 1, endpoints }],
    });
    expect(routeTable(new Out(options), [route])).toEqual([
      "OUTBOUND  ROUTE            ADDRESSES                       SHARE  TO",
      "shop/api  shop/api-canary  240.0.10.1 fd72:7761:6c6c::a01  100 %  version=v1",
      "  ENDPOINTS tcp/172.30.77.21:8080@80 tcp/172.30.77.21:8080@8080",
      "            tcp/[fd00:77::21]:8080@80",
    ]);
  });
});
