import { create } from "@bufbuild/protobuf";
import { FlowPageSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { opened, started } from "./testing/session-bench.ts";

const part = create(FlowPageSchema, { day: 20_000, id: 7n, parts: 1 });
const message = { kind: "flows", reach: { id: 7n, untilS: 1234 }, part } as const;

describe("AgentSession and flow pages", () => {
  it("sends a page part and reports flow coverage in heartbeats", () => {
    const bench = opened();
    bench.step(message);
    expect(bench.ups.at(-1)?.body).toMatchObject({ case: "flows", value: { day: 20_000, id: 7n } });
    bench.monotonicMs += 10_000;
    bench.step({ kind: "timer", id: "heartbeat" });
    expect(bench.ups.at(-1)?.body).toMatchObject({
      case: "heartbeat",
      value: { flowsId: 7n, flowsUntilUnixS: 1234n },
    });
  });

  it("sends no flows while it has no session", () => {
    const bench = started();
    bench.step(message);
    expect(bench.ups.map(({ body }) => body.case)).toEqual(["hello"]);
  });

  it("reports which guest a stored page is about", () => {
    const bench = opened();
    const value = { day: 20_000, id: 7n, guest: "web", isBase: true };
    bench.down({ body: { case: "flowsStored", value } });
    expect(bench.effects.at(-1)).toEqual({ kind: "flows-stored", ...value });
  });

  it("reports a stored page without affecting the push sequence", () => {
    const bench = opened();
    bench.down({ body: { case: "flowsStored", value: { day: 20_000, id: 7n } } });
    expect(bench.effects.at(-1)).toEqual({
      kind: "flows-stored",
      day: 20_000,
      id: 7n,
      isBase: false,
    });
    expect(bench.session.status.phase).toBe("open");
  });
});
