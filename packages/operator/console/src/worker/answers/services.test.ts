import { create } from "@bufbuild/protobuf";
import { observedShares } from "@ringwall/analysis";
import { followedRoute, NAMESPACE_LABEL, PolicyTree } from "@ringwall/policy";
import { WorkloadRecordSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { createTestFleet } from "../testing/test-fleet.ts";
import { routeAnswer } from "./explain.ts";
import { serviceIndex, servicesAnswer } from "./services.ts";

const PAYMENTS = "pay/payments";

it("names the object behind a followed route, and shows the share that it refuses", () => {
  const { live, fleetView } = createTestFleet({});
  const pod = { host: "node", labels: { [NAMESPACE_LABEL]: "pay" } };
  const rows = [{ service: PAYMENTS, port: 80, portClasses: { 80: 2 }, weight: 1 }];
  const records = [
    { ...pod, id: "client", addresses: ["10.0.0.1"] },
    { ...pod, id: "stable", addresses: ["10.0.0.2"], rows },
  ].map((each) => create(WorkloadRecordSchema, each));
  live.workloads.set({ byId: new Map(records.map((each) => [each.id, each])), isWhole: true });
  const port = { dialled: "tcp/80", backend: 80, object: "TCPRoute pay/canary" };
  const split = [
    { weight: 3, tags: { service: PAYMENTS }, port },
    { weight: 1, tags: { service: "pay/canary" }, port },
  ];
  const empty = new PolicyTree().effective();
  const configuration = {
    ...empty.configuration,
    routes: [followedRoute("pay", PAYMENTS, split)],
    clusterServices: [{ name: PAYMENTS, addresses: ["10.96.0.1"], ports: ["tcp/80"] }],
  };
  live.configuration.set({
    ...empty,
    configuration,
    authored: configuration,
    tree: { head: undefined, environment: "", files: [] },
  });

  expect(servicesAnswer(fleetView, "")?.rows).toMatchObject([
    { service: PAYMENTS, callers: 2, routes: [port.object], state: "refusing" },
  ]);
  expect(routeAnswer(fleetView, { workload: "client", service: PAYMENTS })).toMatchObject({
    selected: port.object,
    isDeclared: true,
    warnings: ["25 % of the calls to tcp/80 are refused: pay/canary:80 has no endpoint."],
  });
  const index = serviceIndex(fleetView) ?? expect.fail();
  const [[route] = expect.fail()] = index.routes.get(PAYMENTS) ?? [];
  expect(observedShares(index.model, route, [])).toMatchObject([
    { name: "tcp/80 pay/canary:80 (refused)", declared: 0.25 },
    { name: "tcp/80 pay/payments:80", declared: 0.75 },
  ]);
});
