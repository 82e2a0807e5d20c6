import { create } from "@bufbuild/protobuf";
import { NEEDED_SERVICES } from "@ringwall/problems";
import { ServiceStatusResponseSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { ServiceTracker } from "./live-services.ts";

const ALL = NEEDED_SERVICES.map((service) => create(ServiceStatusResponseSchema, { service }));
const OTHERS = ALL.filter(({ service }) => service !== "renderer");

it("keeps a service's answer over one missed poll, but not over two", () => {
  const tracker = new ServiceTracker();
  tracker.record(ALL);
  tracker.record(OTHERS);
  expect([tracker.recent?.length, tracker.down]).toEqual([ALL.length, []]);
  tracker.record(OTHERS);
  expect([tracker.recent, tracker.down]).toEqual([OTHERS, ["renderer"]]);
});

it("has no answers while a service has neither answered nor counts as down", () => {
  const tracker = new ServiceTracker();
  tracker.record(OTHERS);
  expect(tracker.recent).toBeUndefined();
});
