import { create } from "@bufbuild/protobuf";
import { OperatorError } from "@ringwall/basics";
import type { Operator } from "@ringwall/client";
import {
  AgentState,
  type ListStatusRequest,
  ListStatusResponseSchema,
  type WatchFrame,
  WatchFrameSchema,
} from "@ringwall/wire";
import { afterEach, describe, expect, it, vi } from "vitest";
import { CachedValue } from "./cached-value.ts";
import { StateReader, type States } from "./live-states.ts";

/** Fake gateways that report every agent in `versions` as SYNCED. */
class Gateways {
  readonly versions = new Map<string, bigint>();
  /** Delays the answer to a full listing, so that it is stale when it arrives. */
  delay: Promise<void> | undefined;
  frames: () => AsyncGenerator<WatchFrame, void, void> = async function* () {};

  async call(_operation: string, asked: ListStatusRequest) {
    const known = [...this.versions].filter(
      ([id]) => asked.ids.length === 0 || asked.ids.includes(id),
    );
    const workloads = known.map(([workload, version]) => ({
      workload,
      state: AgentState.SYNCED,
      headVersion: version,
      ackedVersion: version,
    }));
    if (asked.ids.length === 0) await this.delay;
    return create(ListStatusResponseSchema, {
      workloads: asked.states.length > 0 ? [] : workloads,
    });
  }

  follow = () => this.frames();
}

function read(gateways: Gateways) {
  const states = new CachedValue<States>(() => undefined);
  // StateReader uses only status.list and version.watch.
  const operator = gateways as unknown as Operator;
  return { states, reader: new StateReader(operator, states, new AbortController().signal) };
}

describe("StateReader", () => {
  afterEach(() => {
    vi.useRealTimers();
  });

  it("lists all agents even if the role may not call version.watch", async () => {
    const gateways = new Gateways();
    gateways.frames = async function* () {
      yield* [];
      throw new OperatorError("denied", "your role may not call version.watch");
    };
    const { states, reader } = read(gateways);
    gateways.versions.set("web-1", 1n);
    await reader.read();
    gateways.versions.set("web-2", 1n);
    await expect(reader.follow()).rejects.toThrow("may not call");
    await reader.read();
    expect([...(states.value?.keys() ?? [])]).toEqual(["web-1", "web-2"]);
  });

  it("does not keep a stale listing that arrives after a version event", async () => {
    vi.useFakeTimers();
    const gateways = new Gateways();
    const { states, reader } = read(gateways);
    gateways.versions.set("web-1", 1n);
    await reader.read();
    const { promise, resolve: answer } = Promise.withResolvers<void>();
    gateways.delay = promise;
    let everybody: Promise<number> | undefined;
    gateways.frames = async function* () {
      yield create(WatchFrameSchema, { seq: 1n });
      everybody = reader.read();
      gateways.versions.set("web-1", 2n);
      const value = { events: [{ workload: "web-1" }] };
      yield create(WatchFrameSchema, { seq: 2n, body: { case: "versions", value } });
      await new Promise(() => undefined);
    };
    void reader.follow();
    await vi.advanceTimersByTimeAsync(1_000);
    answer();
    await everybody;
    await vi.advanceTimersByTimeAsync(1_000);
    expect(states.value?.get("web-1")?.headVersion).toBe(2n);
  });
});
