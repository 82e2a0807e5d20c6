import { NoRespondersError, TimeoutError } from "@nats-io/nats-core";
import { type NatsServer, startNats } from "@ringwall/test-server";
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { type Bus, connectBus } from "../index.ts";
import { ACK_TIMEOUT_MS } from "./acknowledgements.ts";

const SUBJECT = "rw.version.0";

describe("acknowledgements", () => {
  let nats: NatsServer;
  let bus: Bus;
  beforeEach(async () => {
    nats = await startNats();
    bus = await connectBus({ ...nats.access, name: "acknowledgements" });
  });
  afterEach(async () => {
    await bus.close();
    await nats.stop();
  });

  function store(text: string): Promise<string> {
    const payload = new TextEncoder().encode(text);
    return bus.acknowledgements.publish(SUBJECT, payload, {}).then((answer) => answer.string());
  }

  it("matches each reply to its message, in any order", async () => {
    const held: (() => void)[] = [];
    bus.nc.subscribe(SUBJECT, {
      callback: (_, message) => {
        held.unshift(() => message.respond(`${message.string()} stored`));
      },
    });
    const answers = ["a", "b", "c"].map(store);
    await bus.nc.flush();
    for (const answer of held) answer();
    expect(await Promise.all(answers)).toEqual(["a stored", "b stored", "c stored"]);
  });

  it("leaves no timer once every message is answered", async () => {
    bus.nc.subscribe(SUBJECT, { callback: (_, message) => message.respond("stored") });
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const answers = ["a", "b"].map(store);
    expect(vi.getTimerCount()).toBe(1);
    await Promise.all(answers);
    const left = vi.getTimerCount();
    vi.useRealTimers();
    expect(left).toBe(0);
  });

  it("rejects immediately when no stream listens on the subject", async () => {
    await expect(store("a")).rejects.toBeInstanceOf(NoRespondersError);
  });

  it("times out each unanswered message on its own deadline", async () => {
    bus.nc.subscribe(SUBJECT, { callback: () => undefined });
    const sinceMs = performance.now();
    const tookMs = async (stored: Promise<string>) => {
      await expect(stored).rejects.toBeInstanceOf(TimeoutError);
      return performance.now() - sinceMs;
    };
    const first = tookMs(store("a"));
    await new Promise((resolve) => setTimeout(resolve, 500));
    const second = tookMs(store("b"));
    expect(await first).toBeGreaterThanOrEqual(ACK_TIMEOUT_MS);
    expect(await second).toBeGreaterThanOrEqual(ACK_TIMEOUT_MS + 500);
  });

  it("rejects pending messages on a reconnect", async () => {
    bus.nc.subscribe(SUBJECT, { callback: () => undefined });
    const stored = store("a");
    await bus.nc.flush();
    await Promise.all([
      expect(stored).rejects.toThrow("NATS connection was lost"),
      bus.nc.reconnect(),
    ]);
  });

  it("rejects pending messages when the connection closes", async () => {
    bus.nc.subscribe(SUBJECT, { callback: () => undefined });
    const stored = expect(store("a")).rejects.toThrow("NATS connection was lost");
    await bus.close();
    await stored;
  });
});
