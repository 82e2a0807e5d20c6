import { create } from "@bufbuild/protobuf";
import { wireLayer } from "@ringwall/client";
import {
  CLUSTER_FORMAT,
  followedRoute,
  NAMESPACE_LABEL,
  storedServices,
  withEditedRoutes,
} from "@ringwall/policy";
import { ClusterPolicyIndexSchema, EstateFileSchema, Protocol } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { SnapshotOperator } from "../../connection/snapshot-file.ts";
import { runCli } from "../../testing/index.ts";

function routeFile(name: string, source: string) {
  const route = {
    kind: "TrafficRoute",
    namespace: "shop",
    name,
    description: `about ${name}`,
    sources: [{ service: source }],
    destinations: [{ service: "shop/db" }],
    split: [{ weight: 1, tags: { service: "shop/db" } }],
  };
  const path = `policy/traffic-route/shop/${name}/traffic-route.yaml`;
  return { layer: wireLayer("core"), path, data: Buffer.from(JSON.stringify(route)) };
}

const ROWS = [{ service: "shop/web", port: 80, ports: [80], weight: 1 }];
const FLEET = create(EstateFileSchema, {
  environment: "prod",
  workloads: [{ id: "web", addresses: ["10.0.0.1"], rows: ROWS, outbounds: ["shop/db"] }],
  files: [routeFile("other", "shop/batch"), routeFile("selected", "*")],
});

async function explainRoute(...args: readonly string[]): Promise<string> {
  const { code, output } = await runCli(["explain", "route", "web", ...args], {
    connect: () => Promise.resolve(new SnapshotOperator(FLEET)),
  });
  expect(code, output).toBe(0);
  return output;
}

it("explain route shows the description of the selected route only", async () => {
  const text = await explainRoute("shop/db");
  expect(text).toContain("shop/selected: about selected");
  expect(text).not.toContain("about other");
  expect(JSON.parse(await explainRoute("shop/db", "--json")).description).toBe("about selected");
});

describe("a followed route", () => {
  const [CLIENT, PAYMENTS] = ["shop_checkout-with-a-long-name-7d9f8b6c5d-x2x4z", "pay/payments"];
  const share = (dialled: string, service: string, weight: number, object: string) => ({
    weight,
    tags: { service },
    port: { dialled, backend: 80, object },
  });
  const ports = ["tcp/443", "tcp/9000", "udp/53"];
  const page = storedServices([{ name: PAYMENTS, addresses: ["10.96.0.9"], ports }]);
  const { index, rulesets } = withEditedRoutes(
    {
      index: create(ClusterPolicyIndexSchema, {
        format: CLUSTER_FORMAT,
        servicePages: { digests: [page.digest] },
      }),
      rulesets: new Map([[page.digest, page]]),
    },
    [
      followedRoute("pay", PAYMENTS, [
        share("tcp/443", "pay/stable", 9, "TCPRoute pay/canary"),
        share("tcp/443", "pay/canary", 1, "TCPRoute pay/canary"),
        share("udp/53", "pay/stable", 0, "UDPRoute pay/names"),
      ]),
    ],
  );
  const pod = { host: "node", labels: { [NAMESPACE_LABEL]: "pay" } };
  const fleet = create(EstateFileSchema, {
    environment: "prod",
    workloads: [
      { id: "node", addresses: ["10.1.0.1"] },
      { ...pod, id: CLIENT, addresses: ["10.0.0.1"] },
      {
        ...pod,
        id: "stable-1",
        addresses: ["10.0.0.2"],
        rows: [{ service: "pay/stable", port: 8080, portClasses: { 8080: 2 }, weight: 1 }],
        clusterPorts: [
          { service: "pay/stable", protocol: Protocol.TCP, port: 80, targetPort: 8080 },
        ],
      },
    ],
    clusterPolicies: { ...(index && { index }), rulesets: [...rulesets.values()] },
  });
  const explain = async (...args: readonly string[]) =>
    (
      await runCli(["explain", ...args], {
        connect: () => Promise.resolve(new SnapshotOperator(fleet)),
      })
    ).output;

  it("is explained by port, with its objects and its refused shares", async () => {
    const text = await explain("route", CLIENT, PAYMENTS);
    expect(text.indexOf("\n")).toBeLessThanOrEqual(80);
    expect(text).toContain(
      [
        "  tcp/443 by TCPRoute pay/canary:",
        "    10 % pay/canary:80 (refused)",
        "    90 % pay/stable:80 (1 endpoint)",
        "  udp/53 by UDPRoute pay/names:",
        "    100 % no backend (refused)",
      ].join("\n"),
    );
    expect(text).not.toMatch(/not among|stay with kube-proxy/);
    expect(JSON.parse(await explain("route", CLIENT, PAYMENTS, "--json"))).toMatchObject({
      selected: { objects: ["TCPRoute pay/canary", "UDPRoute pay/names"] },
      refusedPorts: ["tcp/443", "udp/53"],
      clusterIPs: ["10.96.0.9"],
    });
  });

  it("decides what explain says about a call to the ClusterIP", async () => {
    const text = await explain(CLIENT, "10.96.0.9", "443/tcp");
    expect(text).toContain("sends it to stable-1, port 8080");
    expect(text).toContain("its route refuses 10 % of the calls");
    expect(await explain(CLIENT, "10.96.0.9", "53/udp")).toContain("whose route refuses all calls");
  });
});
