import type { Operator } from "@ringwall/client";
import { expect, it } from "vitest";
import { createStartUpRetry } from "../../../connection/start-up-retry.ts";
import { registerFleet } from "./register-workloads.ts";

it("registerEstate retries a workload whose partition is moving", async () => {
  const moving = { error: { code: "unavailable", message: "its partition moves" } };
  const answers = [moving, { changed: true, problems: [] }];
  const operator = new Proxy({} as Operator, { get: () => async () => answers.shift() });
  const workload = {
    id: "web-1",
    namespace: "",
    labels: {},
    annotations: {},
    attributes: {},
    addresses: [],
    services: [],
    outbounds: [],
  };
  const { signal } = new AbortController();
  const retry = createStartUpRetry({ signal, report: () => undefined });
  const { changed } = await registerFleet(operator, [workload], "", retry);
  expect(changed).toBe(1);
});
