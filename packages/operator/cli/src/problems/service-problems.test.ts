import { create } from "@bufbuild/protobuf";
import { SERVICE_NAMES } from "@ringwall/keys";
import { NEEDED_SERVICES } from "@ringwall/problems";
import { ServiceStatusResponseSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { serviceProblems } from "./service-problems.ts";

const instance = (service: string, reason = "") =>
  create(ServiceStatusResponseSchema, {
    release: "0.9.0",
    service,
    instance: "a",
    ready: reason === "",
    reason,
  });

it("a control plane without a flow-keeper has no problem", () => {
  expect(serviceProblems(NEEDED_SERVICES.map((name) => instance(name)))).toEqual([]);
});

it("a missing service and an unready instance are problems", () => {
  const others = NEEDED_SERVICES.filter((name) => name !== "renderer").map((name) =>
    instance(name),
  );
  expect(serviceProblems([...others, instance("registrar", "the store is full")])).toEqual([
    "renderer is down: no instance answers",
    "registrar a is not ready: the store is full",
  ]);
});

it("every service except the flow-keeper is needed", () => {
  expect(NEEDED_SERVICES).toEqual(SERVICE_NAMES.filter((name) => name !== "flow-keeper"));
});
