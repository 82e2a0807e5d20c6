import { create } from "@bufbuild/protobuf";
import { wireLayer } from "@ringwall/client";
import { EstateFileSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { SnapshotOperator } from "../connection/snapshot-file.ts";
import { runCli } from "../testing/index.ts";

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
