import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { eventually, type NatsServer, startNats } from "@ringwall/test-server";
import { afterAll, beforeAll, describe, it, type TestContext } from "vitest";
import { connectBus } from "../index.ts";

/** Longer than the client's first timeout, and shorter than the server's. */
const SLOW_MS = 6000;

describe.concurrent("a server that is slow to log clients in", { timeout: 90_000 }, () => {
  let nats: NatsServer;
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(() => nats.stop());

  /** Accepts each connection at once, and forwards it to the server after `delayMs`. */
  async function startFront({ onTestFinished }: TestContext, delayMs: number) {
    const clients = new Set<Socket>();
    const cut = () => {
      for (const client of clients) client.destroy();
    };
    const server = createServer((client) => {
      clients.add(client);
      const timer = setTimeout(() => {
        const upstream = connect(nats.port, "127.0.0.1").on("error", () => client.destroy());
        client.on("close", () => upstream.destroy());
        client.pipe(upstream).pipe(client);
      }, front.delayMs);
      client.on("error", () => undefined).on("close", () => clearTimeout(timer));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => {
      cut();
      server.close();
    });
    const { port } = server.address() as { port: number };
    const front = { url: `nats://127.0.0.1:${port}`, delayMs, clients, cut };
    return front;
  }

  it("is reached at the second attempt by a process that starts", async (context) => {
    const front = await startFront(context, SLOW_MS);
    const bus = await connectBus({ ...nats.access, url: front.url, name: "starts" });
    context.onTestFinished(() => bus.nc.close());
    await bus.nc.flush();
    context.expect(front.clients.size).toBe(2);
  });

  it("is reached at the second attempt by a process that reconnects", async (context) => {
    const front = await startFront(context, 0);
    const bus = await connectBus({ ...nats.access, url: front.url, name: "reconnects" });
    context.onTestFinished(() => bus.nc.close());
    let isBack = false;
    bus.onReconnect(() => {
      isBack = true;
    });
    front.delayMs = SLOW_MS;
    front.cut();
    await eventually("the reconnect", () => isBack);
    await bus.nc.flush();
    context.expect(front.clients.size).toBe(3);
  });

  it("does not delay the stop of a process that waits for its next attempt", async (context) => {
    const front = await startFront(context, 600_000);
    const stop = new AbortController();
    const log = { info: () => undefined, warn: () => stop.abort() };
    const options = { ...nats.access, url: front.url, name: "stops", log, signal: stop.signal };
    await context.expect(connectBus(options)).rejects.toMatchObject({ code: "closed" });
    context.expect(front.clients.size).toBe(1);
  });
});
