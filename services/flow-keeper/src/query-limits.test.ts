import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import {
  CheckFlowsRequestSchema,
  CheckFlowsResponseSchema,
  SummarizeFlowsResponseSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { FlowWorld } from "./testing/flow-world.ts";

describe("a flow-keeper with too many summary requests", () => {
  it("refuses the excess, and still checks drafts", () => {
    const { bus } = new FlowWorld(1);
    const ask = (verb: string, request: Uint8Array = new Uint8Array()) =>
      bus.request(bus.names.api(verb), request, 20_000);
    const summaries = Array.from({ length: 200 }, () => ask("flow.summary"));
    const draft = create(CheckFlowsRequestSchema, { draft: { environment: "prod" } });
    const checks = Array.from({ length: 8 }, () =>
      ask("flow.check", toBinary(CheckFlowsRequestSchema, draft)),
    );
    bus.run(20_000);
    const outcomes = summaries.map(
      ({ payload }) =>
        payload && (fromBinary(SummarizeFlowsResponseSchema, payload).error?.code ?? "answered"),
    );
    expect(new Set(outcomes)).toEqual(new Set(["answered", "unavailable"]));
    const errors = checks.map(
      ({ payload }) =>
        payload && (fromBinary(CheckFlowsResponseSchema, payload).error?.message ?? ""),
    );
    expect(errors).toEqual(checks.map(() => ""));
  });
});

describe("a flow-keeper with too many checks from readers", () => {
  it("refuses the excess, and still answers the commit guard", () => {
    const { bus } = new FlowWorld(1);
    const draft = create(CheckFlowsRequestSchema, { draft: { environment: "prod" } });
    const check = (subject: string) =>
      bus.request(subject, toBinary(CheckFlowsRequestSchema, draft), 20_000);
    const burst = () => Array.from({ length: 100 }, () => check(bus.names.api("flow.check")));
    const before = burst();
    const guards = Array.from({ length: 8 }, () => check(bus.names.internal("flow.check")));
    const readers = [...before, ...burst()];
    bus.run(20_000);
    const outcome = ({ payload }: ReturnType<typeof check>) =>
      payload && (fromBinary(CheckFlowsResponseSchema, payload).error?.code ?? "answered");
    expect(new Set(readers.map(outcome))).toEqual(new Set(["answered", "unavailable"]));
    expect(guards.map(outcome)).toEqual(guards.map(() => "answered"));
  });
});
